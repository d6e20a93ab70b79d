/** RedisJSON first finds where a path leads, and then writes to these locations, whatever they hold by then. Pure. */

import type { Match } from './path-matches.js';
import { compareText, isContainer } from './value.js';

/** The member names and indexes on the way from the root. */
export type Location = readonly string[];

/** Also a member name that looks like one counts as an index. */
const INDEX = /^\d+$/;

export function indexIn(step: string): number | undefined {
  return INDEX.test(step) ? Number(step) : undefined;
}

/** Call before the first write, which may erase names from the matched values. */
export function locationOf({ parent, index }: Match): Location {
  if (parent === undefined || !isContainer(parent.value)) return [];
  return [...locationOf(parent), parent.value.names?.[index] ?? `${index}`];
}

/**
 * Returns the indexes of the matches in the order in which arrays are changed: children before their parent, names
 * before indexes, and higher indexes first.
 */
export function mutationOrder(matches: readonly Match[]): number[] {
  const locations = matches.length > 1 ? matches.map(locationOf) : [];
  return [...matches.keys()].sort((a, b) => compareLocations(locations[a], locations[b]));
}

function compareLocations(a: Location, b: Location): number {
  for (let at = 0; at < a.length && at < b.length; at++) {
    if (a[at] === b[at]) continue;
    const [left, right] = [indexIn(a[at]), indexIn(b[at])];
    if (left === undefined) return right === undefined ? compareText(a[at], b[at]) : -1;
    return right === undefined ? 1 : right - left || compareText(a[at], b[at]);
  }
  return b.length - a.length;
}
