/** Replicates function libraries between sites. The newest version of each library wins. */

import { createHash } from 'node:crypto';
import { type ConfigState, joinConfig } from '../replicated-config/config-state.js';
import type { ReplicatedConfig } from '../replicated-config/replicated-config.js';
import type { SiteId } from '../versioning/actor.js';
import type { Mesh } from './mesh.js';
import type { SiteNode } from './site-node.js';

export class SiteLibraries {
  readonly #digests = new WeakMap<ConfigState, string>();

  constructor(
    private readonly node: SiteNode,
    private readonly mesh: Mesh,
    private readonly config: ReplicatedConfig,
  ) {
    mesh.on(node.calls.libraries, (summary) => config.deltaFor(summary));
  }

  /** Equal at two sites that have the same versions. */
  get digest(): string {
    const { state } = this.config;
    let digest = this.#digests.get(state);
    if (digest === undefined) {
      const versions = Array.from(state.versions, ([name, { stamp, node }]) => `${name} ${stamp} ${node}`);
      digest = sha256(`${state.flushedUpTo} ${versions.sort()}`).toString('base64');
      this.#digests.set(state, digest);
    }
    return digest;
  }

  /** Rejects with `LinkError`. */
  async pullFrom(site: SiteId): Promise<void> {
    // A node that fails to store the change retries by itself.
    await this.config.adopt(await this.mesh.call(site, this.node.calls.libraries, this.config.state));
  }
}

export function withDigests({ flushedUpTo, versions }: ConfigState): ConfigState {
  return {
    flushedUpTo,
    versions: new Map(
      Array.from(versions, ([name, each]) => [name, { ...each, text: each.text && sha256(each.text) }]),
    ),
  };
}

/** Returns the name of a library in `own` that a merge with `other` would delete or change. */
export function lostLibrary(own: ConfigState, other: ConfigState): string | undefined {
  const joined = joinConfig(own, other).versions;
  return [...own.versions].find(([name, { text }]) => text !== undefined && !joined.get(name)?.text?.equals(text))?.[0];
}

function sha256(data: string | Buffer): Buffer {
  return createHash('sha256').update(data).digest();
}
