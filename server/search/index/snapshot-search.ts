/** Answers a request from a snapshot, one segment at a time. */

import type { Hits, Statistics } from '../evaluation/hits.js';
import { type Condition, nameOf, Plan, scoredTermsOf } from '../evaluation/plan.js';
import { scorerOf } from '../evaluation/scorer.js';
import { Frequencies } from '../evaluation/statistics.js';
import type { SearchRequest } from '../query/request.js';
import { Pace, type Work } from '../work.js';
import { Collector } from './collector.js';
import { NOT_FOUND } from './hash-table.js';
import { Selection } from './selection.js';
import type { SegmentView, Snapshot } from './snapshot.js';
import { TermReader } from './term-reader.js';

/** Each level of a condition holds a list of matches. Deeper ones take a segment in parts, which bounds their memory. */
const LEVELS_PER_PART = 16;

export function* statisticsIn({ views, documents, length }: Snapshot, request: SearchRequest): Work<Statistics> {
  const pace = new Pace();
  const reader = new TermReader(request.definition.fields, pace);
  const conditions = scoredTermsOf(new Plan(request).condition);
  const frequencies = new Frequencies();
  for (const view of views) {
    const { dictionary } = view.segment;
    const counted = new Set<number>();
    for (const condition of conditions) {
      const { kind, space } = condition;
      const terms =
        kind === 'term' ? [dictionary.find(space, condition.text)] : yield* dictionary.expand(condition, pace);
      for (const term of terms) {
        if (pace.isDue(200)) yield;
        const count = term === NOT_FOUND || counted.has(term) ? 0 : reader.count(view, term);
        if (count === 0) continue;
        counted.add(term);
        frequencies.add(nameOf(space, dictionary.textOf(term)), count);
      }
    }
  }
  return { documents, length, frequencies: frequencies.byName };
}

export function* hitsIn(snapshot: Snapshot, request: SearchRequest, statistics: Statistics, count: number): Work<Hits> {
  const pace = new Pace();
  const plan = new Plan(request);
  if (count === 0 && plan.condition.kind === 'all' && request.nearest === undefined) {
    return { total: snapshot.documents, best: [] };
  }
  const reader = new TermReader(request.definition.fields, pace);
  const scorer = scorerOf(request, statistics);
  const collector = new Collector(request, plan, count, pace);
  const partCount = Math.ceil(depthOf(plan.condition) / LEVELS_PER_PART);
  for (const view of collector.ranking.tieDirection === 1 ? snapshot.views : snapshot.views.toReversed()) {
    const selection = new Selection(view, reader, pace);
    for (const part of partCount === 1 ? [undefined] : partsOf(view, partCount, pace)) {
      const matches = yield* selection.select(plan.condition, part, scorer);
      if (matches.ids.length > 0) yield* collector.add(view.segment, matches);
    }
  }
  return yield* collector.hits();
}

function depthOf(condition: Condition): number {
  if (condition.kind === 'not') return 1 + depthOf(condition.operand);
  const operands: readonly Condition[] = 'operands' in condition ? condition.operands : [];
  return 1 + operands.reduce((most, operand) => Math.max(most, depthOf(operand)), 0);
}

function partsOf(view: SegmentView, count: number, pace: Pace): number[][] {
  const ids = view.visibleIds();
  const length = Math.ceil(ids.length / count);
  pace.spend(10 * view.count);
  return Array.from({ length: count }, (_, part) => ids.slice(part * length, (part + 1) * length));
}
