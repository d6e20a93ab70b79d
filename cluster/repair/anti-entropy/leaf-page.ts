/** Reads a page of key versions from selected Merkle tree leaves of a partition, in (db, key) order. */

import { compareCursors, type KeyCursor } from '../../ring/address.js';
import type { Partition } from '../../ring/slots.js';
import type { Replica } from '../../storage/replica/replica.js';
import { highestCounter, objectLength, versionFingerprint } from '../../versioning/encoded.js';
import { PAGE_KEYS, PAGE_RECORD_BYTES, PAGE_RESPONSE_BYTES } from './limits.js';
import type { MerkleForest } from './merkle-forest.js';
import { keyHash, LEAF_COUNT, leafOf } from './merkle-tree.js';

export const LEAF_SET_BYTES = LEAF_COUNT / 8;
/** Encoded size of a row, excluding its key. */
const ROW_BYTES = 21;

/** A set of leaves of a tree. Bit i of byte i / 8 stands for leaf i. */
export class LeafSet {
  readonly bytes: Buffer;

  constructor(bytes: Buffer = Buffer.alloc(LEAF_SET_BYTES)) {
    this.bytes = bytes;
  }

  add(leaf: number): void {
    this.bytes[leaf >> 3] |= 1 << (leaf & 7);
  }

  has(leaf: number): boolean {
    return (this.bytes.readUInt8(leaf >> 3) & (1 << (leaf & 7))) !== 0;
  }
}

/** Selects the keys to list: those in these leaves of one tree. */
export interface LeafKeys {
  readonly n: number;
  readonly partition: Partition;
  readonly leaves: LeafSet;
}

export interface LeafRow extends KeyCursor {
  /** The `versionFingerprint` of the object. */
  readonly fingerprint: number;
  /** The highest counter in the version vector, used to decide which of two versions is newer. */
  readonly counter: number;
  /** Length of the object. */
  readonly bytes: number;
}

export interface LeafPage {
  readonly rows: readonly LeafRow[];
  /** The last key of the range that the page covers, or undefined if it reaches the end of the partition. */
  readonly upTo: KeyCursor | undefined;
}

/**
 * Reads the page of keys following the cursor `after`, until `upTo` or until the page is full. Rejects with
 * `StoreError`.
 */
export async function readLeafPage(
  replica: Replica,
  forest: MerkleForest,
  { n, partition, leaves }: LeafKeys,
  after: KeyCursor | undefined,
  upTo: KeyCursor | undefined,
): Promise<LeafPage> {
  const rows: LeafRow[] = [];
  let end = upTo;
  let left = PAGE_KEYS;
  let recordBytesLeft = PAGE_RECORD_BYTES;
  let responseBytesLeft = PAGE_RESPONSE_BYTES;
  await replica.scans.scanPartition(
    partition,
    (scanned) => {
      for (const { address, record } of scanned) {
        const { db, key } = address;
        if (upTo !== undefined && compareCursors(address, upTo) > 0) return false;
        if (forest.nOf(address) === n && leaves.has(leafOf(keyHash(address)))) {
          const fingerprint = versionFingerprint(record);
          rows.push({ db, key, fingerprint, counter: highestCounter(record), bytes: objectLength(record) });
          responseBytesLeft -= ROW_BYTES + key.length;
        }
        recordBytesLeft -= record.length;
        if (--left > 0 && recordBytesLeft > 0 && responseBytesLeft > 0) continue;
        end = address;
        return false;
      }
      return true;
    },
    after,
  );
  return { rows, upTo: end };
}
