/** HOT PATH. Decides which segment takes a document, and which segments are compacted or dropped. */

import type { Field } from '../definition/definition.js';
import type { Meter } from './meter.js';
import { IDS } from './postings.js';
import { Segment } from './segment.js';

export interface SegmentSizes {
  readonly documentsMax: number;
  /** The size of removed documents below which an open segment is not compacted. */
  readonly wasteBytesMin: number;
}

export const SEGMENT_SIZES: SegmentSizes = { documentsMax: IDS, wasteBytesMin: 1024 * 1024 };

/** Arrays are copied when they grow, so this bounds the pause. */
const ARRAY_BYTES_MAX = 16 * 1024 * 1024;
const VECTOR_BYTES_MAX = 64 * 1024 * 1024;

/**
 * A segment is open, taken by one writer, or closed. It is closed when it is full, or when it has become sparse: more
 * than half of it is removed. It is dropped when it is closed and has no live document.
 */
export class Segments {
  /** By their numbers, from the oldest on. */
  readonly all = new Map<number, Segment>();
  /** The closed segments that await compaction. */
  readonly sparse = new Set<Segment>();
  /** There is more than one only if writers have overlapped. */
  readonly #open: Segment[] = [];
  readonly #taken: Segment[] = [];
  readonly #freeNumbers: number[] = [];

  constructor(
    private readonly fields: readonly Field[],
    private readonly meter: Meter,
    private readonly seed: number,
    private readonly sizes: SegmentSizes,
  ) {}

  /** Reserves a segment for one document. The caller must `release` it. */
  take(): Segment {
    const segment = this.#open.pop() ?? this.#create();
    this.#taken.push(segment);
    return segment;
  }

  /** A segment with a part of a document takes no other, so its documents move. */
  release(segment: Segment, isComplete: boolean): void {
    removeFrom(this.#taken, segment);
    if (!isComplete) this.sparse.add(segment);
    else if (!this.#isFull(segment)) this.#open.push(segment);
    this.review(segment);
  }

  /** To be called when the segment has lost a document. */
  review(segment: Segment): void {
    const { liveSize, removedSize } = segment;
    if ((removedSize <= liveSize && liveSize > 0) || this.#taken.includes(segment)) return;
    if (this.#open.includes(segment)) {
      if (removedSize < this.sizes.wasteBytesMin) return;
      removeFrom(this.#open, segment);
    }
    if (liveSize > 0) {
      this.sparse.add(segment);
      return;
    }
    // Evaluations that still refer to it keep its memory until they end.
    this.sparse.delete(segment);
    this.all.delete(segment.number);
    this.#freeNumbers.push(segment.number);
    segment.meter.detach();
  }

  #create(): Segment {
    const segment = new Segment(this.#freeNumbers.at(-1) ?? this.all.size, this.fields, this.meter, this.seed);
    this.#freeNumbers.pop();
    this.all.set(segment.number, segment);
    return segment;
  }

  #isFull(segment: Segment): boolean {
    if (segment.count >= this.sizes.documentsMax) return true;
    if (segment.meter.bytes < ARRAY_BYTES_MAX) return false;
    const vectorBytes = segment.vectorMemory.bytes;
    return vectorBytes >= VECTOR_BYTES_MAX || segment.meter.bytes - vectorBytes >= ARRAY_BYTES_MAX;
  }
}

function removeFrom(segments: Segment[], segment: Segment): void {
  const last = segments.pop();
  if (last !== undefined && last !== segment) segments[segments.indexOf(segment)] = last;
}
