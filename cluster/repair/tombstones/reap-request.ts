/**
 * The request that a partition's first primary sends to other nodes to reap tombstones. Little-endian.
 *
 * ```
 *   request:   kind u8 | round u8 | partition u16 | count u16 | count × (db u8 | fingerprint u32 | key)
 *   response:  count × u8: 1, yes; 0, no                       (empty: malformed request)
 *   round:     1: do you hold exactly this version, and is it old enough?   2: drop it
 *              3: do you hold exactly this version, of any age?             4: drop it
 *              5: do you hold no version of this key?                 6: is the key unwatched? (since protocol 17)
 *              7, 8, 9: as 3, 4 and 5 during an outage, for keys that are not in your inventory (since protocol 17).
 *              In rounds 8 and 9 a node may hold this version or none. Without an inventory, the response is empty.
 *              A node whose client watches the key also answers no in rounds 1, 3, 5, 7 and 9.
 *   key:       length u32, then that many bytes
 * ```
 */

import { chunksByBytes } from '../../bytes/chunks.js';
import { decode, encode, fieldsOf, listOf, TEXT, U8, U16, U32 } from '../../bytes/codecs.js';
import { Address } from '../../ring/address.js';
import type { Partition } from '../../ring/slots.js';
import { PARTITION } from '../../wire/row-fields.js';
import { REAP_KEY_BYTES_MAX, REAP_KEYS_MAX } from './limits.js';

/** One version of one key. */
export interface Candidate {
  readonly address: Address;
  /** See `versionFingerprint`. */
  readonly fingerprint: number;
}

// Round numbers are part of the wire format: only append new ones.
export const ROUND_HELD = 1;
export const ROUND_DROP = 2;
export const ROUND_HELD_YOUNG = 3;
export const ROUND_DROP_YOUNG = 4;
export const ROUND_ABSENT = 5;
export const ROUND_UNWATCHED = 6;
export const ROUND_HELD_NEW = 7;
export const ROUND_DROP_NEW = 8;
export const ROUND_NO_OLDER = 9;
export const OUTAGE_ROUNDS: readonly number[] = [ROUND_HELD_NEW, ROUND_DROP_NEW, ROUND_NO_OLDER];
export const DROP_ROUNDS: readonly number[] = [ROUND_DROP, ROUND_DROP_YOUNG, ROUND_DROP_NEW];
export const ROUNDS: readonly number[] = [
  ROUND_HELD,
  ROUND_DROP,
  ROUND_HELD_YOUNG,
  ROUND_DROP_YOUNG,
  ROUND_ABSENT,
  ROUND_UNWATCHED,
  ...OUTAGE_ROUNDS,
];

export interface ReapRequest {
  readonly round: number;
  readonly partition: Partition;
  readonly candidates: readonly Candidate[];
}

const VERSION = fieldsOf({ db: U8, fingerprint: U32, key: TEXT });
const REQUEST = fieldsOf({ round: U8, partition: PARTITION, versions: listOf(VERSION, U16) });

/** Encodes the request body, without the kind byte. */
export function encodeReapRequest({ round, partition, candidates }: ReapRequest): Buffer {
  const versions = candidates.map(({ address: { db, key }, fingerprint }) => ({ db, fingerprint, key }));
  return encode(REQUEST, { round, partition, versions });
}

/** Throws `MalformedFields`. */
export function decodeReapRequest(body: Buffer): ReapRequest {
  const { round, partition, versions } = decode(REQUEST, body);
  const candidates = versions.map(({ db, fingerprint, key }) => ({
    address: new Address(partition, db, key),
    fingerprint,
  }));
  return { round, partition, candidates };
}

/** Splits the candidates into batches that fit in one request each. */
export function splitIntoRequests<C extends Candidate>(candidates: readonly C[]): C[][] {
  return [...chunksByBytes(candidates, ({ address }) => address.key.length, REAP_KEY_BYTES_MAX, REAP_KEYS_MAX)];
}
