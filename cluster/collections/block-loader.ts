/** Loads the blocks that commands need of a sorted set that is loaded by name. */

import type { Failure } from '../failure.js';
import type { ManyRows } from './many-rows.js';
import { TOO_MANY } from './row-reader.js';
import { LoadedBlocks } from './scores/loaded-blocks.js';
import type { BlockQuery } from './scores/score-keys.js';

const SIZE: BlockQuery = { by: 'size' };

/** Resolves to false if there is no index. */
export async function loadBlocks(
  rows: ManyRows,
  queries: readonly BlockQuery[],
  bytesMax: number,
): Promise<boolean | Failure> {
  const { loader } = rows;
  for (const query of queries.length === 0 && loader.blocks === undefined ? [SIZE] : queries) {
    if (query.by === 'key' && loader.blocks?.blockOf(query.key) !== undefined) continue;
    const result = await loadPages(rows, query, bytesMax);
    if (result !== true) return result;
  }
  return true;
}

async function loadPages(rows: ManyRows, first: BlockQuery, bytesMax: number): Promise<boolean | Failure> {
  const { headerValue, loader, source } = rows;
  for (let query = first; ; ) {
    const page = await source.blocks(headerValue, query);
    if (page === undefined || 'code' in page) return page ?? false;
    const blocks = loader.blocks ?? loader.beginBlocks(new LoadedBlocks(page.size));
    for (const block of page.blocks) blocks.add(block);
    const last = page.blocks.at(-1);
    if (!page.hasMore || last === undefined || query.by !== 'rank') return true;
    if (blocks.bytes > bytesMax) return TOO_MANY;
    query = { ...query, from: last.to };
  }
}
