import type { ChaosResult } from './run-chaos.js';

const VIOLATIONS_SHOWN = 20;

/** Formats the result of a chaos run as lines of text. */
export function reportOf(result: ChaosResult): string[] {
  const { tally, done, keys, convergedInMs, violations } = result;
  const errors = [...tally.errors].sort(([, a], [, b]) => b - a);
  const errorCount = errors.reduce((sum, [, count]) => sum + count, 0);
  const faultSummary = [...done].map(([kind, count]) => `${count} ${kind}`).join(', ') || 'nothing';
  return [
    `${tally.ops} operations on ${keys} keys, ${tally.acknowledged} writes acknowledged, under ${faultSummary}`,
    `${errorCount} errors${errorCount > 0 ? ':' : ''}`,
    ...errors.map(([kind, count]) => `  ${count} ${kind.name}: ${kind.allowed ?? 'not allowed'}`),
    `longest wait for a reply: ${Math.round(tally.longestMs)} ms, at ${(tally.longestAtMs / 1000).toFixed(1)} s`,
    `longest wait at a fault-free node: ${Math.round(tally.longestHealthyMs)} ms, at ${(tally.longestHealthyAtMs / 1000).toFixed(1)} s`,
    convergedInMs === undefined ? 'not healed' : `healed ${(convergedInMs / 1000).toFixed(1)} s after the last fault`,
    violations.length === 0
      ? 'no violation: every acknowledged write is there or superseded, all replicas are equal'
      : `${violations.length} VIOLATIONS`,
    ...violations.slice(0, VIOLATIONS_SHOWN).map((violation) => `  ${violation}`),
  ];
}
