/** Reads and writes of a store as promises, for code that is not on the path of a request. */
import type { Store, StoreWrite } from '../../ports/store.js';

/** The value of one key; undefined if it does not exist. Rejects with `StoreError`. */
export function readRow(store: Store, key: Buffer): Promise<Buffer | undefined> {
  return new Promise((resolve, reject) => {
    store.get(key, (error, value) => (error === undefined ? resolve(value) : reject(error)));
  });
}

/** Applies all writes or none. With `sync` they survive a loss of power. Rejects with `StoreError`. */
export function writeRows(store: Pick<Store, 'write'>, writes: readonly StoreWrite[], sync: boolean): Promise<void> {
  return new Promise((resolve, reject) => {
    store.write(writes, sync, (error) => (error === undefined ? resolve() : reject(error)));
  });
}
