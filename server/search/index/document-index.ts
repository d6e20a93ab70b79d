/**
 * HOT PATH. The documents of one index on one node, in memory. It is a log of segments: a write appends the document
 * and marks its previous version as removed. Compaction appends the live documents of a sparse segment again, which is
 * then dropped. Nothing is overwritten, so evaluations, writes and compaction interleave without waiting.
 */

import assert from 'node:assert/strict';
import type { IndexDefinition } from '../definition/definition.js';
import type { Document } from '../documents/document.js';
import type { Hits, Statistics } from '../evaluation/hits.js';
import type { SearchRequest } from '../query/request.js';
import { SearchError } from '../search-error.js';
import { Pace, type Work } from '../work.js';
import { HashTable, hashOf, NOT_FOUND } from './hash-table.js';
import { Meter } from './meter.js';
import { IDS } from './postings.js';
import type { Segment } from './segment.js';
import { SEGMENT_SIZES, type SegmentSizes, Segments } from './segments.js';
import { type Scope, SegmentView, type Snapshot } from './snapshot.js';
import { hitsIn, statisticsIn } from './snapshot-search.js';

export interface IndexOptions extends Partial<SegmentSizes> {
  /** A random 32-bit number for the hash tables. It changes no result. */
  readonly seed?: number;
}

export class DocumentIndex {
  readonly #meter = new Meter();
  readonly #seed: number;
  readonly #segments: Segments;
  /** Maps each key to its live document, as the segment's number × `IDS` + the id. */
  readonly #locations = new HashTable(this.#meter, 6);
  /** By shard, the number of live documents and the sum of their lengths. */
  #documents = this.#meter.count(new Float64Array(0));
  #lengths = this.#meter.count(new Float64Array(0));
  /** Each snapshot ends an epoch. */
  #epoch = 0;

  constructor(definition: IndexDefinition, { seed = 0, ...sizes }: IndexOptions = {}) {
    this.#seed = seed | 0;
    this.#segments = new Segments(definition.fields, this.#meter, this.#seed, { ...SEGMENT_SIZES, ...sizes });
  }

  /** The allocated memory. It does not count dropped segments, which running evaluations may still use. */
  get bytes(): number {
    return this.#meter.bytes;
  }

  /** The part of `bytes` that is on V8's heap. */
  get heapBytes(): number {
    return this.#meter.heapBytes;
  }

  get needsCompaction(): boolean {
    return this.#segments.sparse.size > 0;
  }

  /**
   * Adds or replaces a document in its last step. Only a large document takes several steps. Like `delete` and
   * `compact`, it throws a `SearchError` if memory cannot be allocated, and the documents are then unchanged.
   */
  put(document: Document, shard: number): Work<void> {
    return this.#append(document, shard, new Pace(), undefined);
  }

  delete(key: string): void {
    const hash = hashOf(key, this.#seed);
    const location = this.#locate(key, hash);
    if (location === NOT_FOUND) return;
    try {
      this.#locations.remove(hash, location);
    } catch (error) {
      throw allocationError(error);
    }
    this.#remove(location);
  }

  /** Frees the memory of removed documents, in the segments that are sparse at its first step. */
  *compact(): Work<void> {
    const pace = new Pace();
    for (const segment of [...this.#segments.sparse]) {
      for (let id = 0; id < segment.count && segment.liveSize > 0; id++) {
        if (pace.isDue(segment.isLive(id) ? 2000 : 5)) yield;
        if (segment.isLive(id)) yield* this.#move(segment, id, pace);
      }
    }
  }

  /** Like `search`, it sees the documents at its first step. Throws a `SearchError` if it finds too many terms. */
  *statistics(request: SearchRequest, scope: Scope): Work<Statistics> {
    return yield* statisticsIn(this.#snapshot(scope), request);
  }

  /** Returns what `evaluate` returns for the documents of the scope. */
  *search(request: SearchRequest, scope: Scope, statistics: Statistics, count: number): Work<Hits> {
    return yield* hitsIn(this.#snapshot(scope), request, statistics, count);
  }

  *#move(segment: Segment, id: number, pace: Pace): Work<void> {
    try {
      yield* this.#append(segment.read(id), segment.shards[id], pace, () => segment.isLive(id));
    } catch (error) {
      throw allocationError(error);
    }
  }

  /** `isCurrent` tells whether a document that is being moved is still its key's latest version. */
  *#append(document: Document, shard: number, pace: Pace, isCurrent: (() => boolean) | undefined): Work<void> {
    let segment: Segment | undefined;
    let isComplete = false;
    try {
      if (shard >= this.#lengths.length) this.#growCounts(shard);
      segment = this.#segments.take();
      yield* segment.write(document, shard, pace);
      if (isCurrent === undefined || isCurrent()) this.#publish(document.key, segment);
      else segment.remove(segment.commit(), this.#epoch);
      isComplete = true;
    } catch (error) {
      throw allocationError(error);
    } finally {
      if (segment !== undefined) this.#segments.release(segment, isComplete);
    }
  }

  #publish(key: string, segment: Segment): void {
    const hash = hashOf(key, this.#seed);
    const previous = this.#locate(key, hash);
    const location = segment.number * IDS + segment.count;
    if (previous === NOT_FOUND) this.#locations.insert(hash, location);
    else this.#locations.replace(hash, previous, location);
    this.#count(segment, segment.commit(), 1);
    if (previous !== NOT_FOUND) this.#remove(previous);
  }

  #remove(location: number): void {
    const segment = this.#segmentOf(location);
    this.#count(segment, location % IDS, -1);
    segment.remove(location % IDS, this.#epoch);
    this.#segments.review(segment);
  }

  #count(segment: Segment, id: number, change: number): void {
    this.#documents[segment.shards[id]] += change;
    this.#lengths[segment.shards[id]] += change * segment.lengths[id];
  }

  #growCounts(shard: number): void {
    if (shard >= this.#documents.length) this.#documents = this.#meter.grown(this.#documents, shard + 1);
    this.#lengths = this.#meter.grown(this.#lengths, this.#documents.length);
  }

  #locate(key: string, hash: number): number {
    let location = this.#locations.first(hash);
    while (location !== NOT_FOUND && !this.#segmentOf(location).keys.equals(location % IDS, key)) {
      location = this.#locations.next(hash);
    }
    return location;
  }

  #segmentOf(location: number): Segment {
    const segment = this.#segments.all.get(Math.floor(location / IDS));
    assert(segment !== undefined);
    return segment;
  }

  #snapshot({ shards, excluded }: Scope): Snapshot {
    let documents = 0;
    let length = 0;
    for (let shard = Math.min(shards.length, this.#lengths.length) - 1; shard >= 0; shard--) {
      if (shards[shard] !== 1) continue;
      documents += this.#documents[shard];
      length += this.#lengths[shard];
    }
    const excludedIds = new Map<Segment, Set<number>>();
    for (const key of excluded) {
      const location = this.#locate(key, hashOf(key, this.#seed));
      if (location === NOT_FOUND) continue;
      const segment = this.#segmentOf(location);
      const id = location % IDS;
      if (shards[segment.shards[id]] !== 1) continue;
      documents--;
      length -= segment.lengths[id];
      excludedIds.set(segment, (excludedIds.get(segment) ?? new Set<number>()).add(id));
    }
    const epoch = this.#epoch++;
    const views: SegmentView[] = [];
    for (const segment of this.#segments.all.values()) {
      if (segment.liveSize > 0) views.push(new SegmentView(segment, epoch, shards, excludedIds.get(segment)));
    }
    return { views, documents, length };
  }
}

/** V8 throws a `RangeError` if it gets no memory for an array or for WebAssembly. */
function allocationError(error: unknown): unknown {
  return error instanceof RangeError ? new SearchError('OOM the node has no memory for the search index') : error;
}
