/**
 * Periodic changes to the site's state: link tokens, progress, the site's addresses, and removals that bound its disk
 * use.
 */

import { encode } from '../bytes/codecs.js';
import type { SiteId } from '../versioning/actor.js';
import { RETENTION_WARNINGS, TOKEN_BYTES, TOKEN_PERIOD_MS } from './limits.js';
import type { Mesh } from './mesh.js';
import type { Reports } from './reports.js';
import { asLinkError } from './rpc.js';
import type { Sender } from './sender.js';
import type { SiteNode } from './site-node.js';
import { LINK_ADDRESSES } from './site-state.js';

export class Upkeep {
  /** For how many rounds each site has kept the retained data above the limit. */
  readonly #blockedRounds = new Map<SiteId, number>();

  constructor(
    private readonly node: SiteNode,
    private readonly mesh: Mesh,
    private readonly reports: Reports,
    private readonly senders: ReadonlyMap<SiteId, Sender>,
  ) {
    const { calls, options, rpc } = node;
    rpc.on(calls.addresses, () => (options.address ? [options.address] : []));
  }

  async run(): Promise<void> {
    const { pause, registry, world } = this.node;
    const warn = (error: unknown): void =>
      world.log.warn({ reason: asLinkError(error).message }, 'could not update the state of the links');
    while (await pause.sleep(TOKEN_PERIOD_MS)) {
      if (registry.links.size === 0 || !this.#isResponsible()) continue;
      const rotations = [...registry.links].flatMap(([site, { number }]) =>
        number > registry.number && this.mesh.reaches(site) ? this.rotateToken(site) : [],
      );
      await Promise.all(
        [...rotations, this.#saveProgress(), this.limitRetention(), this.#checkpoint(), this.#publishAddresses()].map(
          (work) => work.catch(warn),
        ),
      );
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

  /**
   * Removes the sites for which too much deleted data is kept. The alternative would be to refuse writes on a full
   * disk.
   */
  async limitRetention(): Promise<void> {
    const { hybridClock, registry, site: view, world } = this.node;
    const retention = this.reports.retention();
    for (const { site, progress } of [...this.senders.values()]) {
      const isBehind = hybridClock.ageMs(Math.min(progress.sent, progress.received)) > view.tombstoneGraceMs;
      // Silent nodes of this site stop the progress of a healthy link too.
      const isCause = isBehind && (!this.mesh.reaches(site) || this.reports.silentNodes.length === 0);
      const blocks = isCause && retention.retainedBytes > retention.retainBytesMax;
      const rounds = blocks ? (this.#blockedRounds.get(site) ?? 0) + 1 : 0;
      this.#blockedRounds.set(site, rounds);
      if (!blocks) continue;
      const minutesLeft = RETENTION_WARNINGS + 1 - rounds;
      world.log.error(
        { site: registry.links.get(site)?.name ?? site, ...retention, minutesLeft },
        `link-retain-bytes is exceeded: the site ${minutesLeft > 0 ? 'will be' : 'is'} removed`,
      );
      if (minutesLeft <= 0) await registry.remove(site);
    }
  }

  #saveProgress(): Promise<void> {
    return this.node.registry.update({
      progress: new Map(Array.from(this.senders, ([site, { progress }]) => [site, { ...progress }])),
    });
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
    const { calls, hybridClock, membership, registry, rpc } = this.node;
    if (this.reports.silentNodes.length > 0) return;
    const addresses = (
      await Promise.all(membership.nodes().map((each) => rpc.call(each.id, calls.addresses, null)))
    ).flat();
    const { id, table } = registry.state;
    const entry = table.get(id);
    if (entry === undefined || encode(LINK_ADDRESSES, addresses).equals(encode(LINK_ADDRESSES, entry.addresses)))
      return;
    await registry.update({ table: new Map([[id, { ...entry, addresses, version: hybridClock.next() }]]) });
  }
}
