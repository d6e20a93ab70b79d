/** Compares collections page by page, and returns the first difference. */

import { type Difference, mismatch } from './difference.js';
import { both, type KeyPair, keyChanged } from './key-reader.js';
import { PAGE_ELEMENTS_MAX, PageSize } from './page-size.js';

type Result = Promise<Difference | undefined>;

/** Compares a type whose elements both sides return in the same order. */
export async function compareByRank(
  pair: KeyPair,
  lengthCommand: string,
  [rangeCommand, ...options]: readonly string[],
  comparePages: (source: readonly Buffer[], cluster: readonly Buffer[], firstRank: number) => Difference | undefined,
): Result {
  const lengths = await both(pair, async (reader) => Number(await reader.request(lengthCommand)));
  if (lengths[0] !== lengths[1]) return mismatch('number of elements', ...lengths);
  const size = new PageSize();
  for (let first = 0; first < lengths[0];) {
    const range = [`${first}`, `${first + size.count - 1}`, ...options];
    const [source, cluster] = await both(
      pair,
      async (reader) => (await reader.request(rangeCommand, ...range)) as Buffer[],
    );
    if (source.length !== cluster.length || source.length === 0) throw keyChanged();
    const difference = comparePages(source, cluster, first);
    if (difference !== undefined) return difference;
    first += size.count;
    size.adapt(source);
  }
  return undefined;
}

/** For unordered types: two collections are equal if they have the same size and one contains the other. */
export async function compareByScan(
  pair: KeyPair,
  lengthCommand: string,
  scanCommand: 'SSCAN' | 'HSCAN',
  lookUp: (page: readonly Buffer[]) => Result,
): Result {
  const lengths = await both(pair, async (reader) => Number(await reader.request(lengthCommand)));
  if (lengths[0] !== lengths[1]) return mismatch('number of elements', ...lengths);
  const wordsPerElement = scanCommand === 'HSCAN' ? 2 : 1;
  const size = new PageSize();
  let [cursor, seen] = ['0', 0];
  do {
    const [next, page] = (await pair[0].request(scanCommand, cursor, 'COUNT', `${size.count}`)) as [Buffer, Buffer[]];
    // Redis ignores COUNT for a packed collection, so a page can exceed the argument limit of one command.
    for (let from = 0; from < page.length; from += PAGE_ELEMENTS_MAX * wordsPerElement) {
      const difference = await lookUp(page.slice(from, from + PAGE_ELEMENTS_MAX * wordsPerElement));
      if (difference !== undefined) return difference;
    }
    cursor = String(next);
    seen += page.length / wordsPerElement;
    size.adapt(page);
  } while (cursor !== '0');
  if (seen < lengths[0]) throw keyChanged();
  return undefined;
}
