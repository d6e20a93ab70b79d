/** What single bytes and the places between them are called in regular expressions. Only ASCII has letters and digits. */
import type { Assertion, ByteSet } from './regex-automaton.js';

const BYTES = 256;
const CASE_BIT = 32;

export function setOf(has: (byte: number) => boolean): ByteSet {
  const set = new Uint8Array(BYTES);
  for (let byte = 0; byte < BYTES; byte++) set[byte] = Number(has(byte));
  return set;
}

const like = (pattern: RegExp): ByteSet => setOf((byte) => pattern.test(String.fromCharCode(byte)));

const [LETTERS, DIGITS, SPACES, WORD] = [like(/[a-zA-Z]/), like(/\d/), like(/[ \t-\r]/), like(/\w/)];
export const ANY = setOf(() => true);

export function without(set: ByteSet): ByteSet {
  return setOf((byte) => set[byte] === 0);
}

export function inBothCases(set: ByteSet): ByteSet {
  return setOf((byte) => set[byte] === 1 || (LETTERS[byte] === 1 && set[byte ^ CASE_BIT] === 1));
}

/** `[:name:]`, of POSIX. */
export const CLASSES: ReadonlyMap<string, ByteSet> = new Map([
  ['alnum', like(/[a-zA-Z\d]/)],
  ['alpha', LETTERS],
  ['blank', like(/[ \t]/)],
  ['cntrl', setOf((byte) => byte < 32 || byte === 127)],
  ['digit', DIGITS],
  ['graph', like(/[!-~]/)],
  ['lower', like(/[a-z]/)],
  ['print', like(/[ -~]/)],
  ['punct', like(/[!-/:-@[-`{-~]/)],
  ['space', SPACES],
  ['upper', like(/[A-Z]/)],
  ['xdigit', like(/[\da-fA-F]/)],
]);

/** By the letter behind a backslash. */
export const ESCAPED_SETS: ReadonlyMap<string, ByteSet> = new Map([
  ...Object.entries({ d: DIGITS, s: SPACES, w: WORD }),
  ...Object.entries({ D: without(DIGITS), S: without(SPACES), W: without(WORD) }),
  ...Object.entries({ a: 7, t: 9, n: 10, f: 12, r: 13, e: 27 }).map(([letter, code]): [string, ByteSet] => [
    letter,
    setOf((byte) => byte === code),
  ]),
]);

const isWord = (byte: number | undefined): boolean => byte !== undefined && WORD[byte] === 1;
/** For Redis both ends of a text are boundaries, and so is the place before a NUL. */
const isBoundary: Assertion = (before, behind) => before === undefined || !behind || isWord(before) !== isWord(behind);

export const ASSERTIONS: ReadonlyMap<string, Assertion> = new Map<string, Assertion>([
  ['^', (before) => before === undefined],
  ['$', (_before, behind) => behind === undefined],
  ['\\<', (before, behind) => !isWord(before) && isWord(behind)],
  ['\\>', (before, behind) => isWord(before) && !isWord(behind)],
  ['\\b', isBoundary],
  ['\\B', (before, behind) => !isBoundary(before, behind)],
]);
