/**
 * What a node stores and announces about its placement patterns, and whose patterns prevail if two nodes differ. Pure.
 */
import { tryDecode } from '../bytes/byte-fields.js';
import { decode, encode, FLAG, fieldsOf, listOf, TEXT, U8, U32, where } from '../bytes/codecs.js';
import { PATTERNS_MAX, patternError } from '../ring/key-pattern.js';

/**
 * A node's patterns gain rank as it starts, stores rows and meets another node. Adopting those of a site ranks higher
 * still.
 */
export const RANK = { starting: 0, alone: 1, holding: 2, linked: 3 } as const;

export interface PatternState {
  /** Sorted, and without duplicates. */
  readonly patterns: readonly string[];
  /** Whether keys may have been placed by these patterns, so that they can never change. */
  readonly isFixed: boolean;
  readonly rank: number;
}

/** The state of a node or data directory from a release without patterns. */
export const WITHOUT_PATTERNS: PatternState = { patterns: [], isFixed: true, rank: RANK.linked };

export const PATTERN_LIST = where(
  listOf(TEXT, U8),
  (list) => list.length <= PATTERNS_MAX && !list.some(patternError),
  'invalid placement patterns',
);
const STATE = fieldsOf<PatternState>({ patterns: PATTERN_LIST, isFixed: FLAG, rank: U32 });

export function encodeState(state: PatternState): Buffer {
  return encode(STATE, state);
}

export function decodeState(bytes: Buffer): PatternState | undefined {
  return tryDecode(() => decode(STATE, bytes));
}

export function normalized(patterns: readonly string[]): string[] {
  return [...new Set(patterns)].sort();
}

export function patternsText(patterns: readonly string[]): string {
  return patterns.join(' ');
}

export function haveSamePatterns(a: Pick<PatternState, 'patterns'>, b: Pick<PatternState, 'patterns'>): boolean {
  return patternsText(a.patterns) === patternsText(b.patterns);
}

/**
 * Whether a node in state `b` should adopt the patterns of `a`. In a tie the fewer win, because dropping is easier than
 * adding.
 */
export function prevails(a: PatternState, b: PatternState): boolean {
  const order = Number(a.isFixed) - Number(b.isFixed) || a.rank - b.rank || b.patterns.length - a.patterns.length;
  return order === 0 ? patternsText(a.patterns) < patternsText(b.patterns) : order > 0;
}
