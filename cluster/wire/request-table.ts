/**
 * HOT PATH. The in-flight requests of one link, in a ring buffer indexed by request id. Allocates nothing per request.
 *
 * ```
 *   ids     1, 2, 3, … one after the other, wrapping at 2^32
 *   slot    id & (capacity - 1)
 *           | answered | oldest … waiting and answered … next - 1 | free |
 * ```
 */
import { OUTSTANDING_INITIAL, OUTSTANDING_MAX } from './limits.js';
import { messageName } from './messages.js';

/** Replaces the reply kind of a request whose reply may still arrive. */
const TIMED_OUT = 0;

export class RequestTable<Handler> {
  #handlers: (Handler | undefined)[] = new Array<Handler | undefined>(OUTSTANDING_INITIAL).fill(undefined);
  #startsUs = new Float64Array(OUTSTANDING_INITIAL);
  #replyKinds = new Uint8Array(OUTSTANDING_INITIAL);
  #mask = OUTSTANDING_INITIAL - 1;
  #oldest: number;
  #next: number;
  /** Total requests issued, used to distinguish a late reply from an id that was never used. */
  #issued = 0;
  #waiting = 0;

  constructor(firstId: number) {
    this.#oldest = firstId;
    this.#next = firstId;
  }

  /** Number of in-flight requests. */
  get count(): number {
    return this.#waiting;
  }

  hasCapacityFor(count: number): boolean {
    return this.#window() + count <= OUTSTANDING_MAX;
  }

  /** Registers a request that expects a reply of `replyKind`. Returns its id, or -1 if the table is full. */
  issue(handler: Handler, replyKind: number, startUs: number): number {
    if (this.#window() > this.#mask && !this.#grow()) return -1;
    const id = this.#next;
    const slot = id & this.#mask;
    this.#handlers[slot] = handler;
    this.#startsUs[slot] = startUs;
    this.#replyKinds[slot] = replyKind;
    this.#next = (id + 1) >>> 0;
    this.#issued += 1;
    this.#waiting += 1;
    return id;
  }

  /** When the request began. Only valid right before `take`. */
  startUs(id: number): number {
    return this.#startsUs[id & this.#mask] ?? 0;
  }

  /**
   * Completes a request and returns its handler. `kind` 0 matches any request. Returns undefined if no request with
   * this id awaits that kind of reply (see `replyError`).
   */
  take(id: number, kind: number): Handler | undefined {
    const slot = id & this.#mask;
    const handler = this.#handlers[slot];
    if (handler === undefined || (id - this.#oldest) >>> 0 >= this.#window()) return undefined;
    if (kind !== 0 && this.#replyKinds[slot] !== kind) return undefined;
    this.#release(slot);
    if (id === this.#oldest) this.#skipAnswered();
    return handler;
  }

  /** Returns the protocol error for a reply that has no handler, or undefined if its request merely timed out. */
  replyError(id: number, kind: number): string | undefined {
    if ((id - this.#oldest) >>> 0 < this.#window()) {
      if (this.#replyKinds[id & this.#mask] === TIMED_OUT) return undefined;
      const awaited = this.#handlers[id & this.#mask] !== undefined;
      return awaited ? `${messageName(kind)} does not answer request ${id}` : `request ${id} is answered twice`;
    }
    const age = (this.#next - id) >>> 0;
    return age > 0 && age <= this.#issued ? undefined : `reply to request ${id}, which was never made`;
  }

  /** When the oldest waiting request began. Infinity if there is none. */
  oldestStartUs(): number {
    return this.#waiting === 0 ? Number.POSITIVE_INFINITY : this.startUs(this.#oldest);
  }

  /** Ends the oldest waiting request and returns its handler. Undefined if there is none. */
  takeOldest(): Handler | undefined {
    return this.#waiting === 0 ? undefined : this.take(this.#oldest, 0);
  }

  /** Ends the requests that began by `latestUs` and satisfy `isDue`, and returns their handlers, oldest first. */
  takeOverdue(latestUs: number, isDue: (handler: Handler, startUs: number) => boolean): Handler[] {
    const due: Handler[] = [];
    for (let id = this.#oldest; id !== this.#next && this.startUs(id) <= latestUs; id = (id + 1) >>> 0) {
      const handler = this.#handlers[id & this.#mask];
      if (handler === undefined || !isDue(handler, this.startUs(id))) continue;
      this.#replyKinds[id & this.#mask] = TIMED_OUT;
      this.take(id, 0);
      due.push(handler);
    }
    return due;
  }

  #window(): number {
    return (this.#next - this.#oldest) >>> 0;
  }

  #release(slot: number): void {
    this.#handlers[slot] = undefined;
    this.#waiting -= 1;
  }

  #skipAnswered(): void {
    do this.#oldest = (this.#oldest + 1) >>> 0;
    while (this.#oldest !== this.#next && this.#handlers[this.#oldest & this.#mask] === undefined);
  }

  #grow(): boolean {
    const capacity = (this.#mask + 1) * 2;
    if (capacity > OUTSTANDING_MAX) return false;
    const handlers = new Array<Handler | undefined>(capacity).fill(undefined);
    const startsUs = new Float64Array(capacity);
    const replyKinds = new Uint8Array(capacity);
    for (let id = this.#oldest; id !== this.#next; id = (id + 1) >>> 0) {
      const from = id & this.#mask;
      const to = id & (capacity - 1);
      handlers[to] = this.#handlers[from];
      startsUs[to] = this.#startsUs[from] ?? 0;
      replyKinds[to] = this.#replyKinds[from] ?? 0;
    }
    this.#handlers = handlers;
    this.#startsUs = startsUs;
    this.#replyKinds = replyKinds;
    this.#mask = capacity - 1;
    return true;
  }
}
