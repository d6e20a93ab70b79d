import type { Store, StoreRow } from '../ports/store.js';

/**
 * Yields the rows of a range in pages of `size`. The last page is shorter, and may be empty. Rejects with `StoreError`.
 */
export async function* pagesOf(
  store: Store,
  { from, to }: { readonly from: Buffer; readonly to: Buffer },
  size: number,
): AsyncGenerator<StoreRow[], void> {
  const scan = store.scan(from, to);
  try {
    for (;;) {
      const rows = await scan.next(size);
      yield rows;
      if (rows.length < size) return;
    }
  } finally {
    await scan.close();
  }
}
