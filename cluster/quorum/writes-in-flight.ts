/**
 * HOT PATH. Backpressure for client writes. A put is in flight from its start until its client has the reply and every
 * peer, not only W of them, has responded or timed out. New writes wait while the limit is reached, so that peer links,
 * stores and memory are not overrun. The local replica bounds its own backlog.
 *
 * The limit adapts: it shrinks while writes that use most of it are acknowledged slowly, and otherwise grows slowly. A
 * write that waits here has no timeout, whereas one that waits for its replicas fails after the request timeout.
 */
import { Semaphore } from '../background/semaphore.js';
import type { Replica } from '../storage/replica/replica.js';
import {
  LARGE_ROWS_MAX,
  WRITE_BYTES_IN_FLIGHT_MAX,
  WRITE_BYTES_IN_FLIGHT_MIN,
  WRITE_LIMIT_BACKOFF,
  WRITE_LIMIT_GROWTH,
  WRITE_OVERHEAD_BYTES,
  WRITE_SHARE_MAX,
  WRITE_TIMEOUT_SHARE,
  WRITES_IN_FLIGHT_MAX,
  WRITES_IN_FLIGHT_MIN,
} from './limits.js';

type LocalReplica = Pick<Replica, 'memoryBytesMax'> & { readonly health: Pick<Replica['health'], 'isBacklogged'> };

/** The writes that started between two calls of `whenCompleted`. */
export interface WriteGeneration {
  pending: number;
  readonly listeners: (() => void)[];
}

export class WritesInFlight {
  /** Value bytes in flight, plus a fixed overhead per write. */
  bytes = 0;
  /** Admits the steps of large writes. Too many at once would stall the replicas for longer than the peer timeout. */
  readonly largeRows = new Semaphore(LARGE_ROWS_MAX);
  readonly #latencyMaxUs: number;
  readonly #replica: LocalReplica;
  #limitBytes = WRITE_BYTES_IN_FLIGHT_MAX;
  /** When the byte limit last shrank. */
  #shrankUs = 0;
  /** The number of writes is limited too, because small writes also take time on a busy machine. */
  #count = 0;
  #countMax = 2 * WRITES_IN_FLIGHT_MIN;
  #countShrankUs = 0;
  #isAwaited = false;
  #generation: WriteGeneration = { pending: 0, listeners: [] };
  /** Oldest first; the last is the current generation. */
  #generations: readonly WriteGeneration[] = [this.#generation];
  #onCapacity: () => void = () => undefined;

  /**
   * `replica` is the local replica. Peers are assumed to have the same memory limit, shared among several coordinators.
   */
  constructor(replica: LocalReplica, requestTimeoutMs: number) {
    this.#replica = replica;
    this.#latencyMaxUs = requestTimeoutMs * 1000 * WRITE_TIMEOUT_SHARE;
  }

  /** How many bytes may be in flight now. */
  get limitBytes(): number {
    return Math.min(this.#limitBytes, this.#replica.memoryBytesMax * WRITE_SHARE_MAX);
  }

  /** Calls `done` once every write that has begun so far has been acknowledged or has failed. */
  whenCompleted(done: () => void): void {
    let left = 1;
    const answered = (): void => {
      if (--left === 0) done();
    };
    for (const generation of this.#generations) {
      if (generation.pending === 0) continue;
      left++;
      generation.listeners.push(answered);
    }
    this.#generation = { pending: 0, listeners: [] };
    this.#generations = [...this.#generations.filter(({ pending }) => pending > 0), this.#generation];
    answered();
  }

  /** Registers a write that awaits acknowledgements. Pass the result to `complete`. */
  track(): WriteGeneration {
    this.#generation.pending++;
    return this.#generation;
  }

  complete(generation: WriteGeneration): void {
    if (--generation.pending > 0) return;
    for (const listeners of generation.listeners.splice(0)) listeners();
  }

  /** Whether new writes should wait. This is advisory: a write that starts anyway is not rejected here. */
  get isFull(): boolean {
    return this.bytes >= this.limitBytes || this.#count >= this.#countMax || this.#replica.health.isBacklogged;
  }

  /** Counts a write as in flight. Must be paired with an `end` call with the same size. */
  begin(valueBytes: number): void {
    this.#count++;
    this.bytes += valueBytes + WRITE_OVERHEAD_BYTES;
  }

  end(valueBytes: number): void {
    this.#count--;
    this.bytes -= valueBytes + WRITE_OVERHEAD_BYTES;
    if (!this.#isAwaited || this.isFull) return;
    this.#isAwaited = false;
    this.#onCapacity();
  }

  /** Adapts the limits to a write that ended at `nowUs` (monotonic) with a latency of `us`. */
  recordLatency(us: number, nowUs: number): void {
    if (us <= this.#latencyMaxUs) {
      if (this.#countMax < WRITES_IN_FLIGHT_MAX && this.#count * 2 >= this.#countMax) this.#countMax++;
    } else if (nowUs - us >= this.#countShrankUs) {
      this.#countShrankUs = nowUs;
      const fewer = Math.min(this.#count, this.#countMax) * WRITE_LIMIT_BACKOFF;
      this.#countMax = Math.max(WRITES_IN_FLIGHT_MIN, Math.floor(fewer));
    }
    if (this.bytes * 2 < this.limitBytes) return;
    if (us <= this.#latencyMaxUs) {
      this.#limitBytes = Math.min(WRITE_BYTES_IN_FLIGHT_MAX, this.#limitBytes + WRITE_LIMIT_GROWTH);
    } else if (nowUs - us >= this.#shrankUs) {
      // Writes that began before the limit shrank say nothing about the current limit.
      this.#shrankUs = nowUs;
      this.#limitBytes = Math.max(WRITE_BYTES_IN_FLIGHT_MIN, this.limitBytes * WRITE_LIMIT_BACKOFF);
    }
  }

  /** Sets the listener that is called once after each `awaitCapacity`, when a write ends and frees capacity. */
  onCapacity(listener: () => void): void {
    this.#onCapacity = listener;
  }

  /**
   * Registers a waiting write. A lagging local replica can catch up without a callback, so the caller must also poll.
   */
  awaitCapacity(): void {
    this.#isAwaited = true;
  }
}
