/**
 * Verifies received replication groups with an anti-entropy exchange against their primaries, many groups at once.
 * A peer with another N for some of the keys leaves them out of the group's pages and tree, so all its rows are pulled.
 */

import type { Pause } from '../../background/pause.js';
import type { Keyspaces, Quorums } from '../../placement/keyspaces/keyspaces.js';
import type { NodeId } from '../../ring/ring.js';
import type { Peer } from '../../wire/peer.js';
import type { SharedTree } from '../anti-entropy/comparison.js';
import { Exchange } from '../anti-entropy/exchange.js';
import { type PulledRow, pullPartition } from '../pull.js';
import type { RebalanceNode } from './rebalance-node.js';
import { type ReplicationGroup, rolesOf } from './roles.js';
import { groupIdOf } from './transfer-rows.js';

/** Verification must include recent writes, which a normal exchange skips. */
const NO_RECENT_WINDOW_MS = 0;

/** A replication group, and the peers to compare it with. */
export interface GroupToVerify {
  readonly group: ReplicationGroup;
  readonly peers: readonly Peer[];
}

export class Verifier {
  /** `merge` resolves to whether it has stored the rows. */
  constructor(
    private readonly node: RebalanceNode,
    private readonly pause: Pause,
    private readonly merge: (group: ReplicationGroup, rows: readonly PulledRow[]) => Promise<boolean>,
  ) {}

  /** The group's other reachable primaries, and the reachable nodes that hold some of its keys under another N. */
  partnersOf(group: ReplicationGroup): Peer[] {
    const { membership, peers, quorumChanges } = this.node;
    const holdsOtherwise = (id: NodeId): boolean =>
      quorumChanges.otherNsAt(id, group.n).some((n) => membership.holds(id, group.partition, n));
    const others = membership.nodes().flatMap(({ id }) => (holdsOtherwise(id) ? id : []));
    return [...new Set([...rolesOf(membership, group).primaries, ...others])].flatMap((id) => {
      const peer = id === membership.self.id ? undefined : peers.get(id);
      return peer?.reachable() === true ? [peer] : [];
    });
  }

  /** Compares and repairs these groups. Returns, by group id, the peers that now have the same data. Never rejects. */
  async verify(requests: readonly GroupToVerify[]): Promise<Map<number, Set<NodeId>>> {
    const byPeer = new Map<Peer, SharedTree[]>();
    for (const { group, peers } of requests) {
      for (const peer of peers) byPeer.set(peer, [...(byPeer.get(peer) ?? []), group]);
    }
    const equal = new Map<number, Set<NodeId>>();
    await Promise.all(
      [...byPeer].map(async ([peer, groups]) => {
        const isComparable = ({ n }: SharedTree): boolean => this.node.quorumChanges.otherNsAt(peer.id, n).length === 0;
        const [compared, pulled] = [groups.filter(isComparable), groups.filter((group) => !isComparable(group))];
        const theirs = this.node.quorumChanges.keyspacesAt(peer.id);
        const synced = await this.#syncWith(peer, compared);
        for (const groupId of [...synced, ...(await this.#pullFrom(peer, theirs, pulled))]) {
          equal.set(groupId, (equal.get(groupId) ?? new Set<NodeId>()).add(peer.id));
        }
      }),
    );
    return equal;
  }

  /** Skips the orphans of a peer that is no primary. They may be deleted data, which only their handoff can tell. */
  async #pullFrom(peer: Peer, theirs: Keyspaces<Quorums>, groups: readonly ReplicationGroup[]): Promise<number[]> {
    const { keyspaces, membership } = this.node;
    const pulled: number[] = [];
    for (const group of groups) {
      const isPrimary = rolesOf(membership, group).primaries.includes(peer.id);
      const isWanted = ({ address }: PulledRow): boolean =>
        keyspaces.ofRow(address).n === group.n &&
        (isPrimary || membership.holds(peer.id, group.partition, theirs.ofRow(address).n));
      const onRows = (rows: readonly PulledRow[]): Promise<boolean> => this.merge(group, rows.filter(isWanted));
      if (!this.pause.isStopped && (await pullPartition(peer, group.partition, onRows))) pulled.push(groupIdOf(group));
    }
    return pulled;
  }

  async #syncWith(peer: Peer, groups: readonly SharedTree[]): Promise<number[]> {
    const { forest, counters } = this.node;
    const usable = groups.filter(({ partition }) => forest.isBuilt(partition));
    const exchange = new Exchange(this.node, peer, this.pause, NO_RECENT_WINDOW_MS);
    const { trees, partitions, fault } = await exchange.run(usable);
    if (fault === undefined) counters.exchanges++;
    else counters.exchanges_broken_off++;
    if (fault !== undefined) return [];
    return trees.filter(({ partition }) => partitions.get(partition)?.failed === 0).map(groupIdOf);
  }
}
