/**
 * Keeps keys of a new type from a site that does not know it (`../quorum/type-gate.ts`). A finalized protocol version
 * never decreases, so the answers of other sites are stored, and stay valid while a link is down.
 */

import { versionForTypesOf } from '../quorum/type-gate.js';
import type { SiteId } from '../versioning/actor.js';
import { FEATURE_VERSIONS, VERSION_MIN } from '../wire/versions.js';
import { FINALIZED_VERSION } from './calls.js';
import { asLinkError, type Call, invoke, LinkError, UNKNOWN_CALL } from './rpc.js';
import type { SiteNode } from './site-node.js';

type Send = (request: Buffer) => Promise<Buffer>;

interface SiteCaller {
  call<Q, R>(site: SiteId, call: Call<Q, R>, request: Q): Promise<R>;
  isConnected(site: SiteId): boolean;
}

export class SiteVersions {
  readonly #asking = new Set<SiteId>();

  constructor(
    private readonly node: Pick<SiteNode, 'options' | 'registry' | 'types'>,
    private readonly mesh: SiteCaller,
  ) {}

  /** Serves `FINALIZED_VERSION`. */
  readonly answer = async (withLinks: boolean): Promise<number> => {
    const { registry, types } = this.node;
    const others = withLinks ? Array.from(registry.links.keys(), (site) => this.#versionOf(site)) : [];
    return Math.min(types.version, ...(await Promise.all(others)));
  };

  /** Asks the connected sites that may lack a type of this site. */
  recheck(): void {
    const { registry, types } = this.node;
    // Earlier releases cannot read a site state that has versions.
    if (types.version < FEATURE_VERSIONS.extendedTypes) return;
    for (const site of registry.links.keys()) {
      if (this.#known(site) >= this.#needed || this.#asking.has(site) || !this.mesh.isConnected(site)) continue;
      this.#asking.add(site);
      void this.#ask(site)
        .catch(asLinkError)
        .finally(() => this.#asking.delete(site));
    }
  }

  /** Call at a joining site that has data. Rejects with `LinkError` unless all other sites know its types. */
  async checkSites(send: Send): Promise<void> {
    if (this.#needed === VERSION_MIN || (await orEarliest(invoke(send, FINALIZED_VERSION, true))) >= this.#needed)
      return;
    throw new LinkError(
      `${this.node.options.name} may have keys of types that the other sites do not know: finish their upgrade first`,
    );
  }

  /** Whether the joining site at the other end knows all types of this site. Rejects with `LinkError`. */
  async knowsTypes(send: Send): Promise<boolean> {
    return this.#needed === VERSION_MIN || (await orEarliest(invoke(send, FINALIZED_VERSION, false))) >= this.#needed;
  }

  get #needed(): number {
    return versionForTypesOf(this.node.types.version);
  }

  #known(site: SiteId): number {
    return this.node.registry.state.versions?.get(site) ?? VERSION_MIN;
  }

  async #ask(site: SiteId): Promise<void> {
    const version = await this.#versionOf(site);
    if (version > this.#known(site)) await this.node.registry.update({ versions: new Map([[site, version]]) });
  }

  #versionOf(site: SiteId): Promise<number> {
    return orEarliest(this.mesh.call(site, FINALIZED_VERSION, false));
  }
}

/** Releases before protocol 17 do not know the call. */
function orEarliest(version: Promise<number>): Promise<number> {
  return version.catch((error: unknown) => {
    if (!asLinkError(error).message.startsWith(UNKNOWN_CALL)) throw error;
    return VERSION_MIN;
  });
}
