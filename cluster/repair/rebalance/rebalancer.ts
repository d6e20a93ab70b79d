/** The entry point of rebalancing, which moves partitions between nodes after a ring change (README.md). */

import type { BackgroundTask } from '../../background/task.js';
import type { NodeId } from '../../ring/ring.js';
import type { Partition } from '../../ring/slots.js';
import type { HintedHandoff } from '../handoff/hinted-handoff.js';
import type { SentPage } from '../pull.js';
import { PartitionReceiver } from './partition-receiver.js';
import { PartitionRetirer } from './partition-retirer.js';
import { ProgressTracker, type TransferProgress } from './progress.js';
import { everyGroup, type RebalanceNode } from './rebalance-node.js';
import { Refill, type RefillProgress } from './refill.js';
import { rolesOf, sourcesOf } from './roles.js';
import { groupIdOf, TransferRows } from './transfer-rows.js';

export interface RebalanceOptions {
  /** How long all new owners must have held a partition before the old owner releases it. */
  readonly retireAfterMs: number;
  /** The tombstone grace period. */
  readonly graceMs: number;
  /** Called before this node announces ownership of a received partition. Rejects with `StoreError`. */
  readonly beforeTakeover: (partition: Partition) => Promise<void>;
}

/** Counts of moving partitions. A partition counts once per distinct N. */
export interface RebalanceStats {
  /** Partitions that this node will receive. */
  readonly receiving: number;
  /** Partitions that this node will release once the ownership change has propagated. */
  readonly retiring: number;
  /** Released partitions that still have rows on this node. */
  readonly clearing: number;
}

export class Rebalancer implements BackgroundTask {
  readonly #node: RebalanceNode;
  readonly #rows: TransferRows;
  readonly #refill: Refill;
  readonly #incoming = new ProgressTracker('incoming');
  readonly #outgoing = new ProgressTracker('outgoing');
  readonly #receiver: PartitionReceiver;
  readonly #retirer: PartitionRetirer;

  constructor(node: RebalanceNode, hints: HintedHandoff, { retireAfterMs, graceMs, beforeTakeover }: RebalanceOptions) {
    this.#node = node;
    this.#rows = new TransferRows(node.store);
    this.#refill = new Refill(node);
    this.#receiver = new PartitionReceiver(
      node,
      this.#rows,
      this.#refill,
      this.#incoming,
      retireAfterMs,
      beforeTakeover,
    );
    this.#retirer = new PartitionRetirer(node, this.#rows, hints, retireAfterMs, graceMs);
  }

  /** Loads the progress of earlier runs. Must be awaited before `start`. Rejects with `StoreError`. */
  async prepare(): Promise<void> {
    await Promise.all([this.#rows.load(this.#node.world.log), this.#refill.load()]);
  }

  start(): void {
    this.#receiver.start();
    this.#retirer.start();
  }

  async stop(): Promise<void> {
    await Promise.all([this.#receiver.stop(), this.#retirer.stop()]);
  }

  /** Records that a page of a partition was sent to a peer. */
  readonly pageSent = (to: NodeId, { partition, n, rows, bytes, isLast }: SentPage): void => {
    // A pull without N is not part of rebalancing.
    if (n === undefined) return;
    const { counters } = this.#node;
    counters.transfer_keys_sent += rows;
    counters.transfer_bytes_sent += bytes;
    this.#outgoing.moved(to, rows, bytes, this.#now());
    if (isLast) this.#outgoing.done(to, groupIdOf({ partition, n }), this.#now());
  };

  /** The active transfers, one per peer and direction. */
  transfers(): TransferProgress[] {
    const now = this.#now();
    const awaited = this.#retirer.awaited();
    const left = this.#leftByReceiver();
    for (const [id, { groups }] of awaited) left.set(id, new Set([...(left.get(id) ?? []), ...groups]));
    return [...this.#incoming.report(this.#receiver.leftBySource(), now), ...this.#outgoing.report(left, now, awaited)];
  }

  /** Returns undefined unless this node is refilling an empty data directory. */
  refill(): RefillProgress | undefined {
    return this.#refill.progress();
  }

  stats(): RebalanceStats {
    const { left } = this.#receiver;
    return { receiving: left, retiring: this.#retirer.retiring, clearing: this.#retirer.departing };
  }

  /** Whether cleanup is removing this group's rows, so that the orphan sweep can skip them. */
  readonly isCleaningUp = (partition: Partition, n: number): boolean =>
    this.#rows.of({ partition, n })?.state === 'departing';

  /** Calls `callback` once, when this node has left and is no longer needed. */
  onGone(callback: () => void): void {
    this.#retirer.onGone(callback);
  }

  /** By receiver, the ids of the unfinished groups for which this node is the preferred source. */
  #leftByReceiver(): Map<NodeId, Set<number>> {
    const { membership } = this.#node;
    const { id } = membership.self;
    const left = new Map<NodeId, Set<number>>();
    for (const group of everyGroup(this.#node)) {
      if (!membership.holds(id, group.partition, group.n)) continue;
      const roles = rolesOf(membership, group);
      for (const receiver of roles.receivers) {
        if (sourcesOf(roles, receiver)[0] !== id) continue;
        left.set(receiver, (left.get(receiver) ?? new Set()).add(groupIdOf(group)));
      }
    }
    return left;
  }

  #now(): { nowMs: number; nowUs: number } {
    const { clock } = this.#node.world;
    return { nowMs: clock.nowMs(), nowUs: clock.monotonicUs() };
  }
}
