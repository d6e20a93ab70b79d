/**
 * Where a key stands in a walk over all keys: partitions in their order, and within a partition the keys in the order of
 * a hash. It follows from the key alone, on every node and whatever comes and goes beside it, so that a place is all that a
 * walk has to remember: no node keeps anything for it.
 *
 * ```
 *   52           39 38                                       0
 *   +--------------+------------------------------------------+
 *   | partition    | hash of the last key that was given      |     the cursor of SCAN, as a decimal number
 *   | 14 bits      | 39 bits                                  |
 *   +--------------+------------------------------------------+
 * ```
 *
 * A cursor has no more bits than a double holds exactly: clients in JavaScript make numbers of them.
 */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { sipHash39 } from '../../bytes/sip-hash.js';
import { type Partition, SLOT_COUNT } from '../../ring/slots.js';

/** The place of a key (binary string) within its partition: from 1 to HASH_MAX. */
export type HashOf = (key: string) => number;

/** Behind the keys of a partition whose hash is `after` or less; 0: before all of them. */
export interface ScanPlace {
  readonly partition: Partition;
  readonly after: number;
}

/** Before the first key of all. */
export const FIRST_PLACE: ScanPlace = { partition: 0 as Partition, after: 0 };
/** No hash is higher. */
export const HASH_MAX = 2 ** 39 - 1;

const HASHES = HASH_MAX + 1;
const SIP_KEY_BYTES = 16;

assert(SLOT_COUNT * HASHES - 1 <= Number.MAX_SAFE_INTEGER);

/**
 * The hash by which all nodes of a cluster order keys. It is keyed with their secret, so that no client can make keys that
 * share a place.
 */
export function hashOfCluster(secret: string): HashOf {
  const key = createHash('sha256').update('cartwheel scan\0').update(secret).digest().subarray(0, SIP_KEY_BYTES);
  return (text) => sipHash39(key, text) || 1;
}

/** The cursor for what is behind the place; 0 for the end, where there is no place. */
export function cursorOf(place: ScanPlace | undefined): number {
  return place === undefined ? 0 : place.partition * HASHES + place.after;
}

/** The beginning of the first partition from that one on that a walk goes through; undefined: there is none. */
export function beginningFrom(
  first: number,
  partitionCount: number,
  isWalked: (partition: Partition) => boolean,
): ScanPlace | undefined {
  for (let partition = first as Partition; partition < partitionCount; partition++) {
    if (isWalked(partition)) return { partition, after: 0 };
  }
  return undefined;
}

/** The place of a cursor, which may be any whole number from 0 on; undefined: behind the last key. */
export function placeOf(cursor: number, partitionCount: number): ScanPlace | undefined {
  const partition = Math.floor(cursor / HASHES);
  const after = cursor % HASHES;
  const place = after < HASH_MAX ? { partition, after } : { partition: partition + 1, after: 0 };
  return place.partition < partitionCount ? { partition: place.partition as Partition, after: place.after } : undefined;
}
