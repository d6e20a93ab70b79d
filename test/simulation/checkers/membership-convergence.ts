/**
 * Checks that membership converges once nodes stop joining and leaving: all nodes agree on the members and the ring,
 * every node knows that each partition is held by exactly its primaries, and no rebalance is in progress.
 */

import type { Membership } from '../../../cluster/membership/membership.js';
import type { KeyspaceRow } from '../../../cluster/placement/keyspaces/keyspaces.js';
import type { Partition } from '../../../cluster/ring/slots.js';
import type { Cluster } from '../world/cluster.js';

/** Describes each condition that does not hold yet. Returns an empty array once membership has converged. */
export function membershipProblems(cluster: Cluster, rows: readonly KeyspaceRow[]): string[] {
  const problems: string[] = [];
  const hosts = hostsIn(cluster.machines);
  const ring = cluster.membership().ring();
  const ns = new Set(rows.map(({ n }) => n));
  for (const { host, node } of cluster.machines) {
    if (node === undefined) {
      problems.push(`not open: ${host}`);
      continue;
    }
    const { membership } = node;
    const known = hostsIn(membership.nodes());
    if (known !== hosts) problems.push(`other members: ${host} knows of ${known}, and there are ${hosts}`);
    const differs = membership.ring().owners.some((id, partition) => id !== ring.owners[partition]);
    if (differs) problems.push(`another ring: ${host}`);
    const { receiving = 0, retiring = 0, clearing = 0 } = node.rebalancer?.stats() ?? {};
    if (receiving + retiring + clearing > 0)
      problems.push(`on its way: ${host} receives ${receiving}, retires from ${retiring}, clears ${clearing}`);
    for (const n of ns) problems.push(...ownershipProblems(membership, n).map((what) => `${what}, says ${host}`));
  }
  return problems;
}

function ownershipProblems(membership: Membership, n: number): string[] {
  const wrong: string[] = [];
  const ring = membership.ring();
  for (let i = 0; i < ring.partitionCount; i++) {
    const partition = i as Partition;
    const wanted = ring.firstOf(partition, n);
    for (const { id, host } of membership.nodes()) {
      const holds = membership.holds(id, partition, n);
      if (holds === wanted.includes(id)) continue;
      wrong.push(`held wrongly: ${host} ${holds ? 'holds' : 'does not hold'} partition ${partition} of N = ${n}`);
    }
  }
  return wrong;
}

function hostsIn(nodes: readonly { readonly host: string }[]): string {
  return nodes
    .map(({ host }) => host)
    .sort()
    .join(' ');
}
