/** HOT PATH. The `IFEQ` family of conditions, which a string must meet before it is overwritten or deleted. */

import { type FieldReader, type FieldWriter, MalformedFields } from '../bytes/byte-fields.js';
import { xxh3 } from '../versioning/xxh3.js';

// Indexes are sent on the wire, so only append.
export const COMPARISONS = ['IFEQ', 'IFNE', 'IFDEQ', 'IFDNE'] as const;
const DIGEST_DIGITS = 16;

export interface Comparison {
  readonly word: (typeof COMPARISONS)[number];
  /** The value to compare with, or its digest for `IFDEQ` and `IFDNE`. */
  readonly to: Buffer;
}

/** Evaluates the comparison, or returns an error message. A missing key (`value` undefined) equals nothing. */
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
  if (word === undefined) throw new MalformedFields('unknown comparison');
  return { word, to: reader.bytes() };
}
