/** What transactions of a simulated run do with their keys, and what must come of it. */

import type { Keys } from '../../cluster/executor/keys.js';
import { appendUpdate } from '../../cluster/updates/string-operations.js';
import { decodeObject } from '../../cluster/versioning/codec.js';
import { foldSiblings } from '../../cluster/versioning/folded.js';
import { wrongSum } from './balances.js';
import { circleIn, type Lists, type Transaction, wrongLists } from './contradictions.js';
import type { Prng } from './prng.js';
import { DB } from './row-name.js';

/** What a transaction is to do. */
export interface Plan {
  readonly name: string;
  /** It reads all of these. */
  readonly keys: readonly string[];
  /** It writes these. */
  readonly adds: readonly string[];
}

export interface Load {
  /** How many keys a transaction has, and how many of them it writes, drawn for each. */
  readonly draw: (chance: Prng) => readonly [keys: number, adds: number];
  /** Writes to a key, of which the siblings `held` were read. */
  readonly write: (within: Keys, key: string, plan: Plan, held: readonly string[]) => void;
  /**
   * What is wrong at the end, in words. `isSteady`: all nodes could reach each other all the time, so that one transaction
   * came after the other.
   */
  readonly judge: (transactions: readonly Transaction[], final: Lists, isSteady: boolean) => readonly string[];
}

const LENGTH_MAX = 2 ** 20;

/** Each adds its name to lists. As an application does it that merges siblings, so nothing may ever be lost. */
const MERGED: Load = {
  draw: (chance) => {
    const keys = chance.between(2, 3);
    return [keys, keys];
  },
  write(within, key, { name }, held) {
    const value = Buffer.from([...namesIn(held), name].join(' '));
    within.put(addressOf(within, key), undefined, { tombstone: false, expiryMs: 0, value }, undefined, () => undefined);
  },
  judge: (transactions, final, isSteady) => [
    ...wrongLists(transactions, final),
    ...(isSteady ? orders(transactions, final) : []),
  ],
};

/** `APPEND` to one key, to both or to none. It replaces all siblings, so nothing may be lost only while nodes see each other. */
const APPENDED: Load = {
  draw: (chance) => [2, chance.below(3)],
  write(within, key, { name }) {
    const change = appendUpdate(Buffer.from(`${name} `), LENGTH_MAX);
    within.modify(addressOf(within, key), change, undefined, () => undefined);
  },
  judge: (transactions, final, isSteady) => {
    const wrong = wrongLists(transactions, final);
    return isSteady ? [...wrong, ...orders(transactions, final)] : wrong.filter((each) => each.startsWith('twice'));
  },
};

/** The first key gets what the second loses. Increments merge, so the sum is the same whatever happens. */
const MOVED: Load = {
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
  judge: (_transactions, final) => {
    const wrong = wrongSum(new Map([...final].map(([key, [balance]]) => [key, balance])));
    return wrong === undefined ? [] : [wrong];
  },
};

export const LOADS = { merged: MERGED, appended: APPENDED, moved: MOVED } as const;

/** The siblings of a key, as text. */
export function read(keys: Keys, key: string): Promise<readonly string[]> {
  return new Promise((resolve) => {
    keys.get(addressOf(keys, key), undefined, (_state, _failure, object) => {
      const siblings = object === undefined ? [] : foldSiblings(decodeObject(object).siblings, 0);
      resolve(siblings.map(({ value }) => value.toString()));
    });
  });
}

/** All names in some siblings: those of the newest as they stand there, and then what else the others have. */
export function namesIn(siblings: readonly string[]): readonly string[] {
  const [names = [], ...others] = siblings.map((text) => text.split(' ').filter(Boolean));
  const more = new Set(others.flat().filter((name) => !names.includes(name)));
  return [...names, ...more];
}

function orders(transactions: readonly Transaction[], final: Lists): string[] {
  const circle = circleIn(transactions, final);
  return circle === undefined ? [] : [`wrong order: ${circle}`];
}

function addressOf(keys: Keys, key: string) {
  return keys.addressOf(DB, Buffer.from(key));
}
