import { compareByRank } from '../comparison/compare-pages.js';
import { type Difference, excerpt, mismatch } from '../comparison/difference.js';
import type { KeyPair } from '../comparison/key-reader.js';

export function compareSortedSets(pair: KeyPair): Promise<Difference | undefined> {
  return compareByRank(pair, 'ZCARD', ['ZRANGE', 'WITHSCORES'], (source, cluster, first) => {
    for (let at = 0; at < source.length; at += 2) {
      if (source[at].equals(cluster[at]) && scoreOf(source[at + 1]) === scoreOf(cluster[at + 1])) continue;
      const text = (page: readonly Buffer[]): string => `${excerpt(page[at])} with score ${scoreOf(page[at + 1])}`;
      return mismatch(`member at rank ${first + at / 2}`, text(source), text(cluster));
    }
    return undefined;
  });
}

/** Redis 7.0 prints 0.1 as 0.10000000000000001, so scores are compared as numbers. */
function scoreOf(text: Buffer): number {
  return Number(text.toString('latin1').replace('inf', 'Infinity'));
}
