/** HOT PATH. A replica's side of the commit: checks and applies the batches of leaders, and completes those that a leader has left unfinished. */

import { tryDecode } from '../../bytes/byte-fields.js';
import { copyOf } from '../../bytes/short-bytes.js';
import type { Timer } from '../../ports/timers.js';
import { isElement } from '../../ring/address.js';
import type { NodeId } from '../../ring/ring.js';
import { STORED, type WriteWaiter } from '../../storage/cache/waiters.js';
import { mergeTogether, whenKnown } from '../../storage/replica/when-known.js';
import { hasSeenSiblings, highestCounter } from '../../versioning/encoded.js';
import { rowGroupOf } from '../../versioning/row-group.js';
import type { QueryResponder } from '../../wire/queries.js';
import { rejectsCounter } from '../counter-overflow.js';
import type { QuorumDependencies } from '../dependencies.js';
import { type FinalRow, writeAll } from '../write-all.js';
import { type BatchMessage, type BatchVerdict, decodeBatch, type ReadKey, VERDICTS } from './batch-message.js';
import { TAIL_MS_MAX } from './limits.js';
import type { Receipts } from './receipts.js';

const RESPONSES = VERDICTS.map((_, code) => Buffer.of(code));

/** A batch that this replica has accepted. It keeps the rows until it knows that W replicas have them. */
interface Tail {
  rows: readonly FinalRow[];
  /** This node's eligibility epoch when it accepted the batch. */
  readonly epoch: number;
  isOverdue: boolean;
  isCommitted: Promise<boolean> | undefined;
}

const COMMITTED = Promise.resolve(true);

export class BatchReplica {
  /** By leader, then by batch id. */
  readonly #tails = new Map<NodeId, Map<number, Tail>>();
  #timer: Timer | undefined;

  constructor(
    private readonly node: QuorumDependencies,
    private readonly receipts: Receipts,
  ) {}

  /** Serves `QUERY_KIND.batch`. */
  readonly answer: QueryResponder = (leader, body, answer) => {
    const { replica, routes } = this.node;
    const respond = (verdict: BatchVerdict): void => answer(RESPONSES[VERDICTS.indexOf(verdict)]);
    const batch = tryDecode(() => decodeBatch(copyOf(body), routes.partitionCount));
    if (batch === undefined) return respond('declined');
    for (const id of batch.committed) this.#end(leader, id, COMMITTED);
    for (const { address } of batch.rows) replica.prefetcher.expectRow(address);
    replica.prefetcher.fetch();
    // As in a quorum read, a many-row collection is represented by its header.
    const checks = batch.isChecked ? [...batch.rows.filter(({ address }) => !isElement(address)), ...batch.reads] : [];
    const decide = (refusal: BatchVerdict | 'unloaded' | undefined): void => {
      if (refusal === undefined) this.#accept(leader, batch, respond);
      else respond(refusal === 'unloaded' ? 'declined' : refusal);
    };
    const refusal = this.refusal(leader, batch, checks);
    if (refusal !== 'unloaded') decide(refusal);
    else
      whenKnown(
        replica,
        checks.map(({ address }) => address),
        () => decide(this.refusal(leader, batch, checks)),
      );
  };

  /** Why the batch cannot be accepted now. */
  refusal(
    leader: NodeId,
    { epoch, receipts, rows }: BatchMessage,
    checks: readonly ReadKey[],
  ): BatchVerdict | 'unloaded' | undefined {
    const { hybridClock, leaders, replica } = this.node;
    if (leaders.hasEnded(leader, epoch)) return 'ineligible';
    if (receipts.some((list) => this.receipts.isFenced(list))) return 'fenced';
    for (const { address, object } of checks) {
      if (!replica.serves(address.partition)) return 'declined';
      const held = replica.peek(address);
      if (held === undefined) return 'unloaded';
      if (held !== null && (object === null || !hasSeenSiblings(object, held))) return 'stale';
    }
    let counter = 0;
    for (const { object } of rows) counter = Math.max(counter, highestCounter(object));
    if ((rows.length > 0 && replica.isDiskShort) || rejectsCounter(this.node, counter, leader)) return 'declined';
    hybridClock.observe(counter);
    return undefined;
  }

  /** Writes all accepted but unconfirmed batches to W replicas, because their leaders may have failed. */
  completeTails(): Promise<unknown>[] {
    return [...this.#tails].flatMap(([leader, tails]) =>
      Array.from(tails, ([id, tail]) => this.#complete(leader, id, tail)),
    );
  }

  stop(): void {
    this.#timer?.stop();
  }

  #accept(leader: NodeId, batch: BatchMessage, respond: (verdict: BatchVerdict) => void): void {
    const { leaders, replica, world } = this.node;
    const { id, rows, receipts, durability, storage } = batch;
    if (rows.length === 0) {
      for (const list of receipts) this.receipts.keep(leader, list, false);
      respond('stored');
      return;
    }
    const tails = this.#tails.get(leader) ?? new Map<number, Tail>();
    const tail = tails.get(id) ?? { rows, epoch: leaders.epoch, isOverdue: false, isCommitted: undefined };
    this.#tails.set(leader, tails.set(id, tail));
    if (!leaders.isStopped) this.#timer ??= world.timers.every(TAIL_MS_MAX / 2, () => this.#completeOverdue());
    for (const list of receipts) this.receipts.keep(leader, list, this.#complete.bind(this, leader, id, tail));

    const group = rowGroupOf(rows, storage === 'whole');
    const waiter: WriteWaiter = { stored: (failure) => respond(failure === undefined ? 'stored' : 'store failed') };
    replica.prefetcher.rewind();
    const inMemory =
      storage !== 'bulk' && replica.canBuffer ? replica.mergeInMemory(group, durability, waiter) : undefined;
    if ((inMemory ?? mergeTogether(replica, group, durability, waiter)) === STORED) respond('stored');
  }

  #complete(leader: NodeId, id: number, tail: Tail): Promise<boolean> {
    const { leaders } = this.node;
    tail.isCommitted ??= new Promise((resolve) => writeAll(this.node, tail.rows, 'part', resolve)).then(
      async (failure) => {
        this.#end(leader, id, tail.isCommitted);
        await leaders.whenReconfirmed();
        // If this node was ineligible in the meantime, a leader may have continued without these rows, which would
        // invalidate the recorded replies.
        return failure === undefined && leaders.isInEpoch(tail.epoch);
      },
    );
    return tail.isCommitted;
  }

  #end(leader: NodeId, id: number, isCommitted: Tail['isCommitted']): void {
    const tails = this.#tails.get(leader);
    const tail = tails?.get(id);
    if (tail === undefined) return;
    tails?.delete(id);
    tail.rows = [];
    tail.isCommitted = isCommitted;
  }

  #completeOverdue(): void {
    for (const [leader, tails] of this.#tails) {
      for (const [id, tail] of tails) {
        if (tail.isOverdue) void this.#complete(leader, id, tail);
        tail.isOverdue = true;
      }
      if (tails.size === 0) this.#tails.delete(leader);
    }
    if (this.#tails.size > 0) return;
    this.#timer?.stop();
    this.#timer = undefined;
  }
}
