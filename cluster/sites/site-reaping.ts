/** Extends the two rounds of tombstone reaping to the primaries of all other sites. */

import { addTo } from '../bytes/add-to.js';
import { placementOf } from '../quorum/key-placement.js';
import type { LocalReaping } from '../repair/tombstones/local-reaping.js';
import type { Candidate } from '../repair/tombstones/reap-request.js';
import type { NodeId } from '../ring/ring.js';
import type { Partition } from '../ring/slots.js';
import type { Mesh } from './mesh.js';
import { asLinkError, LinkError } from './rpc.js';
import type { SiteNode } from './site-node.js';

export class SiteReaping {
  constructor(
    private readonly node: SiteNode,
    private readonly mesh: Mesh,
    local: Pick<LocalReaping, 'runRound'>,
  ) {
    const { calls, rpc } = node;
    mesh.on(calls.reap, async ({ round, candidates }) => {
      const byPrimary = new Map<NodeId, Candidate[]>();
      for (const candidate of candidates) {
        const { targets, n } = placementOf(node, candidate.address);
        for (const { id } of targets.slice(0, n)) addTo(byPrimary, id, candidate);
      }
      return (
        await Promise.all(Array.from(byPrimary, ([id, part]) => rpc.call(id, calls.reap, { round, candidates: part })))
      ).flat();
    });
    rpc.on(calls.reap, async ({ round, candidates }) => {
      const byPartition = new Map<Partition, Candidate[]>();
      for (const candidate of candidates) addTo(byPartition, candidate.address.partition, candidate);
      const unconfirmed = Array.from(byPartition, async ([partition, part]) => {
        const results = await local.runRound(round, partition, part);
        return part.flatMap(({ address }, at) => (results[at] ? [] : address));
      });
      return (await Promise.all(unconfirmed)).flat();
    });
  }

  /** Runs one round, and returns the candidates that all other sites confirm. */
  async agreed(round: number, all: readonly Candidate[]): Promise<readonly Candidate[]> {
    const { calls, registry } = this.node;
    const candidates = all.filter(({ address }) => this.node.site.isShared(address));
    if (candidates.length === 0) return all;
    const responses = await Promise.all(
      Array.from(registry.links.keys(), (site) => this.mesh.call(site, calls.reap, { round, candidates })),
    ).catch(asLinkError);
    const refused = responses instanceof LinkError ? candidates.map(({ address }) => address) : responses.flat();
    const unconfirmed = new Set(refused.map(({ name }) => name));
    return all.filter(({ address }) => !unconfirmed.has(address.name));
  }
}
