/** HOT PATH. A store wrapper that times some reads and writes: one of each kind after each call of `arm`. */
import type { Clock } from '../../ports/clock.js';
import type { DiskSpace, Store, StoreError, StoreScan, StoreWrite } from '../../ports/store.js';
import { type Delays, lowerMedian } from './delays.js';
import { SAMPLES_MAX } from './limits.js';

class Stopwatch {
  isArmed = false;
  #startedUs: number | undefined;
  readonly #samples: number[] = [];

  constructor(private readonly clock: Clock) {}

  arm(): void {
    this.isArmed = this.#startedUs === undefined && this.#samples.length < SAMPLES_MAX;
  }

  time<Args extends unknown[]>(done: (...args: Args) => void): (...args: Args) => void {
    const startedUs = this.clock.monotonicUs();
    this.#startedUs = startedUs;
    this.isArmed = false;
    return (...args) => {
      this.#startedUs = undefined;
      this.#samples.push(this.clock.monotonicUs() - startedUs);
      done(...args);
    };
  }

  /** Returns the median since the last call, or the age of an operation that hangs. */
  take(nowUs: number): number | undefined {
    return (
      lowerMedian(this.#samples.splice(0)) ?? (this.#startedUs === undefined ? undefined : nowUs - this.#startedUs)
    );
  }
}

export class SampledStore implements Store {
  readonly diskSpace: DiskSpace;
  readonly #read: Stopwatch;
  readonly #write: Stopwatch;
  readonly #sync: Stopwatch;

  constructor(
    private readonly inner: Store,
    clock: Clock,
  ) {
    this.diskSpace = inner.diskSpace;
    this.#read = new Stopwatch(clock);
    this.#write = new Stopwatch(clock);
    this.#sync = new Stopwatch(clock);
  }

  arm(): void {
    for (const watch of [this.#read, this.#write, this.#sync]) watch.arm();
  }

  takeDelays(nowUs: number): Pick<Delays, 'read' | 'write' | 'sync'> {
    return { read: this.#read.take(nowUs), write: this.#write.take(nowUs), sync: this.#sync.take(nowUs) };
  }

  get(key: Buffer, done: (error: StoreError | undefined, value: Buffer | undefined) => void): void {
    this.inner.get(key, this.#read.isArmed ? this.#read.time(done) : done);
  }

  write(writes: readonly StoreWrite[], sync: boolean, done: (error: StoreError | undefined) => void): void {
    const watch = sync ? this.#sync : this.#write;
    this.inner.write(writes, sync, watch.isArmed ? watch.time(done) : done);
  }

  scan(...range: Parameters<Store['scan']>): StoreScan {
    return this.inner.scan(...range);
  }

  close(): Promise<void> {
    return this.inner.close();
  }
}
