/** For stores that keep some rows elsewhere than in the inner store. A batch then has several parts. */
import type { Store, StoreError, StoreWrite } from '../../ports/store.js';
import { STORAGE_KIND, storageKey } from './layout.js';

const SYNCED_KEY = storageKey(STORAGE_KIND.meta, 0, 0, 'journal synced');
const SYNCED = Buffer.from([1]);

type Done = (error: StoreError | undefined) => void;

/** Waits for all parts of a batch. Calls `done` once, with the first failure if there is one. */
export class BatchEnd {
  readonly #done: Done;
  #missing = 0;
  #error: StoreError | undefined;
  readonly #ended = (error: StoreError | undefined): void => {
    this.#error ??= error;
    this.#missing--;
    if (this.#missing === 0) this.#done(this.#error);
  };

  constructor(done: Done) {
    this.#done = done;
  }

  /** Adds a part that ends later than this call. */
  part(): Done {
    this.#missing++;
    return this.#ended;
  }
}

/** The inner store as a part of batches. It takes part in each synced batch, even if it gets no row from it. */
export class InnerPart {
  readonly #inner: Store;
  /**
   * The number of batches that it got, and up to which of them it has synced. The first one stands for what an earlier,
   * killed process may have left.
   */
  #writes = 1;
  #synced = 0;

  constructor(inner: Store) {
    this.#inner = inner;
  }

  write(writes: readonly StoreWrite[], sync: boolean, done: Done): void {
    const number = ++this.#writes;
    this.#inner.write(writes, sync, (error) => {
      if (sync && error === undefined) this.#synced = number;
      done(error);
    });
  }

  /** Syncs everything that it got, if something is not synced yet. */
  sync(outcome: BatchEnd): void {
    // An empty batch would not reach the disk.
    if (this.#synced < this.#writes) this.write([{ key: SYNCED_KEY, value: SYNCED }], true, outcome.part());
  }
}
