import type { Clock } from '../../../cluster/ports/clock.js';
import type { DiskSpace, Store, StoreError, StoreScan, StoreWrite } from '../../../cluster/ports/store.js';
import type { LatencySpikes } from './latency-spikes.js';

const WRITE = 'store-write';
const SYNCED_WRITE = 'store-fsync';

/** Passes everything to the inner store, and times its writes while the latency monitor is on. */
export class TimedStore implements Store {
  readonly diskSpace: DiskSpace;

  constructor(
    private readonly inner: Store,
    private readonly spikes: LatencySpikes,
    private readonly clock: Clock,
  ) {
    this.diskSpace = inner.diskSpace;
  }

  get(key: Buffer, done: (error: StoreError | undefined, value: Buffer | undefined) => void): void {
    this.inner.get(key, done);
  }

  write(writes: readonly StoreWrite[], sync: boolean, done: (error: StoreError | undefined) => void): void {
    if (!this.spikes.isEnabled) {
      this.inner.write(writes, sync, done);
      return;
    }
    const startedUs = this.clock.monotonicUs();
    this.inner.write(writes, sync, (error) => {
      this.spikes.record(sync ? SYNCED_WRITE : WRITE, this.clock.monotonicUs() - startedUs);
      done(error);
    });
  }

  scan(from: Buffer, to: Buffer, isReverse?: boolean): StoreScan {
    return this.inner.scan(from, to, isReverse);
  }

  close(): Promise<void> {
    return this.inner.close();
  }
}
