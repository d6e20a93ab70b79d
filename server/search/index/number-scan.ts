/** HOT PATH. Finds the documents of a segment that have a number in a range, or a place in a circle. */

import type { Condition } from '../evaluation/plan.js';
import { isInRadius, isInRange } from '../evaluation/value-tests.js';
import type { Pace, Work } from '../work.js';
import type { SegmentView } from './snapshot.js';

type Scanned = Extract<Condition, { kind: 'range' | 'radius' }>;

/** How many values are examined before a look at the pace. */
const BATCH_VALUES = 1000;

/** `within` has the candidates, which are visible. Undefined stands for all documents. */
export function* scanNumbers(
  view: SegmentView,
  condition: Scanned,
  within: readonly number[] | undefined,
  pace: Pace,
): Work<number[]> {
  const found: number[] = [];
  for (let next = 0; next < (within?.length ?? view.count);) {
    next = scanBatch(view, condition, within, next, found, pace);
    if (pace.isDue(0)) yield;
  }
  return found;
}

/** Returns the place of the next candidate. */
function scanBatch(
  view: SegmentView,
  condition: Scanned,
  within: readonly number[] | undefined,
  start: number,
  found: number[],
  pace: Pace,
): number {
  const { values, ends } = view.segment.numbers[condition.field.position];
  const count = within?.length ?? view.count;
  const range = condition.kind === 'range' ? condition : undefined;
  const circle = condition.kind === 'radius' ? condition : undefined;
  const min = range?.min ?? 0;
  const max = range?.max ?? 0;
  const foundBefore = found.length;
  let seen = 0;
  let next = start;
  for (; next < count && seen < BATCH_VALUES; next++) {
    const id = within === undefined ? next : within[next];
    const end = ends[id];
    let at = id === 0 ? 0 : ends[id - 1];
    seen += end - at;
    if (circle !== undefined) {
      while (at < end && !isInRadius(circle, values[at], values[at + 1])) at += 2;
    } else if (range !== undefined) {
      while (at < end && (values[at] < min || values[at] > max || !isInRange(range, values[at]))) at++;
    }
    if (at < end && (within !== undefined || view.isVisible(id))) found.push(id);
  }
  pace.spend(5 * (next - start) + (circle === undefined ? 3 : 50) * seen + 15 * (found.length - foundBefore));
  return next;
}
