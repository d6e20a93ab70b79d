/** HOT PATH. Splits strings into words and tags, as RediSearch does. All strings are binary. */

import { stem } from 'porter2';
import type { TagField, TextField } from '../definition/definition.js';
import { foldCase } from '../definition/words.js';
import { TERM_BYTES_MAX } from '../limits.js';

/**
 * The words or tags of one string, which are found while they are iterated. An empty one stands for a stop word or
 * other skipped input, so that the consumer can yield in time.
 */
export type Terms = Iterable<string>;

/** An empty term stands for at most this much input. */
const SKIPPED_BYTES_MAX = 16;
/** A shorter string with one tag is handled at once. */
const SHORT_TAG_BYTES = 128;

/** Unlike a generator, it can be iterated more than once. */
export class LazyTerms implements Terms {
  constructor(private readonly start: () => Iterator<string>) {}

  [Symbol.iterator](): Iterator<string> {
    return this.start();
  }
}

const PLAIN = 0;
const SEPARATOR = 1;
/** Line breaks and other control characters are dropped, but do not end a word. */
const DROPPED = 2;
const ESCAPE = 3;
const FOLDED = 4;
const CHARACTERS = Uint8Array.from({ length: 256 }, (_, code) => {
  const character = String.fromCharCode(code);
  if (' \t,./(){}[]:;~!@#$%^&*-=+|\'`"<>?'.includes(character)) return SEPARATOR;
  if (code < 0x20 || code === 0x7f) return DROPPED;
  if (character === '\\') return ESCAPE;
  return code > 0x7f || /[A-Z]/.test(character) ? FOLDED : PLAIN;
});

const STEMMED_BYTES_MIN = 4;
const STEMMED_BYTES_MAX = 128;
const STEM_WEIGHT = 0.2;
/** Keeps the sums of lengths exact. */
const WEIGHT_MAX = 65_535;

export function wordsOf(text: string, stopWords: ReadonlySet<string>): Terms {
  return new LazyTerms(() => words(text, stopWords));
}

function* words(text: string, stopWords: ReadonlySet<string>): Generator<string> {
  let isRestOfWord = false;
  for (let at = 0; at < text.length;) {
    const start = at;
    const end = Math.min(text.length, start + TERM_BYTES_MAX);
    let isPlain = true;
    let isWhole = true;
    for (; at < end; at++) {
      const kind = CHARACTERS[text.charCodeAt(at)];
      if (kind === PLAIN) continue;
      if (kind === SEPARATOR) break;
      isPlain = false;
      if (kind !== FOLDED) isWhole = false;
      if (kind === ESCAPE) at++;
    }
    const written = isRestOfWord ? '' : text.slice(start, at);
    const word = isPlain ? written : foldCase(isWhole ? written : unescaped(written));
    yield stopWords.has(word) ? '' : word;
    for (let read = start + word.length + SKIPPED_BYTES_MAX; read < at; read += SKIPPED_BYTES_MAX) yield '';
    isRestOfWord = at >= end;
    if (!isRestOfWord) at++;
  }
}

function unescaped(written: string): string {
  let word = '';
  for (let at = 0; at < written.length; at++) {
    if (written[at] === '\\' && ++at === written.length) break;
    const code = written.charCodeAt(at);
    if (code >= 0x20 && code !== 0x7f) word += written[at];
  }
  return word;
}

export function tagsOf(text: string, field: TagField): Terms {
  const isOne = text.length <= SHORT_TAG_BYTES && (field.separator === '' || !text.includes(field.separator));
  return isOne ? [tagOf(text, field)] : new LazyTerms(() => tags(text, field));
}

function* tags(text: string, field: TagField): Generator<string> {
  for (let start = 0; start < text.length;) {
    const found = field.separator === '' ? -1 : text.indexOf(field.separator, start);
    const end = found === -1 ? text.length : found;
    const written = text.slice(start, Math.min(end, start + TERM_BYTES_MAX));
    const tag = tagOf(written, field);
    yield tag;
    for (let read = tag.length + SKIPPED_BYTES_MAX; read < written.length; read += SKIPPED_BYTES_MAX) yield '';
    start = end + 1;
  }
}

/** Redis trims tags only if the field has a separator. */
function tagOf(text: string, { separator, isCaseSensitive }: TagField): string {
  const tag = separator === '' ? text : trimmed(text);
  if (isCaseSensitive) return tag;
  for (let at = 0; at < tag.length; at++) if (CHARACTERS[tag.charCodeAt(at)] === FOLDED) return foldCase(tag);
  return tag;
}

/** `String.trim` would also remove the byte A0, which is part of UTF-8 characters. */
function trimmed(text: string): string {
  let start = 0;
  let end = text.length;
  while (start < end && isSpace(text.charCodeAt(start))) start++;
  while (start < end && isSpace(text.charCodeAt(end - 1))) end--;
  return text.slice(start, end);
}

function isSpace(code: number): boolean {
  return code === 0x20 || (code >= 0x09 && code <= 0x0d);
}

/** The English stem, by which a query looks for a word. */
export function stemOf(word: string): string {
  return word.length > STEMMED_BYTES_MAX ? word : stem(word);
}

/** The stem under which a document's word is indexed too. Undefined for a short word, and for one that is its stem. */
export function indexedStemOf(word: string): string | undefined {
  const found = word.length < STEMMED_BYTES_MIN ? word : stemOf(word);
  return found === word ? undefined : found;
}

/** What each word of the field adds to its frequency, and to the document's length. RediSearch drops fractions. */
export function wordWeightOf({ weight }: TextField): number {
  return Math.max(1, Math.min(WEIGHT_MAX, Math.trunc(Math.fround(weight))));
}

export function stemWeightOf({ weight }: TextField): number {
  return Math.max(1, Math.min(WEIGHT_MAX, Math.trunc(Math.fround(Math.fround(weight) * STEM_WEIGHT))));
}
