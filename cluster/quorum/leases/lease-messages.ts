/**
 * The queries of read leases. Since protocol 17.
 *
 * ```
 *   QUERY_KIND.lease    request    incarnation 6 | rules u32 | list of lease u32 | list of (lease u32 | root 8)
 *                       response   list of lease u32       those that are refused
 *   QUERY_KIND.recall   request    lease u32
 *                       response   u8 1
 * ```
 *
 * The first list extends earlier grants, and the second asks for new ones.
 */
import { crc32 } from 'node:zlib';
import { fieldsOf, listOf, rawOf, U32 } from '../../bytes/codecs.js';
import type { KeyspaceRow, Keyspaces } from '../../placement/keyspaces/keyspaces.js';
import type { Partition } from '../../ring/slots.js';
import { INCARNATION_BYTES } from '../../versioning/actor.js';

const ROOT_BYTES = 8;
const PARTITION_BITS = 16;

export const LEASE_REQUEST = fieldsOf({
  incarnation: rawOf(INCARNATION_BYTES),
  rules: U32,
  extended: listOf(U32),
  wanted: listOf(fieldsOf({ id: U32, root: rawOf(ROOT_BYTES) })),
});
export const REFUSED_LEASES = listOf(U32);
export const RECALLED = Buffer.of(1);

/** Returns the root of the Merkle tree for this N, or undefined if the local replica of the partition is incomplete. */
export type RootOf = (n: number, partition: Partition) => Buffer | undefined;

/** HOT PATH. A lease covers the keys of one partition that have the same N, as a Merkle tree does. */
export function leaseId(n: number, partition: Partition): number {
  return (n << PARTITION_BITS) | partition;
}

export function parseLeaseId(id: number): [n: number, partition: Partition] {
  return [id >>> PARTITION_BITS, (id & (2 ** PARTITION_BITS - 1)) as Partition];
}

/** HOT PATH. With W = 1, a write is acknowledged without any response that a grantor could delay. */
export function allowsLeases({ n, r, w, reconcile, hasLeases }: KeyspaceRow): boolean {
  return hasLeases === true && r + w > n && w > 1 && reconcile === 'newest';
}

/** Equal on two nodes only if they agree on the keys that each lease covers. */
export function rulesOf(keyspaces: Keyspaces): number {
  const rules = keyspaces.rows().map((row) => JSON.stringify([row.prefix, row.n, allowsLeases(row)]));
  return crc32(rules.sort().join());
}
