/**
 * A *score key* is a member of a sorted set as a binary string that sorts by score, and then by name. Pure.
 *
 * ```
 *   score f64, big-endian, with the sign bit flipped, or all bits if it is negative | name
 * ```
 */

import { binarySearch } from '../../bytes/binary-search.js';
import type { Element } from '../../versioning/collection.js';

export const SCORE_BYTES = 8;
const scratch = Buffer.alloc(SCORE_BYTES);

export interface Member {
  /** Binary string. */
  readonly name: string;
  readonly score: number;
}

/** Every key lies in [FIRST_KEY, END_KEY). */
export const FIRST_KEY = keyOf({ score: Number.NEGATIVE_INFINITY, name: '' });
export const END_KEY = keyOf({ score: Number.POSITIVE_INFINITY, name: '\u0100' });

/** All keys in [from, to), in order. `rank` keys lie before them. */
export interface Block {
  readonly from: string;
  readonly to: string;
  readonly rank: number;
  readonly keys: readonly string[];
}

/** Selects the block of a key, or the blocks that contain or adjoin the ranks from `first` to `last`. */
export type BlockQuery =
  | { readonly by: 'size' }
  | { readonly by: 'key'; readonly key: string }
  /** Blocks before the key `from` are left out. */
  | { readonly by: 'rank'; readonly first: number; readonly last: number; readonly from: string };

export interface BlockPage {
  /** The size of the whole set. */
  readonly size: number;
  readonly blocks: readonly Block[];
  readonly hasMore: boolean;
}

export function keyOf({ score, name }: Member): string {
  scratch.writeDoubleBE(score + 0);
  flip(score < 0);
  return scratch.toString('latin1') + name;
}

export function keyOfElement({ name, value }: Element): string {
  return keyOf({ name, score: value.readDoubleLE() });
}

export function memberOf(key: string): Member {
  for (let at = 0; at < SCORE_BYTES; at++) scratch[at] = key.charCodeAt(at);
  flip(scratch[0] < 0x80);
  return { name: key.slice(SCORE_BYTES), score: scratch.readDoubleBE() };
}

export function countBelow(sorted: readonly string[], key: string): number {
  return binarySearch(sorted.length, (at) => sorted[at] < key);
}

/** The shortest key in (before, key]. It is a copy, because a slice would keep a long name in memory. */
export function keyBetween(before: string, key: string): string {
  let shared = 0;
  while (shared < before.length && before[shared] === key[shared]) shared++;
  return Buffer.from(key.slice(0, Math.max(SCORE_BYTES, shared + 1)), 'latin1').toString('latin1');
}

function flip(isNegative: boolean): void {
  if (isNegative) for (let at = 0; at < SCORE_BYTES; at++) scratch[at] ^= 0xff;
  else scratch[0] ^= 0x80;
}
