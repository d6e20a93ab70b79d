/**
 * An ownership record lists the partitions whose data a node holds. Only that node writes it; others gossip it.
 * Little-endian:
 *
 * ```
 *   0        1      2         22            30           36               40
 *   +--------+------+---------+-------------+------------+----------------+----------+--------------------------
 *   | format | kind | node 20 | version u64 | dir id (6) | partitions u32 | classes  | per class: N u8, one bit
 *   |   1    |      |         |             |            |                | u8       | per partition
 *   +--------+------+---------+-------------+------------+----------------+----------+--------------------------
 *                               a counter if declared, otherwise 0
 * ```
 *
 * A founder that has declared nothing yet is *presumed* to hold the partitions for which it is a primary in the
 * founders' ring. That record carries its data directory id. If a second id appears, the disk was *lost*, and the
 * presumption ends. A *declared* record supersedes both kinds.
 */

import { readU64, writeU64 } from '../bytes/words.js';
import type { NodeId } from '../ring/ring.js';
import type { Partition } from '../ring/slots.js';
import { ID_BYTES, readId } from './event.js';
import type { OwnershipChange } from './membership.js';

/** A partition bitmap for each replication factor N, starting at the lowest bit of the first byte. */
export type OwnedBitmaps = ReadonlyMap<number, Buffer>;

export type Ownership = { readonly node: NodeId } & (
  | { readonly kind: 'presumed'; readonly dirId: string }
  | { readonly kind: 'lost' }
  | { readonly kind: 'declared'; readonly version: number; readonly classes: OwnedBitmaps }
);

/** The version of an ownership record, used to decide which of two is newer. */
export interface OwnershipVersion {
  /** 0 if the node has declared nothing. */
  readonly version: number;
  /** The data directory id, as 12 hex digits. All zeros for a 'declared' or 'lost' record. */
  readonly dirId: string;
}

/** Length of the random id that permanently identifies a data directory. */
export const DIR_ID_BYTES = 6;
const NO_DIR_ID = '0'.repeat(2 * DIR_ID_BYTES);
const FORMAT = 1;
const KIND = { presumed: 1, lost: 2, declared: 3 } as const;
const NODE_AT = 2;
const VERSION_AT = NODE_AT + ID_BYTES;
const DIR_ID_AT = VERSION_AT + 8;
const PARTITIONS_AT = DIR_ID_AT + DIR_ID_BYTES;
const CLASSES_AT = PARTITIONS_AT + 4;
const BODY_AT = CLASSES_AT + 1;

export function versionOf(ownership: Ownership): OwnershipVersion {
  return {
    version: ownership.kind === 'declared' ? ownership.version : 0,
    dirId: ownership.kind === 'presumed' ? ownership.dirId : NO_DIR_ID,
  };
}

/** Merges two ownership records of one node. Commutative and idempotent. Returns `a` itself if `b` adds nothing. */
export function mergeOwnership(a: Ownership, b: Ownership): Ownership {
  if (a.kind === 'declared') return b.kind === 'declared' && b.version > a.version ? b : a;
  if (b.kind === 'declared') return b;
  if (a.kind === 'lost' || (b.kind === 'presumed' && b.dirId === a.dirId)) return a;
  return { node: a.node, kind: 'lost' };
}

/**
 * Returns the partitions held for keyspaces with N = `n`. Falls back to the bitmap of the smallest N if there is none
 * for `n`.
 */
export function heldPartitions(classes: OwnedBitmaps, n: number): Partition[] {
  const bits = classes.get(n) ?? classes.get(Math.min(...classes.keys())) ?? Buffer.alloc(0);
  const held: Partition[] = [];
  for (let byte = 0; byte < bits.length; byte++) {
    let left = bits[byte] ?? 0;
    for (; left !== 0; left &= left - 1) held.push((byte * 8 + 31 - Math.clz32(left & -left)) as Partition);
  }
  return held;
}

/**
 * Returns copies of the bitmaps for the `wanted` values of N, with `changes` applied. New bitmaps are initialized from
 * `holds`. Other bitmaps are dropped, because they would be stale if their keyspace were configured again.
 */
export function withChanges(
  partitionCount: number,
  before: OwnedBitmaps,
  wanted: readonly number[],
  changes: readonly OwnershipChange[],
  holds: (partition: Partition, n: number) => boolean,
): OwnedBitmaps {
  const classes = new Map<number, Buffer>();
  for (const n of new Set([...wanted, ...changes.map((change) => change.n)])) {
    const known = before.get(n);
    const bits = known === undefined ? Buffer.alloc(Math.ceil(partitionCount / 8)) : Buffer.from(known);
    if (known === undefined) {
      for (let partition = 0; partition < partitionCount; partition++) {
        setBit(bits, partition, holds(partition as Partition, n));
      }
    }
    classes.set(n, bits);
  }
  for (const { partition, n, holds: isHeldNow } of changes) {
    const bits = classes.get(n);
    if (bits !== undefined) setBit(bits, partition, isHeldNow);
  }
  return classes;
}

export function emptyBitmaps(partitionCount: number, wanted: readonly number[]): OwnedBitmaps {
  return new Map(wanted.map((n) => [n, Buffer.alloc(Math.ceil(partitionCount / 8))]));
}

export function encodeOwnership(ownership: Ownership, partitionCount: number): Buffer {
  const header = Buffer.alloc(BODY_AT);
  const { version, dirId } = versionOf(ownership);
  header[0] = FORMAT;
  header[1] = KIND[ownership.kind];
  header.write(ownership.node, NODE_AT, ID_BYTES, 'hex');
  writeU64(header, VERSION_AT, version);
  header.write(dirId, DIR_ID_AT, DIR_ID_BYTES, 'hex');
  header.writeUInt32LE(partitionCount, PARTITIONS_AT);
  if (ownership.kind !== 'declared') return header;
  const classes = [...ownership.classes].sort(([a], [b]) => a - b);
  header[CLASSES_AT] = classes.length;
  return Buffer.concat([header, ...classes.flatMap(([n, bits]) => [Buffer.of(n), bits])]);
}

/** Decodes an ownership record, copying its bytes, or returns an error message. */
export function readOwnership(bytes: Buffer, partitionCount: number): Ownership | string {
  if (bytes.length < BODY_AT) return 'an ownership record is cut off';
  if (bytes[0] !== FORMAT) return `an ownership record has unknown format ${bytes[0]}`;
  if (bytes.readUInt32LE(PARTITIONS_AT) !== partitionCount)
    return 'an ownership record has a different number of partitions';
  const node = readId(bytes, NODE_AT);
  const version = readU64(bytes, VERSION_AT);
  const count = bytes.readUInt8(CLASSES_AT);
  const classBytes = 1 + Math.ceil(partitionCount / 8);
  if (bytes.length !== BODY_AT + count * classBytes) return 'the bitmaps of an ownership record have the wrong length';
  switch (bytes[1]) {
    case KIND.presumed:
      return { node, kind: 'presumed', dirId: bytes.toString('hex', DIR_ID_AT, DIR_ID_AT + DIR_ID_BYTES) };
    case KIND.lost:
      return { node, kind: 'lost' };
    case KIND.declared: {
      if (!Number.isSafeInteger(version) || version === 0) return 'an ownership record has an invalid version';
      const classes = new Map<number, Buffer>();
      for (let at = BODY_AT; at < bytes.length; at += classBytes) {
        classes.set(bytes.readUInt8(at), Buffer.from(bytes.subarray(at + 1, at + classBytes)));
      }
      return { node, kind: 'declared', version, classes };
    }
    default:
      return `an ownership record has unknown kind ${bytes[1]}`;
  }
}

function setBit(bits: Buffer, at: number, isSet: boolean): void {
  const byte = bits[at >>> 3] ?? 0;
  const mask = 1 << (at & 7);
  bits[at >>> 3] = isSet ? byte | mask : byte & ~mask;
}
