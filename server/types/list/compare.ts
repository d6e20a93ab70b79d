import { newElement } from '../../datatypes/new-element.js';
import { compareByRank } from '../comparison/compare-pages.js';
import { type Difference, excerpt, mismatch } from '../comparison/difference.js';
import { type EachElement, elementsDifference, type KeyDifference } from '../comparison/elements-difference.js';
import type { KeyPair } from '../comparison/key-reader.js';

export function compareLists(pair: KeyPair): Promise<Difference | undefined> {
  return compareByRank(pair, 'LLEN', ['LRANGE'], (source, cluster, first) => {
    const at = source.findIndex((element, index) => !element.equals(cluster[index]));
    return at < 0 ? undefined : mismatch(`element ${first + at}`, excerpt(source[at]), excerpt(cluster[at]));
  });
}

/** Decoded elements have no names, so they are matched by index. */
export function listDifference(wanted: EachElement, found: EachElement): KeyDifference | undefined {
  const indexed = (each: EachElement) => () => Array.from(each(), ({ value }, at) => newElement(`${at}`, value));
  return elementsDifference(indexed(wanted), indexed(found));
}
