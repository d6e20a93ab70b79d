/**
 * Records the outcomes of forwarded requests at their leader and its replicas, so that an origin node can recover a
 * lost reply.
 */

import { addTo } from '../../bytes/add-to.js';
import { FieldWriter, readFields, tryDecode } from '../../bytes/byte-fields.js';
import { BYTES, decode, encode, fieldsOf, oneOf, restOf, U32, U64, type ValueOf } from '../../bytes/codecs.js';
import { copyOf } from '../../bytes/short-bytes.js';
import type { Timer } from '../../ports/timers.js';
import { NODE_ID } from '../../ring/node-id-codec.js';
import type { NodeId } from '../../ring/ring.js';
import type { QueryResponder } from '../../wire/queries.js';
import type { QuorumDependencies } from '../dependencies.js';
import type { ReceiptList } from './batch-message.js';
import { RECEIPT_BYTES_MAX, RECEIPT_MS, RECEIPT_OVERHEAD_BYTES } from './limits.js';
import { PutLog } from './put-log.js';

/** Identifies one attempt to forward a request. Ids increase monotonically per origin node. */
export interface Ticket {
  readonly id: number;
  /** The origin knows the outcome of all its requests with lower ids. */
  readonly confirmed: number;
}

/** A request of another node that must take effect at most once. */
export interface TrackedRequest extends Ticket {
  readonly origin: NodeId;
  /** The value of `peersKnownTo(origin)` when the request arrived. */
  readonly peersKnown: number;
  /** Set once a commit has stored its receipt. A batch that only reads stores none. */
  hasReceipt?: boolean;
  /** Writes the reply from the request's latest run, or nothing if it exceeds about `RECEIPT_REPLY_BYTES_MAX`. */
  writeReply(to: FieldWriter): void;
  /** Called when the request's job has ended. Must call `Receipts.end`. */
  end(): void;
}

/**
 * The response to an outcome query. `none` means that this node has not applied the request in the last `knownMs`, and
 * never will.
 */
export const REPORT = oneOf('kind', {
  committed: [1, { reply: BYTES, counter: U64 }],
  none: [2, { knownMs: U32 }],
  unknown: [3, {}],
});
export type OutcomeReport = ValueOf<typeof REPORT>;
export const OUTCOME_QUERY = fieldsOf({ leader: NODE_ID, id: U64 });

/** Whether a batch has committed, or a function that determines this and completes the batch if necessary. */
type Committed = boolean | (() => Promise<boolean>);

/** The receipts of one leader for one origin, the oldest first. */
interface ReceiptLog {
  readonly entries: { readonly list: ReceiptList; readonly isCommitted: Committed }[];
  bytes: number;
  /** Receipts up to this id may have been dropped. */
  droppedId: number;
  usedUs: number;
}

/** Tracks the requests forwarded by one origin node. */
class OriginState {
  /** Requests running on this node, by id, each with the callback of an outcome query that waits for it. */
  readonly running = new Map<number, (() => void) | undefined>();
  /** Requests that this node must not apply, by id, with the time at which they were fenced. */
  readonly fenced = new Map<number, number>();
  /** Receipt logs, keyed by leader id. */
  readonly logs = new Map<NodeId, ReceiptLog>();
  readonly putLogs = new Map<NodeId, PutLog>();
}

export class Receipts {
  readonly #origins = new Map<NodeId, OriginState>();
  readonly #startedUs: number;
  readonly #timer: Timer;

  constructor(private readonly node: Pick<QuorumDependencies, 'world' | 'hybridClock'>) {
    this.#startedUs = node.world.clock.monotonicUs();
    this.#timer = node.world.timers.every(RECEIPT_MS, () => this.#expire());
  }

  /**
   * Registers a request at its leader. Returns false if it is fenced and must be declined; otherwise the caller must
   * call `end` later.
   */
  begin({ origin, id }: TrackedRequest): boolean {
    if (this.hasFenced(origin, id)) return false;
    this.#of(origin).running.set(id, undefined);
    return true;
  }

  hasFenced(origin: NodeId, id: number): boolean {
    const { fenced } = this.#of(origin);
    return fenced.size > 0 && fenced.has(id);
  }

  end({ origin, id }: TrackedRequest): void {
    const { running } = this.#of(origin);
    running.get(id)?.();
    running.delete(id);
  }

  isFenced(list: ReceiptList): boolean {
    const { fenced } = this.#of(list.origin);
    return fenced.size > 0 && receiptsIn(list).some(({ id }) => fenced.has(id));
  }

  putLogOf(origin: NodeId, leader: NodeId): PutLog {
    const { putLogs } = this.#of(origin);
    let log = putLogs.get(leader);
    if (log === undefined) {
      log = new PutLog();
      putLogs.set(leader, log);
    }
    return log;
  }

  keep(leader: NodeId, list: ReceiptList, isCommitted: Committed): void {
    const { logs } = this.#of(list.origin);
    const log = logs.get(leader) ?? { entries: [], bytes: 0, droppedId: 0, usedUs: 0 };
    const { entries } = log;
    logs.set(leader, log);
    while (entries.length > 0 && (entries[0].list.lastId < list.confirmed || log.bytes > RECEIPT_BYTES_MAX)) {
      log.bytes -= RECEIPT_OVERHEAD_BYTES + entries[0].list.bytes.length;
      log.droppedId = Math.max(log.droppedId, entries[0].list.lastId);
      entries.shift();
    }
    // A slice would keep the whole batch in memory.
    list.bytes = copyOf(list.bytes);
    entries.push({ list, isCommitted });
    log.bytes += RECEIPT_OVERHEAD_BYTES + list.bytes.length;
    log.usedUs = this.node.world.clock.monotonicUs();
  }

  /**
   * Reports a request's outcome. Waits for the request if it is still running here. An unknown request is fenced, so
   * that it cannot be applied later.
   */
  async report(origin: NodeId, leader: NodeId, id: number): Promise<OutcomeReport> {
    const { hybridClock, world } = this.node;
    const { fenced, logs, putLogs, running } = this.#of(origin);
    // Overwrites the waiter of any earlier outcome query, which has timed out by now.
    if (running.has(id)) await new Promise<void>((resolve) => running.set(id, resolve));
    const { entries = [], droppedId = 0 } = logs.get(leader) ?? {};
    for (const { list, isCommitted } of entries.filter((each) => each.list.firstId <= id && id <= each.list.lastId)) {
      const reply = receiptsIn(list).find((receipt) => receipt.id === id)?.reply;
      if (reply === undefined) continue;
      const isSure = typeof isCommitted === 'boolean' ? isCommitted : await isCommitted();
      return isSure && reply.length > 0 ? { kind: 'committed', reply, counter: hybridClock.last } : { kind: 'unknown' };
    }
    const putLog = putLogs.get(leader);
    const reply = putLog?.replyTo(id);
    if (reply !== undefined) return { kind: 'committed', reply, counter: hybridClock.last };
    if (id <= Math.max(droppedId, putLog?.droppedId ?? 0)) return { kind: 'unknown' };
    const nowUs = world.clock.monotonicUs();
    fenced.set(id, nowUs);
    return { kind: 'none', knownMs: Math.min(Math.floor((nowUs - this.#startedUs) / 1000), RECEIPT_MS) };
  }

  /** Serves `QUERY_KIND.outcome`. */
  readonly answer: QueryResponder = (origin, body, respond) => {
    const query = tryDecode(() => decode(OUTCOME_QUERY, body));
    if (query === undefined) respond(Buffer.alloc(0));
    else void this.report(origin, query.leader, query.id).then((report) => respond(encode(REPORT, report)));
  };

  stop(): void {
    this.#timer.stop();
  }

  #of(origin: NodeId): OriginState {
    let state = this.#origins.get(origin);
    if (state === undefined) {
      state = new OriginState();
      this.#origins.set(origin, state);
    }
    return state;
  }

  #expire(): void {
    const beforeUs = this.node.world.clock.monotonicUs() - RECEIPT_MS * 1000;
    for (const { fenced, logs } of this.#origins.values()) {
      for (const [id, sinceUs] of fenced) if (sinceUs < beforeUs) fenced.delete(id);
      for (const [leader, { usedUs }] of logs) if (usedUs < beforeUs) logs.delete(leader);
    }
  }
}

/** HOT PATH. A list has at most `bytesMax` bytes, unless it holds a single receipt. */
export function encodeReceipts(requests: readonly TrackedRequest[], bytesMax: number): ReceiptList[] {
  const byOrigin = new Map<NodeId, TrackedRequest[]>();
  for (const request of requests) addTo(byOrigin, request.origin, request);
  const lists: ReceiptList[] = [];
  for (const [origin, own] of byOrigin) {
    const { confirmed } = own[own.length - 1];
    for (let at = 0; at < own.length;) {
      const writer = new FieldWriter((own.length - at) * RECEIPT_BYTES_EXPECTED);
      let { id: firstId, id: lastId } = own[at];
      for (; at < own.length; at++) {
        const request = own[at];
        const { length: start } = writer;
        const { length } = writer.u64(request.id).u32(0);
        request.writeReply(writer);
        writer.patchLength(length);
        if (start > 0 && writer.length > bytesMax) {
          writer.truncate(start);
          break;
        }
        firstId = Math.min(firstId, request.id);
        lastId = Math.max(lastId, request.id);
      }
      lists.push({ origin, confirmed, firstId, lastId, bytes: writer.finish() });
    }
  }
  return lists;
}

const RECEIPT_BYTES_EXPECTED = 160;
const RECEIPTS = restOf(fieldsOf({ id: U64, reply: BYTES }));

function receiptsIn({ bytes }: ReceiptList): ValueOf<typeof RECEIPTS> {
  return readFields(bytes, RECEIPTS.read) ?? [];
}
