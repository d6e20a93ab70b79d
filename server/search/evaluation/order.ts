/** The order of hits. It is total, so every node gives the same pages. */

import type { Order, SearchRequest } from '../query/request.js';
import { Pace, type Work } from '../work.js';
import { Best } from './best.js';
import type { Hit, Hits } from './hits.js';

/** What a hit is ordered by. Never NaN. The values of one order have one type. */
export type SortValue = number | string | undefined;

/** Compares by value, then by the time of the latest write, then by key. `DESC` reverses all three. */
export class Ranking {
  /** 1 if ascending, and otherwise -1. */
  readonly valueDirection: number;
  readonly tieDirection: number;

  constructor(readonly order: Order) {
    this.tieDirection = order.by !== 'score' && order.isDescending ? -1 : 1;
    this.valueDirection = order.by === 'score' ? -1 : this.tieDirection;
  }

  readonly compareHits = (a: Hit, b: Hit): number =>
    this.compareValues(this.#valueOf(a), this.#valueOf(b)) || this.compareTies(a, b);

  /** Missing values are last in both directions. */
  compareValues(a: SortValue, b: SortValue): number {
    if (a === b) return 0;
    if (a === undefined) return 1;
    if (b === undefined) return -1;
    return a < b ? -this.valueDirection : this.valueDirection;
  }

  compareTies(a: Pick<Hit, 'writtenAt' | 'key'>, b: Pick<Hit, 'writtenAt' | 'key'>): number {
    if (a.writtenAt !== b.writtenAt) return a.writtenAt < b.writtenAt ? -this.tieDirection : this.tieDirection;
    if (a.key === b.key) return 0;
    return a.key < b.key ? -this.tieDirection : this.tieDirection;
  }

  #valueOf(hit: Hit): SortValue {
    const { order } = this;
    if (order.by === 'score') return hit.score;
    if (order.by === 'field') return hit.sortValue;
    return Number.isNaN(hit.distances[order.yields]) ? undefined : hit.distances[order.yields];
  }
}

/** The order of `Hits.best`. */
export function rankingOf({ nearest, order }: SearchRequest): Ranking {
  return new Ranking(nearest === undefined ? order : { by: 'distance', yields: nearest.yields, isDescending: false });
}

/** How many of the best hits determine the page. */
export function wantedHits({ nearest, offset, limit }: SearchRequest): number {
  if (limit === 0) return 0;
  return nearest === undefined ? offset + limit : nearest.count;
}

/** Merges the results for disjoint sets of documents, and keeps `count` hits. Associative and commutative. */
export function* mergeHits(request: SearchRequest, parts: readonly Hits[], count: number): Work<Hits> {
  const { compareHits } = rankingOf(request);
  const pace = new Pace();
  const places = parts.map(() => 0);
  const best: Hit[] = [];
  while (best.length < count) {
    let next: Hit | undefined;
    let source = 0;
    for (let part = 0; part < parts.length; part++) {
      const hit = parts[part].best.at(places[part]);
      if (hit === undefined || (next !== undefined && compareHits(hit, next) >= 0)) continue;
      next = hit;
      source = part;
    }
    if (next === undefined) break;
    best.push(next);
    places[source]++;
    if (pace.isDue(50 * parts.length)) yield;
  }
  return { total: parts.reduce((sum, { total }) => sum + total, 0), best };
}

/** Applies the count of `KNN`, the request's order and `LIMIT` to the hits of all documents. */
export function* pageOf(request: SearchRequest, merged: Hits): Work<{ total: number; hits: readonly Hit[] }> {
  const { nearest, offset, limit } = request;
  if (nearest === undefined) return { total: merged.total, hits: merged.best.slice(offset, offset + limit) };
  const pace = new Pace();
  const best = new Best(offset + limit, new Ranking(request.order).compareHits, pace);
  for (const hit of merged.best.slice(0, nearest.count)) {
    best.offer(hit);
    if (pace.isDue(0)) yield;
  }
  return { total: Math.min(merged.total, nearest.count), hits: (yield* best.drain()).slice(offset) };
}
