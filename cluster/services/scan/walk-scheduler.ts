import type { Timers } from '../../ports/timers.js';
import { WALK_KEYS_IN_FLIGHT_MAX, WALK_KEYS_MIN, WALK_KEYS_PER_TICK } from './limits.js';

interface Waiting {
  readonly keys: number;
  readonly begin: () => void;
}

/**
 * Admission control for scan steps. Each step reads many keys, so the keys started per tick and the keys in flight are
 * both limited. Other steps wait in FIFO order.
 */
export class WalkScheduler {
  #waiting: Waiting[] = [];
  /** Keys requested by the steps started in this tick, and by all unfinished steps. */
  #keysThisTick = 0;
  #inFlight = 0;
  #isScheduled = false;

  constructor(private readonly timers: Timers) {}

  /** Runs `job`, a step that requests `count` keys, now or in a later tick. `job` must not reject. */
  async run<T>(count: number, job: () => Promise<T>): Promise<T> {
    const keys = Math.max(WALK_KEYS_MIN, count);
    if (this.#waiting.length === 0 && this.#hasCapacity(keys)) this.#admit(keys);
    else {
      await new Promise<void>((begin) => {
        this.#waiting.push({ keys, begin });
      });
    }
    const result = await job();
    this.#inFlight -= keys;
    this.#schedule();
    return result;
  }

  /** A step that exceeds the whole budget runs alone. */
  #hasCapacity(keys: number): boolean {
    const fitsTick = this.#keysThisTick === 0 || this.#keysThisTick + keys <= WALK_KEYS_PER_TICK;
    return fitsTick && (this.#inFlight === 0 || this.#inFlight + keys <= WALK_KEYS_IN_FLIGHT_MAX);
  }

  #admit(keys: number): void {
    this.#keysThisTick += keys;
    this.#inFlight += keys;
    this.#schedule();
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.timers.endOfTick(this.#nextTick);
  }

  readonly #nextTick = (): void => {
    this.#isScheduled = false;
    this.#keysThisTick = 0;
    let at = 0;
    for (; at < this.#waiting.length; at++) {
      const next = this.#waiting[at];
      if (next === undefined || !this.#hasCapacity(next.keys)) break;
      this.#admit(next.keys);
      next.begin();
    }
    this.#waiting.splice(0, at);
  };
}
