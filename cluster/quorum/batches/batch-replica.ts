/** HOT PATH. A witness's side of the commit: checks, fences and stores the records of other nodes. */
import { tryDecode } from '../../bytes/byte-fields.js';
import { copyOf } from '../../bytes/short-bytes.js';
import type { Timer } from '../../ports/timers.js';
import { isElement } from '../../ring/address.js';
import type { NodeId } from '../../ring/ring.js';
import { STORED, type WriteWaiter } from '../../storage/cache/waiters.js';
import { mergeTogether, whenKnown } from '../../storage/replica/when-known.js';
import { hasSeenSiblings, highestCounter } from '../../versioning/encoded.js';
import { isPatch } from '../../versioning/patch.js';
import { rowGroupOf } from '../../versioning/row-group.js';
import type { QueryResponder } from '../../wire/queries.js';
import { rejectsCounter } from '../counter-overflow.js';
import type { QuorumDependencies } from '../dependencies.js';
import type { FinalRow } from '../write-all.js';
import {
  type BatchMessage,
  type BatchVerdict,
  decodeBatch,
  type Portion,
  type ReadKey,
  type ReceiptList,
  unpackRows,
  VERDICTS,
} from './batch-message.js';
import { PARTIAL_RECORD_MS_MAX, RECEIPT_MS } from './limits.js';
import { applyPatches } from './patched-rows.js';
import type { Receipts } from './receipts.js';
import { type Tail, Tails } from './tails.js';

const RESPONSES = VERDICTS.map((_, code) => Buffer.of(code));

type Respond = (verdict: BatchVerdict) => void;

/** What a witness needs from the rest of its node. */
export interface WitnessHost {
  /** Whether the node responds, directly or through a relay. */
  reaches(id: NodeId): boolean;
  /**
   * Releases the record's locks at this node, now or once it has its quorum. Returns false if this node lacks their
   * rows.
   */
  unlock(sender: NodeId, record: BatchMessage, stored: readonly FinalRow[]): boolean;
}

/** The steps of a large record that have arrived so far, by number. */
interface PartialRecord {
  readonly steps: Map<number, Buffer>;
  readonly receipts: Map<number, readonly ReceiptList[]>;
  readonly names: Set<string>;
  expiry: Timer | undefined;
}

export class BatchReplica {
  readonly tails: Tails;
  /** The records that this node must not accept, each with the timer that ends its fence. Keyed by `nameOf`. */
  readonly #fenced = new Map<string, Timer>();
  readonly #partial = new Map<string, PartialRecord>();

  constructor(
    private readonly node: QuorumDependencies,
    private readonly receipts: Receipts,
    private readonly host: WitnessHost,
  ) {
    this.tails = new Tails(node);
  }

  /** Serves `QUERY_KIND.batch`. */
  readonly answer: QueryResponder = (sender, body, answer) => {
    const { leaseGrants, routes } = this.node;
    const batch = tryDecode(() => decodeBatch(copyOf(body), routes.partitionCount));
    const respond: Respond = (verdict) => {
      const response = RESPONSES[VERDICTS.indexOf(verdict)];
      if (batch === undefined || !leaseGrants.isRecallingAny) return answer(response);
      const addresses = [...batch.rows, ...batch.reads].map(({ address }) => address);
      leaseGrants.afterRecalls(addresses, () => answer(response));
    };
    if (batch === undefined) return respond('declined');
    for (const id of batch.committed) this.tails.committed(sender, id);
    const { portion, rows } = batch;
    if (portion?.kind === 'step') return respond(this.#addStep(sender, batch, portion));
    if (!rows.some(({ object }) => isPatch(object))) return this.#check(sender, batch, respond);
    applyPatches(this.node, rows, (whole) =>
      whole ? this.#check(sender, { ...batch, rows: whole }, respond) : respond('no base'),
    );
  };

  #check(sender: NodeId, batch: BatchMessage, respond: Respond): void {
    const { replica } = this.node;
    const { portion, rows } = batch;
    const own = portion?.kind === 'share' ? portion.rows.map((at) => rows[at]) : rows;
    for (const { address } of own) replica.prefetcher.expectRow(address);
    replica.prefetcher.fetch();
    // As in a quorum read, a many-row collection is represented by its header.
    const checks = batch.isChecked ? [...rows.filter(({ address }) => !isElement(address)), ...batch.reads] : [];
    const decide = (refusal: BatchVerdict | 'unloaded' | undefined): void => {
      if (refusal !== undefined) respond(refusal === 'unloaded' ? 'declined' : refusal);
      else if (replica.health.isDiskShort && own.some((row) => replica.health.lacksSpaceFor(row))) respond('disk full');
      else this.#accept(sender, batch, own, respond);
    };
    const refusal = replica.health.isDiskShort ? 'unloaded' : this.refusal(sender, batch, checks);
    if (refusal !== 'unloaded') {
      decide(refusal);
      return;
    }
    const needed = (replica.health.isDiskShort ? [...checks, ...own] : checks).map(({ address }) => address);
    whenKnown(replica, needed, () => decide(this.refusal(sender, batch, checks)));
  }

  /** Why the record cannot be accepted now. */
  refusal(
    sender: NodeId,
    { id, epoch, reads, receipts, rows }: BatchMessage,
    checks: readonly ReadKey[],
  ): BatchVerdict | 'unloaded' | undefined {
    const { hybridClock, leaders, replica } = this.node;
    if (leaders.hasEnded(sender, epoch)) return 'ineligible';
    if (this.isFenced(sender, id) || receipts.some((list) => this.receipts.isFenced(list))) return 'fenced';
    for (const { address, object } of checks) {
      if (!replica.serves(address.partition)) return 'declined';
      const held = replica.peek(address);
      if (held === undefined) return 'unloaded';
      if (held !== null && (object === null || !hasSeenSiblings(object, held))) return 'stale';
    }
    // A reply must not show a version that only the leader has, because a later plain read could miss it.
    for (const { address, object } of reads) {
      const held = replica.peek(address);
      if (object !== null && (!held || highestCounter(held) < highestCounter(object))) return 'declined';
    }
    let counter = 0;
    for (const { object } of rows) counter = Math.max(counter, highestCounter(object));
    if (rejectsCounter(this.node, counter, sender)) return 'declined';
    hybridClock.observe(counter);
    return undefined;
  }

  /** Refuses the record from now on. If this node has accepted it already, resolves once its rows are written. */
  fence(sender: NodeId, id: number): Promise<void> {
    const { leaders, world } = this.node;
    const name = nameOf(sender, id);
    if (!this.#fenced.has(name) && !leaders.isStopped) {
      this.#fenced.set(
        name,
        world.timers.after(RECEIPT_MS, () => this.#fenced.delete(name)),
      );
    }
    return this.tails.settle(sender, id);
  }

  isFenced(sender: NodeId, id: number): boolean {
    return this.#fenced.size > 0 && this.#fenced.has(nameOf(sender, id));
  }

  stop(): void {
    this.tails.stop();
    for (const timer of this.#fenced.values()) timer.stop();
    for (const { expiry } of this.#partial.values()) expiry?.stop();
  }

  /** `own` are the rows that this node stores. */
  #accept(sender: NodeId, batch: BatchMessage, own: readonly FinalRow[], respond: Respond): void {
    const { replica } = this.node;
    const { id, rows, receipts, durability, storage } = batch;
    if (rows.length === 0) {
      respond('stored');
      return;
    }
    this.#keepReceipts(this.tails.add(sender, id, rows), receipts);
    let isUnlocked: boolean | undefined;
    const waiter: WriteWaiter = {
      stored: (failure) => {
        if (failure === undefined) isUnlocked ??= this.host.unlock(sender, batch, own);
        respond(failure === undefined && isUnlocked === true ? 'stored' : 'store failed');
      },
    };
    if (own.length === 0) {
      waiter.stored(undefined);
      return;
    }
    const group = rowGroupOf(own, storage === 'whole');
    replica.prefetcher.rewind();
    const inMemory =
      storage !== 'bulk' && replica.health.canBuffer ? replica.mergeInMemory(group, durability, waiter) : undefined;
    if (inMemory !== undefined) isUnlocked = this.host.unlock(sender, batch, own);
    if ((inMemory ?? mergeTogether(replica, group, durability, waiter)) === STORED) waiter.stored(undefined);
  }

  #keepReceipts(tail: Tail, receipts: readonly ReceiptList[]): void {
    for (const list of receipts) this.receipts.keep(tail.sender, list, this.tails.complete.bind(this.tails, tail));
  }

  /** Holds a step of a large record without storing its rows. The last step makes this node accept the record. */
  #addStep(sender: NodeId, batch: BatchMessage, step: Extract<Portion, { kind: 'step' }>): BatchVerdict {
    const { leaders, replica, routes, world } = this.node;
    const { id, epoch, storage } = batch;
    if (this.tails.has(sender, id)) return 'stored';
    const name = nameOf(sender, id);
    const record = this.#partial.get(name) ?? newPartialRecord();
    record.expiry?.stop();
    this.#partial.delete(name);
    const rows = tryDecode(() => unpackRows(step.rows, routes.partitionCount));
    if (rows === undefined) return 'declined';
    if (replica.health.isDiskShort && rows.some((row) => replica.health.lacksSpaceFor(row))) return 'disk full';
    record.steps.set(step.at, step.rows);
    if (batch.receipts.length > 0) record.receipts.set(step.at, batch.receipts);
    for (const { address } of rows) record.names.add(address.owner.name);
    const isLast = step.at === step.count - 1;
    const receipts = isLast ? [...record.receipts.values()].flat() : [];
    const refusal = this.refusal(sender, { ...batch, rows, receipts }, []);
    if (refusal !== undefined) return refusal === 'unloaded' ? 'declined' : refusal;
    if (!isLast) {
      record.expiry = world.timers.after(PARTIAL_RECORD_MS_MAX, () => this.#partial.delete(name));
      this.#partial.set(name, record);
      return 'stored';
    }
    if (record.steps.size !== step.count) return 'declined';
    const large = {
      steps: [...record.steps].sort(([a], [b]) => a - b).map(([, bytes]) => bytes),
      names: record.names,
      isSeparable: storage !== 'whole',
      isSenderGone: () => leaders.hasEnded(sender, epoch) || !this.host.reaches(sender),
    };
    this.#keepReceipts(this.tails.add(sender, id, [], large), receipts);
    return 'stored';
  }
}

function newPartialRecord(): PartialRecord {
  return { steps: new Map(), receipts: new Map(), names: new Set(), expiry: undefined };
}

function nameOf(sender: NodeId, id: number): string {
  return `${sender} ${id}`;
}
