/** Character classes, escapes and zero-width assertions of regular expressions. Letters and digits are ASCII only. */
import type { Assertion, ByteSet } from './regex-automaton.js';

const BYTES = 256;
const CASE_BIT = 32;

export function setOf(has: (byte: number) => boolean): ByteSet {
  const set = new Uint8Array(BYTES);
  for (let byte = 0; byte < BYTES; byte++) set[byte] = Number(has(byte));
  return set;
}

const setMatching = (pattern: RegExp): ByteSet => setOf((byte) => pattern.test(String.fromCharCode(byte)));

const [LETTERS, DIGITS, SPACES, WORD] = [
  setMatching(/[a-zA-Z]/),
  setMatching(/\d/),
  setMatching(/[ \t-\r]/),
  setMatching(/\w/),
];
export const ANY = setOf(() => true);

export function complement(set: ByteSet): ByteSet {
  return setOf((byte) => set[byte] === 0);
}

export function inBothCases(set: ByteSet): ByteSet {
  return setOf((byte) => set[byte] === 1 || (LETTERS[byte] === 1 && set[byte ^ CASE_BIT] === 1));
}

/** POSIX character classes, written `[:name:]`. */
export const CLASSES: ReadonlyMap<string, ByteSet> = new Map([
  ['alnum', setMatching(/[a-zA-Z\d]/)],
  ['alpha', LETTERS],
  ['blank', setMatching(/[ \t]/)],
  ['cntrl', setOf((byte) => byte < 32 || byte === 127)],
  ['digit', DIGITS],
  ['graph', setMatching(/[!-~]/)],
  ['lower', setMatching(/[a-z]/)],
  ['print', setMatching(/[ -~]/)],
  ['punct', setMatching(/[!-/:-@[-`{-~]/)],
  ['space', SPACES],
  ['upper', setMatching(/[A-Z]/)],
  ['xdigit', setMatching(/[\da-fA-F]/)],
]);

/** Escapes such as `\d`, keyed by the letter after the backslash. */
export const ESCAPED_SETS: ReadonlyMap<string, ByteSet> = new Map([
  ...Object.entries({ d: DIGITS, s: SPACES, w: WORD }),
  ...Object.entries({ D: complement(DIGITS), S: complement(SPACES), W: complement(WORD) }),
  ...Object.entries({ a: 7, t: 9, n: 10, f: 12, r: 13, e: 27 }).map(([letter, code]): [string, ByteSet] => [
    letter,
    setOf((byte) => byte === code),
  ]),
]);

const isWord = (byte: number | undefined): boolean => byte !== undefined && WORD[byte] === 1;
/** As in Redis, both ends of the input and the position before a NUL always count as word boundaries. */
const isBoundary: Assertion = (before, after) => before === undefined || !after || isWord(before) !== isWord(after);

export const ASSERTIONS: ReadonlyMap<string, Assertion> = new Map<string, Assertion>([
  ['^', (before) => before === undefined],
  ['$', (_before, after) => after === undefined],
  ['\\<', (before, after) => !isWord(before) && isWord(after)],
  ['\\>', (before, after) => isWord(before) && !isWord(after)],
  ['\\b', isBoundary],
  ['\\B', (before, after) => !isBoundary(before, after)],
]);
