import { BACKGROUND_WORKS, type BackgroundWork } from './throttle.js';

/** A slice of background work that is waiting to run. */
export interface WaitingSlice {
  readonly work: BackgroundWork;
  /** The number of keys that the slice handles. */
  readonly units: number;
  readonly resolve: (mayRun: boolean) => void;
}

/**
 * A fair queue of background work. Slices of one kind run in FIFO order. Across kinds, the one that has handled the
 * fewest keys goes first (start-time fair queueing, Goyal et al. 1996). An idle kind accumulates no credit.
 */
export class SliceQueue {
  readonly #waiting = new Map<BackgroundWork, WaitingSlice[]>(BACKGROUND_WORKS.map((work) => [work, []]));
  readonly #served = new Map<BackgroundWork, number>();
  #virtualTime = 0;
  #size = 0;

  get isEmpty(): boolean {
    return this.#size === 0;
  }

  add(slice: WaitingSlice): void {
    const queue = this.#waiting.get(slice.work) ?? [];
    if (queue.length === 0) this.#served.set(slice.work, Math.max(this.#virtualTime, this.#servedOf(slice.work)));
    queue.push(slice);
    this.#size++;
  }

  /** Removes and returns the next slice. */
  take(): WaitingSlice | undefined {
    let least: BackgroundWork | undefined;
    for (const [work, queue] of this.#waiting) {
      if (queue.length === 0) continue;
      if (least === undefined || this.#servedOf(work) < this.#servedOf(least)) least = work;
    }
    if (least === undefined) return undefined;
    const slice = this.#waiting.get(least)?.shift();
    if (slice === undefined) return undefined;
    this.#size--;
    this.#virtualTime = this.#servedOf(least);
    this.#served.set(least, this.#virtualTime + slice.units);
    return slice;
  }

  /** Removes and returns the first slices of one kind, for as long as `pay` covers them. Their kind keeps its share. */
  takePaid(work: BackgroundWork, pay: (units: number) => boolean): WaitingSlice[] {
    const queue = this.#waiting.get(work) ?? [];
    let count = 0;
    while (count < queue.length && pay(queue[count].units)) count++;
    this.#size -= count;
    return queue.splice(0, count);
  }

  #servedOf(work: BackgroundWork): number {
    return this.#served.get(work) ?? 0;
  }
}
