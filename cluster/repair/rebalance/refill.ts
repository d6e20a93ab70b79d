/**
 * Tracks the refill of an empty data directory. A refill begins when this node holds nothing although some of its
 * partitions lack a copy. A node that joins a healthy cluster does not refill, and neither do the nodes that take over
 * from a removed one. The empty metadata row `refilling` carries the state across restarts.
 */
import type { Partition } from '../../ring/slots.js';
import { STORAGE_KIND, storageKey } from '../../storage/disk/layout.js';
import { readRow, writeRows } from '../../storage/disk/store-calls.js';
import { everyGroup, type RebalanceNode } from './rebalance-node.js';
import { lacksCopy, mustReceive, type ReplicationGroup } from './roles.js';

/** A partition counts once per distinct N. */
export interface RefillProgress {
  readonly received: number;
  /** Equal to `received` while this node only waits to become a voter for strict keys. */
  readonly total: number;
  /** Whether a holder of a missing partition is down. It may have writes that no other node has. */
  readonly isBlocked: boolean;
}

const KEY = storageKey(STORAGE_KIND.meta, 0 as Partition, 0, 'refilling');

export class Refill {
  #isStored = false;

  constructor(private readonly node: RebalanceNode) {}

  /** Rejects with `StoreError`. */
  async load(): Promise<void> {
    this.#isStored = (await readRow(this.node.store, KEY)) !== undefined;
  }

  /** Returns undefined unless this node is refilling. */
  progress(): RefillProgress | undefined {
    const { membership, awaitsVote, peers } = this.node;
    let received = 0;
    const missing: ReplicationGroup[] = [];
    let isVotePending = false;
    for (const group of everyGroup(this.node)) {
      if (membership.holds(membership.self.id, group.partition, group.n)) {
        if (!this.#isStored) return undefined;
        received++;
        isVotePending ||= awaitsVote?.(group) === true;
      } else if (mustReceive(membership, group) && lacksCopy(membership, group)) missing.push(group);
    }
    if (missing.length === 0 && !isVotePending) return undefined;
    const down = membership.nodes().filter(({ id }) => peers.get(id)?.reachable() === false);
    const isBlocked = down.some(({ id }) => missing.some(({ partition, n }) => membership.holds(id, partition, n)));
    return { received, total: received + missing.length, isBlocked };
  }

  /**
   * Stores whether this node is refilling. Must precede each declaration of new partitions. Rejects with `StoreError`.
   */
  async save(): Promise<void> {
    const isRefilling = this.progress() !== undefined;
    if (isRefilling === this.#isStored) return;
    await writeRows(this.node.store, [{ key: KEY, value: isRefilling ? Buffer.alloc(0) : undefined }], true);
    this.#isStored = isRefilling;
  }
}
