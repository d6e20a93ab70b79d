import {
  type DiskSpace,
  type Store,
  StoreError,
  type StoreScan,
  type StoreWrite,
} from '../../../cluster/ports/store.js';
import type { Timers } from '../../../cluster/ports/timers.js';
import type { Outage } from './outage.js';

const INJECTED_ERROR = 'IO error: failing by DEBUG STORE-FAIL';

/** A store wrapper that fails reads or writes during an injected outage. */
export class FailingStore implements Store {
  readonly diskSpace: DiskSpace;
  readonly #inner: Store;
  readonly #timers: Pick<Timers, 'endOfTick'>;
  readonly #reads: Outage;
  readonly #writes: Outage;

  constructor(inner: Store, timers: Pick<Timers, 'endOfTick'>, reads: Outage, writes: Outage) {
    this.#inner = inner;
    this.diskSpace = inner.diskSpace;
    this.#timers = timers;
    this.#reads = reads;
    this.#writes = writes;
  }

  get(key: Buffer, done: (error: StoreError | undefined, value: Buffer | undefined) => void): void {
    if (this.#reads.isOn) this.#timers.endOfTick(() => done(new StoreError(INJECTED_ERROR), undefined));
    else this.#inner.get(key, done);
  }

  write(writes: readonly StoreWrite[], sync: boolean, done: (error: StoreError | undefined) => void): void {
    if (this.#writes.isOn) this.#timers.endOfTick(() => done(new StoreError(INJECTED_ERROR)));
    else this.#inner.write(writes, sync, done);
  }

  scan(from: Buffer, to: Buffer, isReverse?: boolean): StoreScan {
    const scan = this.#inner.scan(from, to, isReverse);
    return {
      next: (count, bytesMax) =>
        this.#reads.isOn ? Promise.reject(new StoreError(INJECTED_ERROR)) : scan.next(count, bytesMax),
      close: () => scan.close(),
    };
  }

  close(): Promise<void> {
    return this.#inner.close();
  }
}
