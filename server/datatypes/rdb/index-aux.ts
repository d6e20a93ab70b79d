/** The AUX field in which an export stores a search index: a JSON array of binary strings. Redis ignores it. */

import { MalformedData } from './rdb-reader.js';

/** The arguments of `FT.CREATE`, from the name on. */
export type IndexArguments = readonly Buffer[];

export const INDEX_AUX = 'cartwheel-index';

export function encodeIndex(args: IndexArguments): Buffer {
  return Buffer.from(JSON.stringify(args.map((word) => word.toString('latin1'))));
}

/** Throws `MalformedData`. */
export function decodeIndex(value: Buffer): IndexArguments {
  const words = parsed(value.toString());
  if (!Array.isArray(words) || words.length === 0 || words.some((word) => typeof word !== 'string'))
    throw new MalformedData('the definition of a search index is invalid');
  return words.map((word) => Buffer.from(word, 'latin1'));
}

function parsed(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
