/** HOT PATH. All that one index has derived from the replica's rows. */

import type { Clock } from '../../../cluster/ports/clock.js';
import { documentOf, IndexingFailure } from '../documents/document.js';
import { DocumentIndex } from '../index/document-index.js';
import { DEADLINE_BYTES, KEY_ENTRY_BYTES } from '../limits.js';
import type { RegisteredIndex } from '../registry/index-registry.js';
import type { Work } from '../work.js';
import type { ArrivalLog } from './arrival-log.js';
import { DeadlineHeap } from './deadline-heap.js';
import { FirstFields } from './first-fields.js';
import type { KeyReading } from './key-reading.js';
import { type EntryState, type KeyEntry, VersionTable } from './version-table.js';

export const UNREADABLE_VERSION = 0;

export class IndexedKeys {
  readonly index: DocumentIndex;
  readonly versions: VersionTable;
  readonly deadlines = new DeadlineHeap<KeyEntry>();
  /** See `KeyReading.isUnsure`. */
  readonly unsure = new Set<KeyEntry>();
  readonly firstFields = new FirstFields();
  /** The latest deadline that the index treats as passed. */
  expiredUpToMs = 0;
  /** No write by which this replica has lost a key of the index has a higher counter. Unknown until the feed starts. */
  removedUpTo = Number.MAX_SAFE_INTEGER;
  lastFailure: { readonly key: string; readonly reason: string } | undefined;

  constructor(
    private readonly registered: RegisteredIndex,
    private readonly arrivals: ArrivalLog,
    private readonly clock: Pick<Clock, 'nowMs'>,
    shardCount: number,
    seed: number,
  ) {
    this.index = new DocumentIndex(registered.definition, { seed });
    this.versions = new VersionTable(shardCount);
  }

  get bytes(): number {
    return this.index.bytes + this.#ownBytes;
  }

  /** The part of `bytes` that is on V8's heap. */
  get heapBytes(): number {
    return this.index.heapBytes + this.#ownBytes;
  }

  get #ownBytes(): number {
    const { size, keyBytes } = this.versions;
    return size * KEY_ENTRY_BYTES + keyBytes + this.deadlines.size * DEADLINE_BYTES + this.firstFields.bytes;
  }

  /**
   * Uses the reading's content only in its first step. The digest changes in the same step as the index. Updates of one
   * key must not overlap. Throws `SearchError` if memory cannot be allocated.
   */
  *update(key: string, shard: number, reading: KeyReading, epoch: number): Work<void> {
    const { version, document: stored, deadlines } = reading;
    const known = this.versions.find(shard, key);
    if (deadlines.lastMs > this.expiredUpToMs) this.expiredUpToMs = deadlines.lastMs;
    if (version === undefined) {
      this.firstFields.forget(key);
      if (known === undefined) return;
      this.#noteChange(key, shard, known, reading);
      this.remove(known);
      return;
    }
    const documentVersion = (stored?.version ?? 0) | 0;
    let state: EntryState = 'invisible';
    if (stored !== undefined && known?.documentVersion === documentVersion) state = known.state;
    if (stored !== undefined && state === 'invisible') {
      const document = documentOf(this.registered.definition, stored);
      if (document instanceof IndexingFailure) this.lastFailure = { key, reason: document.reason };
      else yield* this.index.put(document, shard);
      state = document instanceof IndexingFailure ? 'failure' : 'document';
    }
    if (known?.state === 'document' && state !== 'document') this.index.delete(key);
    const entry = known ?? this.versions.add(shard, key);
    if (known?.version !== version) this.#noteChange(key, shard, known, reading);
    entry.documentVersion = documentVersion;
    entry.epoch = epoch;
    this.versions.update(entry, version, state);
    this.deadlines.set(entry, deadlines.nextMs);
    if (reading.isUnsure) this.unsure.add(entry);
    else if (this.unsure.size > 0) this.unsure.delete(entry);
  }

  /** Searches read the key from other replicas until `retryAtMs`. Those that have begun may still need its document. */
  markUnreadable(key: string, shard: number, retryAtMs: number, epoch: number): void {
    const entry = this.versions.find(shard, key) ?? this.versions.add(shard, key);
    this.arrivals.add({ indexId: this.registered.id, key, shard, writtenAt: 0 });
    entry.epoch = epoch;
    this.versions.update(entry, UNREADABLE_VERSION, entry.state);
    this.deadlines.set(entry, retryAtMs);
    this.unsure.add(entry);
  }

  /** For a key that a scan has not found. It may have expired, so this is an arrival. */
  removeUnseen(entry: KeyEntry): void {
    this.arrivals.add({ indexId: this.registered.id, key: entry.key, shard: entry.shard, writtenAt: 0 });
    this.remove(entry);
  }

  remove(entry: KeyEntry): void {
    if (entry.state === 'document') this.index.delete(entry.key);
    this.versions.remove(entry);
    this.deadlines.set(entry, Number.POSITIVE_INFINITY);
    if (this.unsure.size > 0) this.unsure.delete(entry);
    this.firstFields.forget(entry.key);
  }

  /** Logs the change, unless a write has replaced or deleted a value, and no deadline of it has passed. */
  #noteChange(key: string, shard: number, known: KeyEntry | undefined, reading: KeyReading): void {
    // The row no longer shows a deadline once it is reaped.
    const hasExpired = reading.deadlines.lastMs > 0 || (known !== undefined && this.deadlines.isDue(known, this.clock));
    const isDoubtful = reading.isLarge || hasExpired || known?.version === UNREADABLE_VERSION;
    if (known !== undefined && !isDoubtful) return;
    const writtenAt = isDoubtful ? 0 : (reading.document?.writtenAt ?? 0);
    this.arrivals.add({ indexId: this.registered.id, key, shard, writtenAt });
  }
}
