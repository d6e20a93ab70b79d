/** HOT PATH. Counts matches, and keeps the best. Only those that may be among them become objects. */

import assert from 'node:assert/strict';
import { Best } from '../evaluation/best.js';
import type { Hit, Hits } from '../evaluation/hits.js';
import { type Ranking, rankingOf, type SortValue } from '../evaluation/order.js';
import type { Near, Plan } from '../evaluation/plan.js';
import { HELD_STRING_BYTES_MAX, SORTED_BYTES_MAX } from '../limits.js';
import type { SearchRequest } from '../query/request.js';
import { overLimit } from '../search-error.js';
import type { Pace, Work } from '../work.js';
import type { Matches } from './matches.js';
import type { Segment } from './segment.js';

const MATCH_NS = 30;
/** Stands for a string that is too long to hold. */
const IN_SEGMENT = null;

class Candidate {
  readonly writtenAt: number;
  #key: string | undefined;

  constructor(
    readonly segment: Segment,
    readonly id: number,
    readonly score: number,
    readonly value: SortValue | typeof IN_SEGMENT,
  ) {
    this.writtenAt = segment.writtenAt[id];
  }

  get key(): string {
    this.#key ??= this.segment.keys.textAt(this.id);
    return this.#key;
  }
}

export class Collector {
  readonly ranking: Ranking;
  readonly #best: Best<Candidate>;
  #total = 0;
  /** The worst of the best, with which every match is compared. */
  #last: Candidate | undefined;
  #lastValue: SortValue;

  constructor(
    private readonly request: SearchRequest,
    private readonly plan: Plan,
    private readonly count: number,
    private readonly pace: Pace,
  ) {
    const ranking = rankingOf(request);
    this.ranking = ranking;
    const compare = (a: Candidate, b: Candidate): number =>
      ranking.compareValues(this.#valueOf(a), this.#valueOf(b)) || ranking.compareTies(a, b);
    this.#best = new Best(count, compare, pace);
  }

  *add(segment: Segment, matches: Matches): Work<void> {
    const { nearest } = this.request;
    const vectors = nearest === undefined ? undefined : segment.vectors[nearest.field.position];
    const { ids } = matches;
    if (this.count === 0 && vectors === undefined) {
      this.#total += ids.length;
      return;
    }
    for (let done = 0; done < ids.length; done++) {
      // Later documents often have higher values. Starting with the likely best spares work on the heap.
      const at = this.ranking.tieDirection === 1 ? done : ids.length - 1 - done;
      if (this.pace.isDue(MATCH_NS)) yield;
      if (vectors?.countAt(ids[at]) === 0) continue;
      this.#total++;
      if (this.count > 0) this.#offer(segment, ids[at], matches.scores === undefined ? 0 : matches.scores[at]);
    }
  }

  *hits(): Work<Hits> {
    const { order } = this.request;
    const best: Hit[] = [];
    let longBytes = 0;
    for (const { segment, id, key, writtenAt, score } of yield* this.#best.drain()) {
      const version = segment.versions[id] >>> 0;
      const sortValue = order.by === 'field' ? segment.sortValue(id, order.field) : undefined;
      const bytes = isLong(sortValue) ? sortValue.length : 0;
      longBytes += bytes;
      if (longBytes > SORTED_BYTES_MAX) throw overLimit('the sorted text of the hits', SORTED_BYTES_MAX, 'bytes');
      const distances = this.plan.distances.map((near) => this.#distance(segment, id, near));
      best.push({ key, version, writtenAt, score, sortValue, distances });
      if (this.pace.isDue(400 + bytes)) yield;
    }
    return { total: this.#total, best };
  }

  #offer(segment: Segment, id: number, score: number): void {
    const { ranking } = this;
    const { order } = ranking;
    const { last } = this.#best;
    if (last !== this.#last) [this.#last, this.#lastValue] = [last, last && this.#valueOf(last)];
    const lastValue = this.#lastValue;
    let value: SortValue = score;
    if (order.by === 'distance') {
      const distance = this.#distance(segment, id, this.plan.distances[order.yields]);
      value = Number.isNaN(distance) ? undefined : distance;
    } else if (order.by === 'field' && typeof lastValue === 'string') {
      // Comparing the bytes is cheaper than making a string.
      const strings = segment.sortStrings[order.field.position];
      if (!strings.has(id)) return;
      const difference = strings.compare(id, lastValue) * ranking.valueDirection;
      this.pace.spend(lastValue.length);
      if (difference > 0) return;
      value = difference === 0 ? lastValue : strings.textAt(id);
    } else if (order.by === 'field') {
      value = segment.sortValue(id, order.field);
    }
    if (last !== undefined) {
      const later = (segment.writtenAt[id] - last.writtenAt) * ranking.tieDirection;
      if ((ranking.compareValues(value, lastValue) || later) > 0) return;
    }
    this.#best.offer(new Candidate(segment, id, score, isLong(value) ? IN_SEGMENT : value));
  }

  #valueOf({ segment, id, value }: Candidate): SortValue {
    if (value !== IN_SEGMENT) return value;
    const { order } = this.ranking;
    assert(order.by === 'field');
    const text = segment.sortStrings[order.field.position].textAt(id);
    this.pace.spend(text.length);
    return text;
  }

  #distance(segment: Segment, id: number, near: Near | undefined): number {
    if (near === undefined) return Number.NaN;
    const column = segment.vectors[near.field.position];
    this.pace.spend(column.distanceNs(id));
    return column.distance(id, near);
  }
}

function isLong(value: SortValue): value is string {
  return typeof value === 'string' && value.length > HELD_STRING_BYTES_MAX;
}
