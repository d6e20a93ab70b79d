/**
 * HOT PATH (`add`). Notifies operations when a replica is late, which means slower than its recent p99. One timer wheel
 * serves all operations, and runs only while one waits. Tick t is kept in slot t mod SLOTS. An operation is notified in
 * the first tick after its deadline, whether or not the replica has responded.
 */
import type { Clock } from '../ports/clock.js';
import type { Timer, Timers } from '../ports/timers.js';
import type { Peer } from '../wire/peer.js';

/** An operation that may read more replicas when one is late. */
export interface Hedgeable {
  /** Called once for each `add`, at the deadline, even if the peer has responded or the operation has ended. */
  late(peer: Peer): void;
}

const TICK_MS = 5;
const TICK_US = TICK_MS * 1000;
/** How early a timer may fire. */
const TIMER_EARLY_US = 1000;
/** Must be a power of two. A deadline beyond the wheel's range fires after one revolution. */
const SLOTS = 128;
/** The shortest deadline: garbage collection or a disk can delay any peer by this much. */
export const LATE_MIN_US = 10_000;
/** A deadline is at most this multiple of the fastest peer's p99. */
const TIMES_FASTEST = 2;
/** How often the fastest peer is determined. */
const LIMIT_PERIOD_US = 100_000;
/** A gap of this many ticks means that this node itself has stalled. */
const STALL_TICKS = 3;

interface Slot {
  /** Parallel arrays: an operation and the peer that it waits for. */
  readonly operations: Hedgeable[];
  readonly peers: Peer[];
}

export class HedgeQueue {
  readonly #longestUs: number;
  readonly #slots: readonly Slot[] = Array.from({ length: SLOTS }, () => ({ operations: [], peers: [] }));
  #waiting = 0;
  /** All ticks up to this one are done. Tick t is TICK_MS × t after the origin. */
  #tick = 0;
  #originUs = 0;
  #lastTickUs = 0;
  #hasStalled = false;
  #limitUs = LATE_MIN_US;
  #limitedUs = Number.NEGATIVE_INFINITY;
  #timer: Timer | undefined;

  /** `peers` lists all peers that reads may query. The hedging delay is capped at a quarter of `requestTimeoutMs`. */
  constructor(
    private readonly timers: Timers,
    private readonly clock: Clock,
    private readonly peers: () => Iterable<Peer>,
    requestTimeoutMs: number,
  ) {
    this.#longestUs = (requestTimeoutMs * 1000) / 4;
  }

  /**
   * Notes that `operation` waits for `peer`, to which it sent a request at `nowUs` (monotonic).
   *
   * @param graceUs extends the deadline, for a request that takes more than a read from memory
   */
  add(operation: Hedgeable, peer: Peer, nowUs: number, graceUs = 0): void {
    if (this.#timer === undefined) this.#start(nowUs);
    const dueUs = nowUs + graceUs + this.#delayUs(peer);
    const tick = Math.ceil((dueUs - this.#originUs) / TICK_US);
    const slot = this.#slots[Math.min(Math.max(tick, this.#tick + 1), this.#tick + SLOTS - 1) & (SLOTS - 1)];
    slot?.operations.push(operation);
    slot?.peers.push(peer);
    this.#waiting++;
  }

  /** How long after a request sent at `nowUs` (monotonic) the peer is late. */
  delayUs(peer: Peer, nowUs: number): number {
    this.#updateLimit(nowUs);
    return this.#delayUs(peer);
  }

  #delayUs(peer: Peer): number {
    return Math.min(Math.max(peer.p99Us(), LATE_MIN_US), this.#limitUs);
  }

  stop(): void {
    this.#timer?.stop();
    this.#timer = undefined;
  }

  #start(nowUs: number): void {
    this.#tick = 0;
    this.#originUs = nowUs;
    this.#lastTickUs = nowUs;
    this.#timer = this.timers.every(TICK_MS, () => this.#advance());
    this.#updateLimit(nowUs);
  }

  #advance(): void {
    const nowUs = this.clock.monotonicUs();
    const late = nowUs - this.#lastTickUs > TICK_US * STALL_TICKS;
    this.#lastTickUs = nowUs;
    // After a stall, responses that have arrived meanwhile are read before any peer counts as late.
    this.#hasStalled = late && !this.#hasStalled;
    if (this.#hasStalled) return;
    this.#updateLimit(nowUs);
    const now = Math.floor((nowUs - this.#originUs + TIMER_EARLY_US) / TICK_US);
    while (this.#tick < now && this.#waiting > 0) this.#notify(++this.#tick);
    if (this.#waiting === 0) this.stop();
  }

  #notify(tick: number): void {
    const slot = this.#slots[tick & (SLOTS - 1)];
    if (slot === undefined) return;
    const { operations, peers } = slot;
    this.#waiting -= operations.length;
    // A notified operation may add others, but not to this slot.
    for (let i = 0; i < operations.length; i++) {
      const peer = peers[i];
      if (peer !== undefined) operations[i]?.late(peer);
    }
    operations.length = 0;
    peers.length = 0;
  }

  /** Caps deadlines, so that a peer that is always slow does not earn a longer one. */
  #updateLimit(nowUs: number): void {
    if (nowUs - this.#limitedUs < LIMIT_PERIOD_US) return;
    this.#limitedUs = nowUs;
    let fastestUs = Number.POSITIVE_INFINITY;
    for (const peer of this.peers()) if (peer.reachable()) fastestUs = Math.min(fastestUs, peer.p99Us());
    this.#limitUs = Math.min(Math.max(LATE_MIN_US, TIMES_FASTEST * fastestUs), this.#longestUs);
  }
}
