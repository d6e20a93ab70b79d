/** The settings that must be equal at all sites. Pure. */

import type { KeyspaceRow, Keyspaces } from '../placement/keyspaces/keyspaces.js';
import { patternsText } from '../placement/pattern-state.js';

const STRICT = 'strict=yes';

function modeOf({ isLocal, strict, reconcile }: KeyspaceRow): string {
  return isLocal ? 'link=no' : strict ? STRICT : `reconcile=${reconcile}`;
}

/** The keyspaces whose mode differs from that of the enclosing one. Sites may differ in all others. */
export function boundaries(keyspaces: Keyspaces): KeyspaceRow[] {
  return keyspaces
    .rows()
    .filter((row) => row.prefix === '' || modeOf(keyspaces.of(row.prefix.slice(0, -1))) !== modeOf(row));
}

/** The prefixes that need a home. */
export function strictPrefixes(keyspaces: Keyspaces): string[] {
  return boundaries(keyspaces).flatMap((row) => (modeOf(row) === STRICT ? row.prefix : []));
}

/** Names no empty list of placement patterns, because the text must equal that of an earlier release. */
export function settingsText(
  keyspaces: Keyspaces,
  valueBytesMax: number,
  databaseCount: number,
  patterns: readonly string[] = [],
): string {
  const texts = boundaries(keyspaces).map((row) => `${JSON.stringify(row.prefix)} ${modeOf(row)}`);
  const placement = patterns.length === 0 ? [] : [`placement-patterns ${patternsText(patterns)}`];
  return [`databases ${databaseCount}`, `value-max-len ${valueBytesMax}`, ...texts.sort(), ...placement].join(', ');
}

/**
 * The text has the default `value-max-len` of earlier releases, which must find it equal to theirs. So the two defaults
 * count as the same, and `site-sizes.ts` finds the limit that applies.
 */
export function areSameSettings(one: string, other: string): boolean {
  const [first, second] = [one, other].map((text) =>
    text.replace(/^(databases \d+, value-max-len) 16777216,/, '$1 1048576,'),
  );
  return first === second;
}

export function differInPatterns(one: string, other: string): boolean {
  const [first, second] = [one, other].map((text) => /, placement-patterns [^,]*$/.exec(text)?.[0]);
  return first !== second;
}
