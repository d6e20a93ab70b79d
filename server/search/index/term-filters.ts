/** HOT PATH. Quick tests on the bytes of a term. They accept all terms that pass a `TermTest`, and few others. */

import { bytesOfText } from '../../../cluster/bytes/short-bytes.js';
import type { TermTest } from '../evaluation/value-tests.js';

export type TermFilter = (bytes: Buffer, start: number, end: number) => boolean;

/** Bounds the work for each byte of a term. */
const INFIX_BYTES_MAX = 4;

export function termFilterOf({ match, text, editsMax }: TermTest): TermFilter {
  if (match === 'fuzzy') return fuzzyFilter(bytesOfText(text), editsMax);
  const { length } = text;
  const wanted = bytesOfText(match === 'infix' ? text.slice(0, INFIX_BYTES_MAX) : text);
  if (match === 'suffix') return (bytes, start, end) => end - start >= length && isAt(wanted, bytes, end - length);
  if (match !== 'infix') return (bytes, start, end) => end - start >= length && isAt(wanted, bytes, start);
  return (bytes, start, end) => {
    for (let at = start; at <= end - length; at++) if (isAt(wanted, bytes, at)) return true;
    return false;
  };
}

function isAt(wanted: Buffer, bytes: Buffer, start: number): boolean {
  for (let at = 0; at < wanted.length; at++) if (bytes[start + at] !== wanted[at]) return false;
  return true;
}

/** An edit removes at most one letter from a word's set of letters, and adds at most one. */
function fuzzyFilter(word: Buffer, editsMax: number): TermFilter {
  const own = lettersOf(word, 0, word.length);
  return (bytes, start, end) => {
    const other = lettersOf(bytes, start, end);
    return hasAtMost(own & ~other, editsMax) && hasAtMost(other & ~own, editsMax);
  };
}

/** A bit for each ASCII character. Some share a bit. */
function lettersOf(bytes: Buffer, start: number, end: number): number {
  let letters = 0;
  for (let at = start; at < end; at++) if (bytes[at] < 0x80) letters |= 1 << bytes[at];
  return letters;
}

function hasAtMost(bits: number, count: number): boolean {
  let rest = bits;
  for (let cleared = 0; cleared < count; cleared++) rest &= rest - 1;
  return rest === 0;
}
