/** HOT PATH. Quick tests on the letters and bytes of a term. They accept all terms that pass a `TermTest`, and few others. */

import { bytesOfText } from '../../../cluster/bytes/short-bytes.js';
import type { TermTest } from '../evaluation/value-tests.js';

export interface TermFilter {
  /** A term may lack `lackingMax` of these letters, and have `othersMax` that are not among them. */
  readonly letters: number;
  readonly lackingMax: number;
  readonly othersMax: number;
  accepts(bytes: Buffer, start: number, end: number, letters: number): boolean;
}

/** Bounds the work for each byte of a term. */
const INFIX_BYTES_MAX = 4;
const NOT_ASCII = 1;

/** A set with a bit for each letter. Other characters share these bits, and all bytes above ASCII share one. */
export function lettersOf(text: string): number {
  let letters = 0;
  for (let at = 0; at < text.length; at++) {
    const code = text.charCodeAt(at);
    letters |= code < 0x80 ? 1 << (code & 31 || 27) : NOT_ASCII;
  }
  return letters;
}

export function hasLetters({ letters, lackingMax, othersMax }: TermFilter, termLetters: number): boolean {
  if (lackingMax === 0 && (letters & ~termLetters) !== 0) return false;
  return bitCount(letters & ~termLetters) <= lackingMax && bitCount(termLetters & ~letters) <= othersMax;
}

function bitCount(bits: number): number {
  const pairs = bits - ((bits >>> 1) & 0x55555555);
  const quads = (pairs & 0x33333333) + ((pairs >>> 2) & 0x33333333);
  return Math.imul((quads + (quads >>> 4)) & 0x0f0f0f0f, 0x01010101) >>> 24;
}

export function termFilterOf({ match, text, editsMax }: TermTest): TermFilter {
  const letters = lettersOf(text);
  if (match !== 'fuzzy') return { letters, lackingMax: 0, othersMax: 32, accepts: patternFilter(match, text) };
  // An edit removes at most one letter, and adds at most one. In ASCII, it changes the length by at most one byte.
  const accepts: TermFilter['accepts'] = (_bytes, start, end, termLetters) =>
    ((letters | termLetters) & NOT_ASCII) !== 0 || Math.abs(end - start - text.length) <= editsMax;
  return { letters, lackingMax: editsMax, othersMax: editsMax, accepts };
}

function patternFilter(match: TermTest['match'], text: string): TermFilter['accepts'] {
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
