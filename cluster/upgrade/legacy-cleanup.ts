/** Removes obsolete data that earlier releases left in the data directory. */
import type { Store, StoreRow } from '../ports/store.js';
import { kindRange, STORAGE_KIND, storageKey } from '../storage/disk/layout.js';
import { readRow, writeRows } from '../storage/disk/store-calls.js';

/**
 * This row marks the saved Merkle trees as valid. It must be deleted with them, or a downgraded node would trust them.
 */
const TREES_KEY = storageKey(STORAGE_KIND.meta, 0, 0, 'trees');
const BATCH_SIZE = 64;

/**
 * Deletes the Merkle trees that earlier releases saved on clean shutdown. Writes nothing if there are none. Rejects
 * with `StoreError`.
 */
export async function removeSavedTrees(store: Store): Promise<void> {
  const header = (await readRow(store, TREES_KEY)) === undefined ? [] : [TREES_KEY];
  const { from, to } = kindRange(STORAGE_KIND.tree);
  const scan = store.scan(from, to);
  try {
    let batch: StoreRow[];
    do {
      batch = await scan.next(BATCH_SIZE);
      const keys = [...header, ...batch.map(({ key }) => key)];
      if (keys.length === 0) return;
      await writeRows(
        store,
        keys.map((key) => ({ key, value: undefined })),
        false,
      );
    } while (batch.length === BATCH_SIZE);
  } finally {
    await scan.close();
  }
}
