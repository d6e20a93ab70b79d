/**
 * An external merge sort of score keys. Its memory holds one sorted run, and later one block of each run and the blocks
 * that the merge needs next.
 */

import { binarySearch } from '../../bytes/binary-search.js';
import { chunksByBytes } from '../../bytes/chunks.js';
import type { BlockStore } from './block-store.js';
import { BLOCK_BYTES, BLOCKS_PER_STEP, SORTED_RUN_BYTES } from './limits.js';
import { memberOf } from './score-keys.js';

interface RunBlock {
  readonly id: number;
  /** The merge needs the block once it has reached this score, with which the run's previous block ends. */
  readonly neededAt: number;
}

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
  const runs: RunBlock[][] = [];
  let [keys, bytes] = [[] as string[], 0];
  try {
    for await (const page of pages) {
      for (const key of page) {
        bytes += key.length;
        if (2 * keys.push(key) < store.blockKeys ** 2 && bytes < SORTED_RUN_BYTES) continue;
        const blocks = blocksOf(keys.sort(), store.blockKeys).map((part) => ({ id: store.nextId(), keys: part }));
        [keys, bytes] = [[], 0];
        runs.push(blocks.map(({ id }, at) => ({ id, neededAt: lastScoreOf(blocks[at - 1]?.keys) })));
        await store.write(blocks);
      }
    }
    const stored = runs.map((run): Run => ({ unread: run.map(({ id }) => id).reverse(), keys: [] }));
    const all = [...stored, { unread: [], keys: keys.sort().reverse() }];
    yield* merge(all, readingAhead(store, runs.flat()), store.blockKeys);
  } finally {
    await store.delete(runs.flat().map(({ id }) => id));
  }
}

export function blocksOf(keys: readonly string[], blockKeys: number): (readonly string[])[] {
  return [...chunksByBytes(keys, ({ length }) => length, BLOCK_BYTES, blockKeys)];
}

function lastScoreOf(keys: readonly string[] | undefined): number {
  return keys === undefined ? Number.NEGATIVE_INFINITY : memberOf(keys[keys.length - 1]).score;
}

/**
 * Returns a function that takes a block, and reads those that will be needed next in the same step (forecasting, Knuth
 * §5.4.6). Rows arrive by name, so among equal scores the earlier run comes first, as the stable sort leaves it.
 */
function readingAhead(store: BlockStore, blocks: RunBlock[]): (id: number) => Promise<readonly string[]> {
  const unread = new Set(blocks.sort((a, b) => a.neededAt - b.neededAt || 0).map(({ id }) => id));
  const ahead = new Map<number, readonly string[]>();
  return async (needed) => {
    const known = ahead.get(needed);
    ahead.delete(needed);
    if (known !== undefined) return known;
    const ids = [needed];
    unread.delete(needed);
    for (const id of unread) {
      if (ids.length + ahead.size >= BLOCKS_PER_STEP) break;
      unread.delete(id);
      ids.push(id);
    }
    const read = await Promise.all(ids.map((id) => store.read(id)));
    for (let at = 1; at < ids.length; at++) ahead.set(ids[at], read[at]);
    return read[0];
  };
}

async function* merge(
  runs: readonly Run[],
  take: (id: number) => Promise<readonly string[]>,
  blockKeys: number,
): AsyncGenerator<string[], void> {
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
    if (id !== undefined) run.keys = (await take(id)).toReversed();
    advance(run);
  };
  for (const run of runs) await refill(run);
  let [block, bytes] = [[] as string[], 0];
  for (let head = heads.pop(); head !== undefined; head = heads.pop()) {
    if (!advance(head.run)) await refill(head.run);
    bytes += head.key.length;
    if (block.push(head.key) < blockKeys && bytes < BLOCK_BYTES && heads.length > 0) continue;
    yield block;
    [block, bytes] = [[], 0];
  }
}
