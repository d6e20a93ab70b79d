/** An external merge sort of score keys. Its memory holds one sorted run, and later one block of each run. */

import { binarySearch } from '../../bytes/binary-search.js';
import { chunksByBytes } from '../../bytes/chunks.js';
import type { BlockStore } from './block-store.js';
import { BLOCK_BYTES, SORTED_RUN_BYTES } from './limits.js';

/** Both lists are in descending order. */
interface Run {
  readonly unread: number[];
  keys: string[];
}

/** Yields the keys in order, a block at a time. Rejects with `StoreError`. */
export async function* sortedBlocks(
  store: BlockStore,
  pages: AsyncIterable<readonly string[]>,
): AsyncGenerator<readonly string[], void> {
  const runs: number[][] = [];
  let [keys, bytes] = [[] as string[], 0];
  try {
    for await (const page of pages) {
      for (const key of page) {
        bytes += key.length;
        if (2 * keys.push(key) < store.blockKeys ** 2 && bytes < SORTED_RUN_BYTES) continue;
        const blocks = blocksOf(keys.sort(), store.blockKeys).map((part) => ({ id: store.nextId(), keys: part }));
        [keys, bytes] = [[], 0];
        runs.push(blocks.map(({ id }) => id));
        await store.write(blocks);
      }
    }
    const stored = runs.map((ids): Run => ({ unread: ids.toReversed(), keys: [] }));
    yield* merge(store, [...stored, { unread: [], keys: keys.sort().reverse() }]);
  } finally {
    await store.delete(runs.flat());
  }
}

export function blocksOf(keys: readonly string[], blockKeys: number): (readonly string[])[] {
  return [...chunksByBytes(keys, ({ length }) => length, BLOCK_BYTES, blockKeys)];
}

async function* merge(store: BlockStore, runs: readonly Run[]): AsyncGenerator<string[], void> {
  /** The next key of each run, in descending order. */
  const heads: { readonly key: string; readonly run: Run }[] = [];
  const advance = (run: Run): boolean => {
    const key = run.keys.pop();
    if (key === undefined) return false;
    const place = binarySearch(heads.length, (at) => heads[at].key > key);
    heads.splice(place, 0, { key, run });
    return true;
  };
  const refill = async (run: Run): Promise<void> => {
    const id = run.unread.pop();
    if (id !== undefined) run.keys = (await store.read(id)).toReversed();
    advance(run);
  };
  for (const run of runs) await refill(run);
  let [block, bytes] = [[] as string[], 0];
  for (let head = heads.pop(); head !== undefined; head = heads.pop()) {
    if (!advance(head.run)) await refill(head.run);
    bytes += head.key.length;
    if (block.push(head.key) < store.blockKeys && bytes < BLOCK_BYTES && heads.length > 0) continue;
    yield block;
    [block, bytes] = [[], 0];
  }
}
