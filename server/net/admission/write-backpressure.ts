/**
 * HOT PATH: each command reads `isOn`. When clients write faster than the node can keep up, their writes queue here in
 * arrival order, one per client, and reading from those clients stops. A write is rejected only if the queue has made
 * no progress for several request timeouts.
 */
import type { Clock } from '../../../cluster/ports/clock.js';
import type { Timers } from '../../../cluster/ports/timers.js';
import type { Replica } from '../../../cluster/storage/replica/replica.js';
import type { ClientConnection } from '../connection/connection.js';
import { BACKPRESSURE_POLL_MS, BACKPRESSURE_TIMEOUTS_MAX, WRITES_ADMITTED_PER_TICK } from './limits.js';

/** The node's capacity for in-flight writes. */
export interface WriteCapacity {
  readonly isFull: boolean;
  onCapacity(listener: () => void): void;
  awaitCapacity(): void;
}

interface WaitingWrite {
  readonly connection: ClientConnection;
  readonly sinceUs: number;
  readonly run: () => void;
  readonly refuse: () => void;
}

/** The queue of writes that need memory. It is separate, so that deletions do not wait behind them. */
export function memoryBackpressure(
  world: { readonly clock: Clock; readonly timers: Timers },
  replica: Pick<Replica, 'space' | 'storeMemory'>,
  timeoutMs: () => number,
): WriteBackpressure {
  const capacity: WriteCapacity = {
    get isFull() {
      return replica.space.isAwaited;
    },
    onCapacity: () => undefined,
    awaitCapacity: () => undefined,
  };
  // A memory store ends the wait itself, with `OOM`.
  return new WriteBackpressure(world, capacity, () => (replica.storeMemory ? Number.POSITIVE_INFINITY : timeoutMs()));
}

export class WriteBackpressure {
  /** Queued writes rejected since startup. */
  refused = 0;
  readonly #world: { readonly clock: Clock; readonly timers: Timers };
  readonly #capacity: WriteCapacity;
  readonly #timeoutMs: () => number;
  #waiting: WaitingWrite[] = [];
  /** The index of the first waiting write. */
  #head = 0;
  #lastAdmittedUs = 0;
  #isScheduled = false;
  #isChecking = false;

  /** `timeoutMs`: how long a request may wait for replicas. */
  constructor(
    world: { readonly clock: Clock; readonly timers: Timers },
    capacity: WriteCapacity,
    timeoutMs: () => number,
  ) {
    this.#world = world;
    this.#capacity = capacity;
    this.#timeoutMs = timeoutMs;
    capacity.onCapacity(this.#scheduleAdmit);
  }

  /** Whether a write has to wait. */
  get isOn(): boolean {
    return this.#capacity.isFull || this.count > 0;
  }

  /** Number of queued writes. */
  get count(): number {
    return this.#waiting.length - this.#head;
  }

  /**
   * Suspends the client and queues its write. Calls `run` when the write is admitted, or `refuse` if it times out. One
   * of them is called even if the client has disconnected.
   */
  hold(connection: ClientConnection, run: () => void, refuse: () => void): void {
    connection.requests.suspend();
    this.#waiting.push({ connection, sinceUs: this.#world.clock.monotonicUs(), run, refuse });
    this.#capacity.awaitCapacity();
    this.#check();
  }

  /** Runs all queued writes regardless of capacity. Used at shutdown. */
  end(): void {
    while (this.count > 0) this.#next()?.run();
  }

  readonly #scheduleAdmit = (): void => {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#world.timers.endOfTick(this.#admit);
  };

  readonly #admit = (): void => {
    this.#isScheduled = false;
    for (let count = 0; this.count > 0; count++) {
      if (this.#capacity.isFull) {
        this.#capacity.awaitCapacity();
        return;
      }
      if (count === WRITES_ADMITTED_PER_TICK) {
        this.#scheduleAdmit();
        return;
      }
      this.#lastAdmittedUs = this.#world.clock.monotonicUs();
      this.#releaseNext((write) => write.run());
    }
  };

  /** Polls for free capacity and for writes that have timed out. */
  #check(): void {
    if (this.#isChecking || this.count === 0) return;
    this.#isChecking = true;
    this.#world.timers.after(BACKPRESSURE_POLL_MS, () => {
      this.#isChecking = false;
      if (!this.#capacity.isFull) this.#scheduleAdmit();
      else this.#rejectTimedOut();
      this.#check();
    });
  }

  #rejectTimedOut(): void {
    const cutoffUs = this.#world.clock.monotonicUs() - this.#timeoutMs() * BACKPRESSURE_TIMEOUTS_MAX * 1000;
    if (this.#lastAdmittedUs > cutoffUs) return;
    for (let first = this.#waiting[this.#head]; first !== undefined && first.sinceUs <= cutoffUs;) {
      this.refused++;
      this.#releaseNext((write) => write.refuse());
      first = this.#waiting[this.#head];
    }
  }

  #releaseNext(end: (write: WaitingWrite) => void): void {
    const write = this.#next();
    if (write === undefined) return;
    const { requests } = write.connection;
    // An exclusive command keeps later requests suspended until its reply. Otherwise resume them, unless the command
    // suspends the client again.
    if (requests.isExclusive) end(write);
    else requests.resumeWith(() => end(write));
  }

  #next(): WaitingWrite | undefined {
    const write = this.#waiting[this.#head++];
    if (this.#head * 2 >= this.#waiting.length) {
      this.#waiting = this.#waiting.slice(this.#head);
      this.#head = 0;
    }
    return write;
  }
}
