/** HOT PATH. The documents that one evaluation sees, however the index changes meanwhile. */

import type { Segment } from './segment.js';

export interface Scope {
  /** Has 1 for each shard that is included. */
  readonly shards: Uint8Array;
  readonly excluded: ReadonlySet<string>;
}

export interface Snapshot {
  /** From the oldest segment on. */
  readonly views: readonly SegmentView[];
  /** The number of visible documents, and the sum of their lengths. */
  readonly documents: number;
  readonly length: number;
}

/** Later documents have higher ids, and later removals a higher epoch. So a view copies nothing. */
export class SegmentView {
  readonly count: number;

  constructor(
    readonly segment: Segment,
    private readonly epoch: number,
    private readonly shards: Uint8Array,
    private readonly excludedIds: ReadonlySet<number> | undefined,
  ) {
    this.count = segment.count;
  }

  /** The id must be below `count`. */
  isVisible(id: number): boolean {
    const { segment, excludedIds } = this;
    return (
      segment.removedIn[id] > this.epoch &&
      this.shards[segment.shards[id]] === 1 &&
      (excludedIds === undefined || !excludedIds.has(id))
    );
  }

  visibleIds(): number[] {
    const ids = new Array<number>(this.count);
    let length = 0;
    for (let id = 0; id < this.count; id++) if (this.isVisible(id)) ids[length++] = id;
    ids.length = length;
    return ids;
  }
}
