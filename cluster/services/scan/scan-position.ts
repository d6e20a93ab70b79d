/**
 * A key's position in a scan. Keys are ordered by partition, then by hash. The position depends only on the key, so it
 * is the same on every node, is unaffected by other writes, and needs no server-side cursor state.
 *
 * ```
 *   52           39 38                                       0
 *   +--------------+------------------------------------------+
 *   | partition    | hash of the last key that was given      |     the cursor of SCAN, as a decimal number
 *   | 14 bits      | 39 bits                                  |
 *   +--------------+------------------------------------------+
 * ```
 *
 * A cursor fits exactly in a double, because JavaScript clients convert cursors to numbers.
 */
import assert from 'node:assert/strict';
import { sipHash39 } from '../../bytes/sip-hash.js';
import { type Partition, SLOT_COUNT } from '../../ring/slots.js';

/** Returns the position of a key (binary string) within its partition, from 1 to HASH_MAX. */
export type HashOf = (key: string) => number;

/** The position just past the partition's keys with a hash up to `after`. 0 is the start of the partition. */
export interface ScanPosition {
  readonly partition: Partition;
  readonly after: number;
}

export const FIRST_POSITION: ScanPosition = { partition: 0 as Partition, after: 0 };
export const HASH_MAX = 2 ** 39 - 1;

const HASHES = HASH_MAX + 1;

assert(SLOT_COUNT * HASHES - 1 <= Number.MAX_SAFE_INTEGER);

/**
 * Returns the hash function that all nodes use to order keys. Clients do not know `key`, so they cannot craft
 * collisions.
 */
export function hashOfCluster(key: Buffer): HashOf {
  return (text) => sipHash39(key, text) || 1;
}

/** Encodes a position as a cursor. Undefined, the end of the scan, becomes 0. */
export function cursorOf(position: ScanPosition | undefined): number {
  return position === undefined ? 0 : position.partition * HASHES + position.after;
}

/** Returns the start of the first included partition at or after `first`, or undefined if there is none. */
export function firstPositionFrom(
  first: number,
  partitionCount: number,
  isWalked: (partition: Partition) => boolean,
): ScanPosition | undefined {
  for (let partition = first as Partition; partition < partitionCount; partition++) {
    if (isWalked(partition)) return { partition, after: 0 };
  }
  return undefined;
}

/** Decodes a cursor, which may be any non-negative integer. Returns undefined if it is past the last key. */
export function positionOf(cursor: number, partitionCount: number): ScanPosition | undefined {
  const partition = Math.floor(cursor / HASHES);
  const after = cursor % HASHES;
  const position = after < HASH_MAX ? { partition, after } : { partition: partition + 1, after: 0 };
  return position.partition < partitionCount
    ? { partition: position.partition as Partition, after: position.after }
    : undefined;
}
