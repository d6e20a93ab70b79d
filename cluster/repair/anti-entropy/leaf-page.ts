/** A page of a partition: the versions that this node holds of the keys in some leaves, in the order of (db, key). */

import { compareMarks, type KeyMark } from '../../ring/address.js';
import type { Partition } from '../../ring/slots.js';
import type { Replica } from '../../storage/replica/replica.js';
import { highestCounter, objectLength, versionFingerprint } from '../../versioning/encoded.js';
import { PAGE_ANSWER_BYTES, PAGE_KEYS, PAGE_RECORD_BYTES } from './limits.js';
import type { MerkleForest } from './merkle-forest.js';
import { keyHash, LEAF_COUNT, leafOf } from './merkle-tree.js';

export const LEAF_SET_BYTES = LEAF_COUNT / 8;
/** Bytes of a row in an answer, besides its key. */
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

/** Which keys a page should have. */
export interface LeafKeys {
  readonly n: number;
  readonly partition: Partition;
  readonly leaves: LeafSet;
}

export interface LeafRow extends KeyMark {
  /** The `versionFingerprint` of the object. */
  readonly fingerprint: number;
  /** The highest counter of its version vector. It tells which of two versions is newer. */
  readonly counter: number;
  /** Length of the object. */
  readonly bytes: number;
}

export interface LeafPage {
  readonly rows: readonly LeafRow[];
  /** The page covers all keys from its beginning up to this one. Undefined: up to the end of the partition. */
  readonly upTo: KeyMark | undefined;
}

/** The page after `after`. It ends at `upTo`, or earlier if it is full. Rejects with `StoreError`. */
export async function readLeafPage(
  replica: Replica,
  forest: MerkleForest,
  { n, partition, leaves }: LeafKeys,
  after: KeyMark | undefined,
  upTo: KeyMark | undefined,
): Promise<LeafPage> {
  const rows: LeafRow[] = [];
  let end = upTo;
  let left = PAGE_KEYS;
  let recordBytesLeft = PAGE_RECORD_BYTES;
  let answerBytesLeft = PAGE_ANSWER_BYTES;
  await replica.scans.scanPartition(
    partition,
    (scanned) => {
      for (const { address, record } of scanned) {
        const { db, key } = address;
        if (upTo !== undefined && compareMarks(address, upTo) > 0) return false;
        if (forest.nOf(address) === n && leaves.has(leafOf(keyHash(address)))) {
          const fingerprint = versionFingerprint(record);
          rows.push({ db, key, fingerprint, counter: highestCounter(record), bytes: objectLength(record) });
          answerBytesLeft -= ROW_BYTES + key.length;
        }
        recordBytesLeft -= record.length;
        if (--left > 0 && recordBytesLeft > 0 && answerBytesLeft > 0) continue;
        end = address;
        return false;
      }
      return true;
    },
    after,
  );
  return { rows, upTo: end };
}
