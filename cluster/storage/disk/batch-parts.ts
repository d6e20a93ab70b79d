/** Helpers for stores that split a write batch between an inner store and their own files. */
import type { Store, StoreError, StoreWrite } from '../../ports/store.js';
import { STORAGE_KIND, storageKey } from './layout.js';

const SYNCED_KEY = storageKey(STORAGE_KIND.meta, 0, 0, 'journal synced');
const SYNCED = Buffer.from([1]);

type Done = (error: StoreError | undefined) => void;

/** Waits for all parts of a batch. Calls `done` once, with the first failure if there is one. */
export class BatchCompletion {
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

  /** Adds a part and returns its completion callback, which must be called asynchronously. */
  part(): Done {
    this.#missing++;
    return this.#ended;
  }
}

/** The inner store's part of each batch. A synced batch also syncs the inner store, even if it has no rows for it. */
export class InnerPart {
  readonly #inner: Store;
  /**
   * Sequence numbers of the last batch written and the last synced. Batch 1 represents unsynced writes that a killed
   * process may have left.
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

  /** Syncs the inner store if it has unsynced writes. */
  sync(outcome: BatchCompletion): void {
    // Write a dummy row, because an empty batch would not trigger a sync.
    if (this.#synced < this.#writes) this.write([{ key: SYNCED_KEY, value: SYNCED }], true, outcome.part());
  }
}
