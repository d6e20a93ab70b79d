/** Makes a store durable, and notes the time in the row `synced` of kind meta, in ms since 1970 (f64). */
import type { Store, StoreError } from '../../ports/store.js';
import { DurableRow } from './durable-row.js';
import { STORAGE_KIND, storageKey } from './layout.js';
import { writeRows } from './store-calls.js';

const ROW_KEY = storageKey(STORAGE_KIND.meta, 0, 0, 'synced');

/** Resolves when all earlier batches are safe from a loss of power. Rejects with `StoreError`. */
export function syncStore(store: Pick<Store, 'write'>, nowMs: number): Promise<void> {
  // A synced batch also syncs all batches before it. An empty one would not reach the disk.
  return writeRows(store, [{ key: ROW_KEY, value: timeValue(nowMs) }], true);
}

/**
 * Returns a coalescing version of `syncStore` for frequent callers: calls made during a sync share the next one. It
 * resolves to the error on failure.
 */
export function sharedSync(store: Store, nowMs: () => number): () => Promise<StoreError | undefined> {
  const row = new DurableRow(store, { key: ROW_KEY, encode: timeValue }, nowMs, () => undefined);
  return () => row.save();
}

function timeValue(ms: number): Buffer {
  const value = Buffer.alloc(Float64Array.BYTES_PER_ELEMENT);
  value.writeDoubleLE(ms);
  return value;
}
