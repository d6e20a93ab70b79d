/**
 * What the first primary asks the others about objects that it wants to reap. Little-endian.
 *
 * ```
 *   question:  kind u8 | round u8 | partition u16 | count u16 | count × (db u8 | fingerprint u32 | key)
 *   answer:    count × u8: 1, yes; 0, no                       (empty: the question was malformed)
 *   round:     1: do you hold exactly this version, and is it old enough?   2: drop it
 *              3: do you hold exactly this version, however young?           4: drop it
 *              5: do you hold nothing of this key?
 *   key:       length u32, then that many bytes
 * ```
 */

import { FieldReader, FieldWriter } from '../../bytes/byte-fields.js';
import { inPartsOfBytes } from '../../bytes/in-parts.js';
import { Address } from '../../ring/address.js';
import type { Partition } from '../../ring/slots.js';
import { REAP_KEY_BYTES_MAX, REAP_KEYS_MAX } from './limits.js';

/** One version of one key. */
export interface Candidate {
  readonly address: Address;
  /** Of its version; see `versionFingerprint`. */
  readonly fingerprint: number;
}

// Append-only.
export const ROUND_HELD = 1;
export const ROUND_DROP = 2;
export const ROUND_HELD_YOUNG = 3;
export const ROUND_DROP_YOUNG = 4;
export const ROUND_ABSENT = 5;
export const ROUNDS: readonly number[] = [ROUND_HELD, ROUND_DROP, ROUND_HELD_YOUNG, ROUND_DROP_YOUNG, ROUND_ABSENT];

export interface ReapQuestion {
  readonly round: number;
  readonly partition: Partition;
  readonly candidates: readonly Candidate[];
}

/** The body of the question, without its kind. */
export function encodeReapQuestion({ round, partition, candidates }: ReapQuestion): Buffer {
  const writer = new FieldWriter().u8(round).u16(partition).u16(candidates.length);
  for (const { address, fingerprint } of candidates) writer.u8(address.db).u32(fingerprint).text(address.key);
  return writer.finish();
}

/** Throws `MalformedFields`. */
export function decodeReapQuestion(body: Buffer): ReapQuestion {
  const reader = new FieldReader(body);
  const round = reader.u8();
  const partition = reader.u16() as Partition;
  const candidates: Candidate[] = [];
  for (let left = reader.u16(); left > 0; left--) {
    const db = reader.u8();
    const fingerprint = reader.u32();
    candidates.push({ address: new Address(partition, db, reader.text()), fingerprint });
  }
  reader.end();
  return { round, partition, candidates };
}

/** The candidates cut into lists that fit one question each. */
export function cutToQuestions<C extends Candidate>(candidates: readonly C[]): C[][] {
  return [...inPartsOfBytes(candidates, ({ address }) => address.key.length, REAP_KEY_BYTES_MAX, REAP_KEYS_MAX)];
}
