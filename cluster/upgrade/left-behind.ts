/** Removes what released versions have left in a data folder, and this one does not use. */
import type { Store, StoreRow } from '../ports/store.js';
import { kindRange, STORAGE_KIND, storageKey } from '../storage/disk/layout.js';
import { readRow, writeRows } from '../storage/disk/store-calls.js';

/** Says that the rows of kind tree are good. Whoever goes back to a version that reads them must not find it. */
const TREES_KEY = storageKey(STORAGE_KIND.meta, 0, 0, 'trees');
const ROWS = 64;

/** Merkle trees were kept over a clean stop. Writes nothing if there are none. Rejects with `StoreError`. */
export async function removeSavedTrees(store: Store): Promise<void> {
  const header = (await readRow(store, TREES_KEY)) === undefined ? [] : [TREES_KEY];
  const { from, to } = kindRange(STORAGE_KIND.tree);
  const scan = store.scan(from, to);
  try {
    let some: StoreRow[];
    do {
      some = await scan.next(ROWS);
      const keys = [...header, ...some.map(({ key }) => key)];
      if (keys.length === 0) return;
      await writeRows(
        store,
        keys.map((key) => ({ key, value: undefined })),
        false,
      );
    } while (some.length === ROWS);
  } finally {
    await scan.close();
  }
}
