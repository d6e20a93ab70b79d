/** HOT PATH. Whether one term, number or place satisfies a condition. */

import { distance } from 'fastest-levenshtein';
import { distanceBetween, distanceOfLatitudes } from '../../datatypes/geo/distances.js';
import type { Pattern, Query } from '../query/query.js';

export interface TermTest {
  readonly match: Pattern['match'] | 'fuzzy';
  /** Binary string. */
  readonly text: string;
  readonly editsMax: number;
  passes(term: string): boolean;
}

const PATTERNS: Readonly<Record<Pattern['match'], (term: string, text: string) => boolean>> = {
  whole: (term, text) => term === text,
  prefix: (term, text) => term.startsWith(text),
  suffix: (term, text) => term.endsWith(text),
  infix: (term, text) => term.includes(text),
};

export function patternTest({ match, text }: Pattern): TermTest {
  const matches = PATTERNS[match];
  return { match, text, editsMax: 0, passes: (term) => matches(term, text) };
}

/** The Levenshtein distance counts characters, not bytes. */
export function fuzzyTest(text: string, editsMax: number): TermTest {
  const word = decoded(text);
  const passes = (term: string) => {
    const other = decoded(term);
    return Math.abs(other.length - word.length) <= editsMax && distance(word, other) <= editsMax;
  };
  return { match: 'fuzzy', text, editsMax, passes };
}

function decoded(text: string): string {
  return /[\x80-\xff]/.test(text) ? Buffer.from(text, 'latin1').toString() : text;
}

/** Estimates the time of `passes`. */
export function testNs({ match }: TermTest, termBytes: number): number {
  return 100 + termBytes * (match === 'fuzzy' ? 10 + (termBytes >> 3) : 2);
}

export function isInRange(range: Extract<Query, { kind: 'range' }>, value: number): boolean {
  return (
    (range.excludesMin ? value > range.min : value >= range.min) &&
    (range.excludesMax ? value < range.max : value <= range.max)
  );
}

export function isInRadius(circle: Extract<Query, { kind: 'radius' }>, longitude: number, latitude: number): boolean {
  // Most places are ruled out without trigonometry.
  if (distanceOfLatitudes(circle.latitude, latitude) > circle.radiusMeters) return false;
  return distanceBetween(circle, { longitude, latitude }) <= circle.radiusMeters;
}
