/** Replicates function libraries and index definitions between sites. The newest version of each entry wins. */

import { createHash } from 'node:crypto';
import { type ConfigState, joinConfig } from '../replicated-config/config-state.js';
import type { ReplicatedConfig } from '../replicated-config/replicated-config.js';
import type { SiteId } from '../versioning/actor.js';
import { FEATURE_VERSIONS } from '../wire/versions.js';
import type { Mesh } from './mesh.js';
import { asLinkError } from './rpc.js';
import type { SiteNode } from './site-node.js';

export interface SharedConfigs {
  readonly libraries: ReplicatedConfig;
  readonly indexes: ReplicatedConfig;
}

export class SharedConfig {
  readonly #digests = new WeakMap<ConfigState, string>();

  constructor(
    private readonly node: SiteNode,
    private readonly mesh: Mesh,
    private readonly configs: SharedConfigs,
  ) {
    mesh.on(node.calls.libraries, (summary) => configs.libraries.deltaFor(summary));
    // Admission asks before the sites are linked.
    mesh.handlers.on(node.calls.indexes, (summary) => configs.indexes.deltaFor(summary));
    mesh.on(node.calls.storeIndex, (part) => configs.indexes.adopt(part).then(() => null));
  }

  /** Sends an index's latest version to the reachable sites. Never rejects: a site that misses it pulls it later. */
  async sendIndex(name: string): Promise<void> {
    const { flushedUpTo, versions } = this.configs.indexes.state;
    const part = { flushedUpTo, versions: new Map([...versions].filter(([each]) => each === name)) };
    const { calls, registry } = this.node;
    const sites = [...registry.links.keys()].filter((site) => this.#knowsIndexes(site) && this.mesh.reaches(site));
    await Promise.all(sites.map((site) => this.mesh.call(site, calls.storeIndex, part).catch(asLinkError)));
  }

  /** The digests of the libraries and, after a space, of any indexes. Sites with the same versions have the same. */
  digestsFor(site: SiteId): string {
    const { libraries, indexes } = this.configs;
    const first = this.#digestOf(libraries.state);
    if (indexes.state.versions.size === 0 || !this.#knowsIndexes(site)) return first;
    return `${first} ${this.#digestOf(indexes.state)}`;
  }

  /** Fetches what differs from the site that has sent `digests`. Rejects with `LinkError`. */
  async pullFrom(site: SiteId, digests: string): Promise<void> {
    const [own, other] = [this.digestsFor(site).split(' '), digests.split(' ')];
    if (own[0] !== other[0]) await this.#pull(site, 'libraries');
    if (own[1] !== other[1]) await this.#pull(site, 'indexes');
  }

  async #pull(site: SiteId, kind: keyof SharedConfigs): Promise<void> {
    const config = this.configs[kind];
    // A node that fails to store the change retries by itself.
    await config.adopt(await this.mesh.call(site, this.node.calls[kind], config.state));
  }

  #knowsIndexes(site: SiteId): boolean {
    return (this.node.registry.state.versions?.get(site) ?? 0) >= FEATURE_VERSIONS.search;
  }

  #digestOf(state: ConfigState): string {
    let digest = this.#digests.get(state);
    if (digest === undefined) {
      const versions = Array.from(state.versions, ([name, { stamp, node }]) => `${name} ${stamp} ${node}`);
      digest = sha256(`${state.flushedUpTo} ${versions.sort()}`).toString('base64');
      this.#digests.set(state, digest);
    }
    return digest;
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

/** Returns the name of an entry in `own` that a merge with `other` would delete or change. */
export function lostEntry(own: ConfigState, other: ConfigState): string | undefined {
  const joined = joinConfig(own, other).versions;
  return [...own.versions].find(([name, { text }]) => text !== undefined && !joined.get(name)?.text?.equals(text))?.[0];
}

function sha256(data: string | Buffer): Buffer {
  return createHash('sha256').update(data).digest();
}
