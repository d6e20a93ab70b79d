/** Periodic changes to the site's state: link tokens, the reaping checkpoint and the site's addresses. */

import { encode } from '../bytes/codecs.js';
import type { SiteId } from '../versioning/site-groups.js';
import type { Admission } from './admission.js';
import { TOKEN_BYTES, TOKEN_PERIOD_MS } from './limits.js';
import type { Mesh } from './mesh.js';
import { asLinkError } from './rpc.js';
import type { SiteNode } from './site-node.js';
import { LINK_ADDRESSES } from './site-state.js';

export class Upkeep {
  constructor(
    private readonly node: SiteNode,
    private readonly mesh: Mesh,
    private readonly admission: Admission,
  ) {}

  async run(): Promise<void> {
    const { pause, registry, world } = this.node;
    const warn = (error: unknown): void =>
      world.log.warn({ reason: asLinkError(error).message }, 'could not update the state of the links');
    while (await pause.sleep(TOKEN_PERIOD_MS)) {
      if (registry.links.size === 0 || !this.#isResponsible()) continue;
      const rotations = [...registry.links].flatMap(([site, { number }]) =>
        number > registry.number ? this.rotateToken(site) : [],
      );
      await Promise.all([...rotations, this.#checkpoint(), this.#publishAddresses()].map((work) => work.catch(warn)));
    }
  }

  /** Greets first, so that the other site is never more than one token behind. */
  async rotateToken(site: SiteId): Promise<void> {
    const { registry, world } = this.node;
    const { generation, current: previous } = registry.tokenFor(site);
    await this.mesh.greet(site);
    const token = { generation: generation + 1, current: world.random.bytes(TOKEN_BYTES).toString('hex'), previous };
    await registry.update({ tokens: new Map([[site, token]]) });
  }

  /** True for the first node of a majority. Both sides of a network partition could otherwise rotate a token. */
  #isResponsible(): boolean {
    const { membership, peers } = this.node;
    const reachable = [...peers.values()].filter((peer) => peer.reachable());
    return (
      2 * (reachable.length + 1) > membership.nodes().length && reachable.every(({ id }) => id > membership.self.id)
    );
  }

  /** A tombstone's grace period starts only when all sites have it. */
  async #checkpoint(): Promise<void> {
    const { hybridClock, registry, site } = this.node;
    const { at, horizon } = registry.state.checkpoint;
    if (site.horizon <= horizon || hybridClock.ageMs(at) < site.tombstoneGraceMs) return;
    await registry.update({ checkpoint: { at: hybridClock.next(), horizon: site.horizon, reapableBefore: horizon } });
  }

  async #publishAddresses(): Promise<void> {
    const { hybridClock, registry } = this.node;
    const { addresses } = await this.admission.survey();
    const { id, table } = registry.state;
    const entry = table.get(id);
    if (entry === undefined || encode(LINK_ADDRESSES, addresses).equals(encode(LINK_ADDRESSES, entry.addresses)))
      return;
    await registry.update({ table: new Map([[id, { ...entry, addresses, version: hybridClock.next() }]]) });
  }
}
