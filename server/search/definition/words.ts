/** What documents, queries and definitions must agree on about words. They are binary strings. */

import { isUtf8 } from 'node:buffer';

/** RediSearch's default. */
export const DEFAULT_STOP_WORDS: ReadonlySet<string> = new Set([
  ...['a', 'an', 'and', 'are', 'as', 'at', 'be', 'but', 'by', 'for', 'if', 'in', 'into', 'is', 'it', 'no', 'not'],
  ...['of', 'on', 'or', 'such', 'that', 'the', 'their', 'then', 'there', 'these', 'they', 'this', 'to', 'was'],
  ...['will', 'with'],
]);

/** Converts UTF-8 to lower case. In other bytes, only ASCII letters change. */
export function foldCase(text: string): string {
  if (!/[\x80-\xff]/.test(text)) return text.toLowerCase();
  const bytes = Buffer.from(text, 'latin1');
  if (!isUtf8(bytes)) return text.replace(/[A-Z]+/g, (letters) => letters.toLowerCase());
  // JavaScript has another sigma for the end of a word, so a prefix would not match the words that continue it.
  return Buffer.from(bytes.toString().replaceAll('Σ', 'σ').toLowerCase()).toString('latin1');
}
