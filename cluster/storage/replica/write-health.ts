/** HOT PATH. Whether a replica can accept writes, and whether it has missed any. */

import type { Failure } from '../../failure.js';
import type { DiskSpace } from '../../ports/store.js';
import type { Address } from '../../ring/address.js';
import { type ObjectBytes, SIBLING_HEADER_BYTES, siblingValueBytes } from '../../versioning/codec.js';
import { clockBytes } from '../../versioning/collection.js';
import {
  hasKind,
  objectLength,
  sameObject,
  siblingCount,
  siblingsOffset,
  soleValue,
} from '../../versioning/encoded.js';
import { COLLECTION } from '../../versioning/kinds.js';
import { ENTRIES_MAX } from '../cache/limits.js';
import type { ObjectCache } from '../cache/object-cache.js';
import { isLiveRecord } from '../cache/record.js';
import { BUFFER, REFUSED, type WriteWaiter } from '../cache/waiters.js';
import type { Journal } from '../journal/journal.js';
import { JOURNALED_RECORD_MAX } from '../journal/limits.js';
import type { WriteQueue } from '../journal/write-queue.js';
import type { BulkWriteStore } from './bulk-write-store.js';
import type { EndOfTick } from './end-of-tick.js';
import { DIRTY_SHARE_MAX, JOURNAL_EXCESS_BYTES_MAX, PINNED_SHARE_MAX } from './limits.js';
import type { RecordWriter } from './record-writer.js';

const TOO_MUCH_DIRTY: Failure = { code: 'Overloaded', reason: 'the store cannot keep up with writes' };
const CAN_NOT_WRITE: Failure = { code: 'StoreFailed', reason: 'the store can not write, and memory is full' };
export const DISK_FULL: Failure = {
  code: 'StoreFailed',
  reason: 'ENOSPC: the disk is nearly full, and only deletions are accepted',
  wroteNothing: true,
  isDiskFull: true,
};
export const CLOSED: Failure = { code: 'StoreFailed', reason: 'the node is stopping' };

interface Dependencies {
  readonly cache: ObjectCache;
  readonly endOfTick: EndOfTick;
  readonly journal: Journal;
  readonly queue: WriteQueue;
  readonly store: BulkWriteStore;
  readonly writer: RecordWriter;
}

export class WriteHealth {
  /** Called when this replica may have missed a write that other nodes have stored. Resolves once it is recovered. */
  onMissedWrite: (isInDoubt?: boolean) => Promise<void> | undefined = () => undefined;
  /** Set at shutdown. A closed replica rejects writes and loads. */
  isClosed = false;
  refusedWrites = 0;
  /** Whether writes that this node may have led have yet to be recovered. */
  #lacksOwnWrites = false;
  readonly #cache: ObjectCache;
  readonly #endOfTick: EndOfTick;
  readonly #journal: Journal;
  readonly #queue: WriteQueue;
  readonly #store: BulkWriteStore;
  readonly #writer: RecordWriter;
  readonly #diskSpace: DiskSpace;

  constructor(deps: Dependencies) {
    this.#cache = deps.cache;
    this.#endOfTick = deps.endOfTick;
    this.#journal = deps.journal;
    this.#queue = deps.queue;
    this.#store = deps.store;
    this.#writer = deps.writer;
    this.#diskSpace = deps.store.diskSpace;
  }

  /**
   * Backpressure: whether writes should wait for the store to catch up, rather than risk
   * rejection. A failing store does not count, because other replicas can take the writes.
   */
  get isBacklogged(): boolean {
    if (this.#queue.isFailing) return false;
    if (this.#journal.memoryBytes >= this.#cache.bytesMax + JOURNAL_EXCESS_BYTES_MAX) return true;
    return this.#queue.dirtyBytes >= this.#cache.bytesMax * PINNED_SHARE_MAX;
  }

  /** Whether writes that need more disk space are rejected. */
  get isDiskShort(): boolean {
    return this.#diskSpace.isLow;
  }

  /** See `DiskSpace.spareBytes`. */
  spareBytes(): Promise<number> | undefined {
    return this.#diskSpace.spareBytes?.();
  }

  /** Whether the replica may lack even writes that its node has led, after a full disk or a commit in doubt. */
  get mayLackOwnWrites(): boolean {
    return this.#lacksOwnWrites || this.isDiskShort;
  }

  /** Call when this node has not stored its own commit, which another node may have accepted. */
  noteCommitInDoubt(): void {
    this.#lackOwnWritesUntil(this.onMissedWrite(true));
  }

  /** Whether a write of the row would be rejected because the disk is nearly full. */
  lacksSpaceFor({ address, object }: { readonly address: Address; readonly object: ObjectBytes }): boolean {
    return this.isDiskShort && grows(this.#cache.peek(address)?.record, object);
  }

  /** Whether some records are only in memory because the store fails to write them. */
  get isStoreFailing(): boolean {
    return (this.#queue.isFailing && this.#queue.dirtyEntries > 0) || this.#store.isFailing;
  }

  /** Whether a BUFFER write to a key known to `peek` would return STORED immediately. */
  get canBuffer(): boolean {
    return this.#writer.canBuffer && this.refusal() === undefined && !this.#diskSpace.isLow;
  }

  /** Whether the store has failed to write a row of the key or its elements, so that a crash would undo the write. */
  hasRejectedWrites(owner: Address): boolean {
    if (!this.isStoreFailing) return false;
    if (this.#cache.find(owner)?.durable === BUFFER) return true;
    for (const id of this.#cache.elements.of(owner.partition)) {
      const { address, durable } = this.#cache.table.at(id);
      if (durable === BUFFER && address.owner.name === owner.name) return true;
    }
    return false;
  }

  /** Returns the reason for which all writes are rejected now, if there is one. */
  refusal(): Failure | undefined {
    if (this.isClosed) return CLOSED;
    const { dirtyBytes, dirtyEntries } = this.#queue;
    if (dirtyBytes < this.#cache.bytesMax * DIRTY_SHARE_MAX && dirtyEntries < ENTRIES_MAX) return undefined;
    // If the store is failing, other nodes can take the write. If it is only slow, they are probably overloaded too.
    return this.#queue.isFailing ? CAN_NOT_WRITE : TOO_MUCH_DIRTY;
  }

  /**
   * Rejects a write. A merge comes from another node, so this replica has missed it. Other writes begin here, and are
   * not replicated if they are rejected.
   */
  refuse(failure: Failure, waiter: WriteWaiter, isMerge = false): typeof REFUSED {
    this.refusedWrites++;
    const recovered = isMerge ? this.onMissedWrite() : undefined;
    if (failure === DISK_FULL) this.#lackOwnWritesUntil(recovered);
    this.#endOfTick.add(() => waiter.stored(failure));
    return REFUSED;
  }

  #lackOwnWritesUntil(recovered: Promise<void> | undefined): void {
    if (recovered === undefined || this.#lacksOwnWrites) return;
    this.#lacksOwnWrites = true;
    void recovered.then(() => {
      this.#lacksOwnWrites = false;
    });
  }
}

/** Whether writing `object` may need more disk space than the key's current record. */
export function grows(held: ObjectBytes | undefined, object: ObjectBytes): boolean {
  if (!isLiveRecord(object)) return false;
  if (held === undefined) return true;
  // A commit that is being completed sends its rows again.
  if (sameObject(held, object)) return false;
  const growth = payloadBytes(object) - payloadBytes(held);
  // A large value is appended before the old one's space is reclaimed. Allow that only when it removes elements.
  const isRemoval = growth < 0 && hasKind(object, COLLECTION);
  return growth > 0 || (objectLength(object) > JOURNALED_RECORD_MAX && !isRemoval);
}

/** The object's size without version vectors and history, which can grow even if a write only removes data. */
function payloadBytes(object: ObjectBytes): number {
  const at = siblingsOffset(object);
  if (siblingCount(object) !== 1) return objectLength(object) - at;
  const collection = soleValue(object, COLLECTION);
  return SIBLING_HEADER_BYTES + siblingValueBytes(object, at) - (collection === undefined ? 0 : clockBytes(collection));
}
