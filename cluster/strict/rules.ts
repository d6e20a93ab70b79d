/** Which keys are strict. All nodes share these rules, whatever their own configuration says. Pure. */

import { fieldsOf, listOf, mapOf, TEXT, U8, U64 } from '../bytes/codecs.js';
import type { KeyspaceRow } from '../placement/keyspaces/keyspaces.js';

/** The N of strict prefixes, the longest first. 0: a prefix within one of these whose keys are not strict. */
export type Prefixes = ReadonlyMap<string, number>;

export interface StrictRules {
  /** The hybrid time of the last change. 0: there was none. */
  readonly id: number;
  readonly wanted: Prefixes;
  /** What has held since all nodes last agreed. Until they do again, only keys are served that were strict all that time. */
  readonly before: readonly Prefixes[];
  /** By N: the change since which there are strict keys with it. */
  readonly founded: ReadonlyMap<number, number>;
}

export const NO_PREFIXES: Prefixes = new Map();
export const NO_RULES: StrictRules = { id: 0, wanted: NO_PREFIXES, before: [], founded: new Map() };

export const PREFIXES = mapOf(TEXT, U8);
export const RULES = fieldsOf<StrictRules>({
  id: U64,
  wanted: PREFIXES,
  before: listOf(PREFIXES),
  founded: mapOf(U8, U64),
});

/** HOT PATH. The N of a key (binary string); 0: it is not strict. */
export function nOfKey(prefixes: Prefixes, key: string): number {
  for (const [prefix, n] of prefixes) if (key.startsWith(prefix)) return n;
  return 0;
}

export function prefixesOf(rows: readonly KeyspaceRow[]): Prefixes {
  return tidy(rows.map(({ prefix, n, strict }) => [prefix, strict === true ? n : 0]));
}

/**
 * `shared`, with what a configuration says otherwise than it did. So a node that knows nothing of a prefix leaves it alone. A prefix stays strict as
 * long as one of the `others` has it: a single start with an old file must not take that from all.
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
  return tidy([...changed]);
}

export function areSame(one: Prefixes, other: Prefixes): boolean {
  return one.size === other.size && [...one].every(([prefix, n]) => other.get(prefix) === n);
}

/** The rules after a change. `isSettled`: all nodes have agreed on those before. */
export function changedRules(rules: StrictRules, isSettled: boolean, wanted: Prefixes, id: number): StrictRules {
  const ns = [...wanted.values()].filter((n) => n > 0);
  return {
    id,
    wanted,
    before: [...(isSettled ? [] : rules.before), rules.wanted],
    founded: new Map(ns.map((n) => [n, rules.founded.get(n) ?? id])),
  };
}

/** In their order, without those that say nothing. */
function tidy(all: readonly (readonly [string, number])[]): Prefixes {
  const isWithin = (prefix: string): boolean => all.some(([outer, n]) => n > 0 && prefix.startsWith(outer));
  return new Map(all.filter(([prefix]) => isWithin(prefix)).sort(([one], [other]) => other.length - one.length));
}
