/**
 * HOT PATH. Backpressure for client writes. A put is in flight from its start until its client has the reply and every peer, not only W of
 * them, has responded or timed out. New writes wait while the limit is reached, so that peer links, stores and memory are not overrun. The
 * local replica bounds its own backlog.
 *
 * The limit adapts: it shrinks while writes that use most of it are acknowledged slowly, and otherwise grows slowly. A write that waits
 * here has no timeout, whereas one that waits for its replicas fails after the request timeout.
 */
import type { Replica } from '../storage/replica/replica.js';
import {
  WRITE_BYTES_IN_FLIGHT_MAX,
  WRITE_BYTES_IN_FLIGHT_MIN,
  WRITE_LIMIT_GROWTH,
  WRITE_LIMIT_SHRINKS_TO,
  WRITE_OVERHEAD_BYTES,
  WRITE_SHARE_MAX,
  WRITE_TIMEOUT_SHARE,
  WRITES_IN_FLIGHT_MAX,
  WRITES_IN_FLIGHT_MIN,
} from './limits.js';

/** Writes that have begun between two calls of `whenAnswered`. */
export interface WriteAge {
  unanswered: number;
  readonly listeners: (() => void)[];
}

export class WritesInFlight {
  /** Bytes of the values, plus an amount for each write. */
  bytes = 0;
  readonly #tookMaxUs: number;
  readonly #replica: Pick<Replica, 'isBehind' | 'memoryBytesMax'>;
  #roomBytes = WRITE_BYTES_IN_FLIGHT_MAX;
  /** When the byte limit last shrank. */
  #shrankUs = 0;
  /** The number of writes is limited too, because small writes also take time on a busy machine. */
  #count = 0;
  #countMax = 2 * WRITES_IN_FLIGHT_MIN;
  #countShrankUs = 0;
  #isAwaited = false;
  #age: WriteAge = { unanswered: 0, listeners: [] };
  /** The current one comes last. */
  #ages: readonly WriteAge[] = [this.#age];
  #cameRoom: () => void = () => undefined;

  /** `replica`: the local one. Peers have the same memory, and receive writes from several coordinators. */
  constructor(replica: Pick<Replica, 'isBehind' | 'memoryBytesMax'>, requestTimeoutMs: number) {
    this.#replica = replica;
    this.#tookMaxUs = requestTimeoutMs * 1000 * WRITE_TIMEOUT_SHARE;
  }

  /** How many bytes may be in flight now. */
  get roomBytes(): number {
    return Math.min(this.#roomBytes, this.#replica.memoryBytesMax * WRITE_SHARE_MAX);
  }

  /** Calls `done` once every write that has begun so far has been acknowledged or has failed. */
  whenAnswered(done: () => void): void {
    let left = 1;
    const answered = (): void => {
      if (--left === 0) done();
    };
    for (const age of this.#ages) {
      if (age.unanswered === 0) continue;
      left++;
      age.listeners.push(answered);
    }
    this.#age = { unanswered: 0, listeners: [] };
    this.#ages = [...this.#ages.filter(({ unanswered }) => unanswered > 0), this.#age];
    answered();
  }

  /** A write begins to wait for its acknowledgements. Pass the result to `isAnswered`. */
  awaits(): WriteAge {
    this.#age.unanswered++;
    return this.#age;
  }

  isAnswered(age: WriteAge): void {
    if (--age.unanswered > 0) return;
    for (const listeners of age.listeners.splice(0)) listeners();
  }

  /** Whether further writes should wait. A write that begins anyway is taken if the replicas can. */
  get isFull(): boolean {
    return this.bytes >= this.roomBytes || this.#count >= this.#countMax || this.#replica.isBehind;
  }

  /** A write begins, with a value of this length. `end` must follow with the same number. */
  begin(valueBytes: number): void {
    this.#count++;
    this.bytes += valueBytes + WRITE_OVERHEAD_BYTES;
  }

  end(valueBytes: number): void {
    this.#count--;
    this.bytes -= valueBytes + WRITE_OVERHEAD_BYTES;
    if (!this.#isAwaited || this.isFull) return;
    this.#isAwaited = false;
    this.#cameRoom();
  }

  /** A write was acknowledged or failed at `nowUs` (monotonic), `us` after it began. */
  took(us: number, nowUs: number): void {
    if (us <= this.#tookMaxUs) {
      if (this.#countMax < WRITES_IN_FLIGHT_MAX && this.#count * 2 >= this.#countMax) this.#countMax++;
    } else if (nowUs - us >= this.#countShrankUs) {
      this.#countShrankUs = nowUs;
      const fewer = Math.min(this.#count, this.#countMax) * WRITE_LIMIT_SHRINKS_TO;
      this.#countMax = Math.max(WRITES_IN_FLIGHT_MIN, Math.floor(fewer));
    }
    if (this.bytes * 2 < this.roomBytes) return;
    if (us <= this.#tookMaxUs) {
      this.#roomBytes = Math.min(WRITE_BYTES_IN_FLIGHT_MAX, this.#roomBytes + WRITE_LIMIT_GROWTH);
    } else if (nowUs - us >= this.#shrankUs) {
      // Writes that began before the limit shrank say nothing about the current limit.
      this.#shrankUs = nowUs;
      this.#roomBytes = Math.max(WRITE_BYTES_IN_FLIGHT_MIN, this.roomBytes * WRITE_LIMIT_SHRINKS_TO);
    }
  }

  /** Calls `cameRoom` once for each `awaitRoom`, during the `end` of a write that frees capacity. */
  onRoom(cameRoom: () => void): void {
    this.#cameRoom = cameRoom;
  }

  /** Registers a waiting write. A lagging local replica can catch up without a callback, so the caller must also poll. */
  awaitRoom(): void {
    this.#isAwaited = true;
  }
}
