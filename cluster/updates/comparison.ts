/** What `IFEQ` and its like want of a string before it is written or deleted. */

import { type FieldReader, type FieldWriter, MalformedFields } from '../bytes/byte-fields.js';
import { xxh3 } from '../versioning/xxh3.js';

// Append-only.
export const COMPARISONS = ['IFEQ', 'IFNE', 'IFDEQ', 'IFDNE'] as const;
const DIGEST_DIGITS = 16;

export interface Comparison {
  readonly word: (typeof COMPARISONS)[number];
  /** A value; for `IFDEQ` and `IFDNE` a digest. */
  readonly to: Buffer;
}

/** Undefined: the key is missing, and so differs from everything. A string is the text of an error. */
export function isMet({ word, to }: Comparison, value: Buffer | undefined): boolean | string {
  const wantsEqual = word === 'IFEQ' || word === 'IFDEQ';
  if (value === undefined) return !wantsEqual;
  if (word === 'IFEQ' || word === 'IFNE') return value.equals(to) === wantsEqual;
  if (to.length !== DIGEST_DIGITS) return `must be exactly ${DIGEST_DIGITS} hexadecimal characters`;
  return (xxh3(value) === to.toString('latin1').toLowerCase()) === wantsEqual;
}

export function writeComparison(writer: FieldWriter, { word, to }: Comparison): FieldWriter {
  return writer.u8(COMPARISONS.indexOf(word)).bytes(to);
}

/** Throws `MalformedFields`. */
export function readComparison(reader: FieldReader): Comparison {
  const word = COMPARISONS[reader.u8()];
  if (word === undefined) throw new MalformedFields('a comparison is not known');
  return { word, to: reader.bytes() };
}
