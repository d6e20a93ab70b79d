/** The cluster-wide rules for which keys are strict. They override each node's own configuration. Pure functions. */

import { fieldsOf, listOf, mapOf, TEXT, U8, U64 } from '../bytes/codecs.js';
import type { KeyspaceRow } from '../placement/keyspaces/keyspaces.js';

/** Maps strict prefixes to their N, longest prefix first. N = 0 marks a non-strict prefix nested in a strict one. */
export type Prefixes = ReadonlyMap<string, number>;

export interface StrictRules {
  /** Hybrid clock time of the last change, or 0 if none. */
  readonly id: number;
  readonly wanted: Prefixes;
  /**
   * Every prefix set in force since all nodes last agreed. Until they agree again, a strict key is served only if it
   * was strict in all of them.
   */
  readonly before: readonly Prefixes[];
  /** For each N, the id of the change that introduced strict keys with that N. */
  readonly bootstrapped: ReadonlyMap<number, number>;
}

export const NO_PREFIXES: Prefixes = new Map();
export const NO_RULES: StrictRules = { id: 0, wanted: NO_PREFIXES, before: [], bootstrapped: new Map() };

export const PREFIXES = mapOf(TEXT, U8);
export const RULES = fieldsOf<StrictRules>({
  id: U64,
  wanted: PREFIXES,
  before: listOf(PREFIXES),
  bootstrapped: mapOf(U8, U64),
});

/** HOT PATH. Returns the N of a key (binary string), or 0 if it is not strict. */
export function nOfKey(prefixes: Prefixes, key: string): number {
  for (const [prefix, n] of prefixes) if (key.startsWith(prefix)) return n;
  return 0;
}

export function prefixesOf(rows: readonly KeyspaceRow[]): Prefixes {
  return normalize(rows.map(({ prefix, n, strict }) => [prefix, strict === true ? n : 0]));
}

/**
 * Applies a local configuration change, from `before` to `now`, to the `shared` prefixes. Prefixes that the node never
 * configured are unaffected. A key stays strict while it is strict at any of the `others`, so that one start with an
 * old file cannot disable that for the cluster.
 */
export function withChanges(
  shared: Prefixes,
  before: Prefixes,
  now: Prefixes,
  others: readonly Prefixes[] = [],
): Prefixes {
  const changed = new Map(shared);
  for (const prefix of before.keys()) if (!now.has(prefix)) changed.delete(prefix);
  for (const [prefix, n] of now) if (before.get(prefix) !== n) changed.set(prefix, n);
  for (const [prefix, n] of shared) {
    if (n > 0 && !changed.get(prefix) && others.some((other) => other.get(prefix))) changed.set(prefix, n);
  }
  for (const prefix of endedPrefixes(shared, normalize([...changed]))) {
    if (!others.some((other) => nOfKey(other, prefix) > 0)) continue;
    if (shared.has(prefix)) changed.set(prefix, nOfKey(shared, prefix));
    else changed.delete(prefix);
  }
  // A strict prefix that stays keeps its exceptions.
  for (const prefix of endedPrefixes(normalize([...changed]), shared)) {
    if (shared.has(prefix) && nOfKey(now, prefix) === 0) changed.set(prefix, 0);
  }
  return normalize([...changed]);
}

/** The prefixes whose keys are strict in `before`, but not in `after`. */
export function endedPrefixes(before: Prefixes, after: Prefixes): string[] {
  return [...before.keys(), ...after.keys()].filter((key) => nOfKey(before, key) > 0 && nOfKey(after, key) === 0);
}

export function areSame(one: Prefixes, other: Prefixes): boolean {
  return one.size === other.size && [...one].every(([prefix, n]) => other.get(prefix) === n);
}

/** Returns the rules after a change. `isAgreed` is true if all nodes agreed on the previous rules. */
export function changedRules(rules: StrictRules, isAgreed: boolean, wanted: Prefixes, id: number): StrictRules {
  const ns = [...wanted.values()].filter((n) => n > 0);
  return {
    id,
    wanted,
    before: [...(isAgreed ? [] : rules.before), rules.wanted],
    bootstrapped: new Map(ns.map((n) => [n, rules.bootstrapped.get(n) ?? id])),
  };
}

/** Sorts longest first, and drops non-strict prefixes that are not nested in a strict one. */
function normalize(all: readonly (readonly [string, number])[]): Prefixes {
  const isWithin = (prefix: string): boolean => all.some(([outer, n]) => n > 0 && prefix.startsWith(outer));
  return new Map(all.filter(([prefix]) => isWithin(prefix)).sort(([one], [other]) => other.length - one.length));
}
