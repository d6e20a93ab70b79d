/** The workloads of the transaction simulation, each with its invariant. */

import type { Keys } from '../../cluster/executor/keys.js';
import { appendUpdate } from '../../cluster/updates/string-operations.js';
import { decodeObject } from '../../cluster/versioning/codec.js';
import { foldSiblings } from '../../cluster/versioning/folded.js';
import { checkSum } from './balances.js';
import type { Prng } from './prng.js';
import { DB } from './row-name.js';
import { checkLists, findCycle, type Lists, type Transaction } from './serializability.js';

/** The keys that one transaction accesses. */
export interface Plan {
  readonly name: string;
  /** The keys to read. */
  readonly keys: readonly string[];
  /** The keys to write. */
  readonly adds: readonly string[];
}

export interface Workload {
  /** Picks how many keys a transaction reads and how many of them it writes. */
  readonly draw: (rng: Prng) => readonly [keys: number, adds: number];
  /** Writes to a key. `held` contains the siblings that the transaction read. */
  readonly write: (within: Keys, key: string, plan: Plan, held: readonly string[]) => void;
  /**
   * Returns the violations in the final state. `isSteady` means that all nodes stayed connected, so the transactions
   * must be serializable.
   */
  readonly check: (transactions: readonly Transaction[], final: Lists, isSteady: boolean) => readonly string[];
}

const LENGTH_MAX = 2 ** 20;

/**
 * Each transaction adds its name to lists and merges siblings as an application would, so no write may ever be lost.
 */
const MERGED: Workload = {
  draw: (rng) => {
    const keys = rng.between(2, 3);
    return [keys, keys];
  },
  write(within, key, { name }, held) {
    const value = Buffer.from([...namesIn(held), name].join(' '));
    within.put(addressOf(within, key), undefined, { tombstone: false, expiryMs: 0, value }, undefined, () => undefined);
  },
  check: (transactions, final, isSteady) => [
    ...checkLists(transactions, final),
    ...(isSteady ? orderViolations(transactions, final) : []),
  ],
};

/**
 * `APPEND` to zero, one or two keys. It replaces all siblings, so writes may be lost unless all nodes stay connected.
 */
const APPENDED: Workload = {
  draw: (rng) => [2, rng.below(3)],
  write(within, key, { name }) {
    const change = appendUpdate(Buffer.from(`${name} `), LENGTH_MAX);
    within.modify(addressOf(within, key), change, undefined, () => undefined);
  },
  check: (transactions, final, isSteady) => {
    const wrong = checkLists(transactions, final);
    return isSteady
      ? [...wrong, ...orderViolations(transactions, final)]
      : wrong.filter((each) => each.startsWith('twice'));
  },
};

/** Transfers an amount from the second key to the first. Increments merge, so the sum is constant under any fault. */
const MOVED: Workload = {
  draw: () => [2, 2],
  write(within, key, { name, keys }) {
    const units = BigInt(name) + 1n;
    const change = {
      kind: 'increment',
      by: { units: key === keys[0] ? units : -units, scale: 0 },
      isFloat: false,
    } as const;
    within.modify(addressOf(within, key), change, undefined, () => undefined);
  },
  check: (_transactions, final) => {
    const wrong = checkSum(new Map([...final].map(([key, [balance]]) => [key, balance])));
    return wrong === undefined ? [] : [wrong];
  },
};

export const WORKLOADS = { merged: MERGED, appended: APPENDED, moved: MOVED } as const;

/** The siblings of a key, as text. */
export function read(keys: Keys, key: string): Promise<readonly string[]> {
  return new Promise((resolve) => {
    keys.get(addressOf(keys, key), undefined, (_state, _failure, object) => {
      const siblings = object === undefined ? [] : foldSiblings(decodeObject(object).siblings, 0);
      resolve(siblings.map(({ value }) => value.toString()));
    });
  });
}

/** Returns the names in the newest sibling, in order, followed by those found only in other siblings. */
export function namesIn(siblings: readonly string[]): readonly string[] {
  const [names = [], ...others] = siblings.map((text) => text.split(' ').filter(Boolean));
  const more = new Set(others.flat().filter((name) => !names.includes(name)));
  return [...names, ...more];
}

function orderViolations(transactions: readonly Transaction[], final: Lists): string[] {
  const cycle = findCycle(transactions, final);
  return cycle === undefined ? [] : [`wrong order: ${cycle}`];
}

function addressOf(keys: Keys, key: string) {
  return keys.addressOf(DB, Buffer.from(key));
}
