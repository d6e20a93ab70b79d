/** Loads the blocks that commands need of a sorted set that is loaded by name. */

import { chunksOf } from '../bytes/chunks.js';
import type { Failure } from '../failure.js';
import type { Elements } from '../storage/replica/elements.js';
import { READ_AHEAD_BYTES, READ_AHEAD_FACTOR, READS_PER_STEP } from './limits.js';
import type { ManyRows } from './many-rows.js';
import { TOO_MANY } from './row-reader.js';
import { LoadedBlocks } from './scores/loaded-blocks.js';
import { type BlockQuery, FIRST_KEY, memberOf } from './scores/score-keys.js';

const SIZE: BlockQuery = { by: 'size' };

export class BlockLoader {
  constructor(
    private readonly elements: Elements,
    private readonly limits: { readonly loadedBytesMax: number },
  ) {}

  /** All blocks and named rows of a batch must show the same state. A remote leader checks that itself. */
  isExact({ address, changed, source }: ManyRows): boolean {
    return !source.isLocal || (changed.size === 0 && this.elements.isFollowed(address, changed));
  }

  /** HOT PATH. Starts reading through the index, if that needs no I/O. */
  beginNow(rows: ManyRows): boolean {
    const page = this.isExact(rows) ? rows.source.peekBlocks(rows.headerValue, SIZE) : undefined;
    if (page !== undefined) this.#begin(rows, page.size);
    return page !== undefined;
  }

  /**
   * If a command lacks the row of a member that it has found at an end of the set, caches the blocks and rows of the
   * next members too. The consumers of a queue would otherwise wait for the store at every pop.
   */
  async readAhead({ address, headerValue, loader, source }: ManyRows, names: readonly string[]): Promise<void> {
    const { blocks } = loader;
    if (blocks === undefined || !source.isLocal) return;
    const found = blocks.findAtEnd(new Set(names.filter((name) => source.peek(address.element(name)) === undefined)));
    if (found === undefined) return;
    const { bytes, keyCount } = blocks;
    const count = Math.min(READ_AHEAD_FACTOR * source.elementsPerEnd, Math.ceil((READ_AHEAD_BYTES * keyCount) / bytes));
    const first = found.isReverse ? Math.max(0, found.rank - count) : found.rank;
    const page = await source.blocks(headerValue, { by: 'rank', first, last: first + count, from: FIRST_KEY });
    if (page === undefined || 'code' in page) return;
    const keys = page.blocks.flatMap(({ rank, keys }) => keys.slice(Math.max(0, first - rank), first + count - rank));
    await source.load(keys.map((key) => address.element(memberOf(key).name)));
  }

  /** Resolves to false if there is no index. */
  async load(rows: ManyRows, queries: readonly BlockQuery[]): Promise<boolean | Failure> {
    const { loader } = rows;
    const isMissing = (query: BlockQuery): boolean =>
      query.by !== 'key' || loader.blocks?.blockOf(query.key) === undefined;
    for (const step of chunksOf(
      queries.length === 0 && loader.blocks === undefined ? [SIZE] : queries,
      READS_PER_STEP,
    )) {
      const results = await Promise.all(step.filter(isMissing).map((query) => this.#loadPages(rows, query)));
      for (const result of results) if (result !== true) return result;
    }
    return true;
  }

  async #loadPages(rows: ManyRows, first: BlockQuery): Promise<boolean | Failure> {
    const { headerValue, loader, source } = rows;
    for (let query = first; ;) {
      const page = await source.blocks(headerValue, query);
      if (page === undefined || 'code' in page) return page ?? false;
      const blocks = loader.blocks ?? this.#begin(rows, page.size);
      for (const block of page.blocks) blocks.add(block);
      const last = page.blocks.at(-1);
      if (!page.hasMore || last === undefined || query.by !== 'rank') return true;
      if (blocks.bytes > this.limits.loadedBytesMax) return TOO_MANY;
      query = { ...query, from: last.to };
    }
  }

  #begin(rows: ManyRows, size: number): LoadedBlocks {
    const { headerValue, loader, source } = rows;
    return loader.beginBlocks(
      new LoadedBlocks(size, {
        blocks: (query) => (this.isExact(rows) ? source.peekBlocks(headerValue, query)?.blocks : undefined),
        loadNamed: (names) => this.isExact(rows) && loader.loadNamed(names).length === 0,
      }),
    );
  }
}
