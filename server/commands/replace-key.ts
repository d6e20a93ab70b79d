/** For commands that store their result as a collection. */
import type { Keys } from '../../cluster/executor/keys.js';
import type { Address } from '../../cluster/ring/address.js';
import type { Element } from '../../cluster/versioning/collection.js';
import type { NamedFunction } from '../datatypes/key-function.js';
import { newElement } from '../datatypes/new-element.js';
import type { Member } from '../datatypes/sorted-set.js';
import { callFunction, functionOf } from './function-call.js';
import { DELETE, update } from './key-access.js';
import { PUSHES } from './lists/push-and-pop.js';
import type { Steps } from './program.js';
import { setCommands } from './sets/sets.js';
import { addingCommands } from './sorted-sets/adding.js';

/** How many items are written with one request. */
const ITEMS_A_REQUEST = 1_000;
const SCORE_BYTES = 8;

/** How items get into a collection. */
interface Adding<T> {
  readonly command: NamedFunction;
  /** What the command takes for one item. */
  words(item: T): readonly string[];
  /** What it makes of it. */
  element(item: T): Element;
}

export const AS_MEMBERS: Adding<string> = {
  command: functionOf(setCommands, 'sadd'),
  words: (name) => [name],
  element: (name) => newElement(name),
};

export const AS_LIST: Adding<string | undefined> = {
  command: PUSHES.RIGHT,
  words: (value = '') => [value],
  element: (value = '') => newElement('', Buffer.from(value, 'latin1')),
};

/** Members of a sorted set. */
export const AS_SCORED: Adding<Member> = {
  command: functionOf(addingCommands, 'zadd'),
  words: ({ name, score }) => [String(score), name],
  element({ name, score }) {
    const value = Buffer.allocUnsafe(SCORE_BYTES);
    // There is no -0.
    value.writeDoubleLE(score + 0);
    return newElement(name, value);
  },
};

/** Replaces the key by a collection of these items, or deletes it if there are none. Members must be distinct. Returns their number. */
export function* replaceKey<T>(keys: Keys, address: Address, adding: Adding<T>, items: readonly T[]): Steps<number> {
  yield* update(keys, address, DELETE);
  for (let at = 0; at < items.length; at += ITEMS_A_REQUEST) {
    // In a transaction all but the first ones go straight to their rows.
    const begun = at === 0 ? undefined : keys.openKey(address);
    if (begun !== undefined) {
      begun.copyLater(elementsFrom(at, items, adding));
      break;
    }
    yield* callFunction(keys, address, [
      adding.command,
      ...items.slice(at, at + ITEMS_A_REQUEST).flatMap(adding.words),
    ]);
    yield;
  }
  return items.length;
}

function* elementsFrom<T>(from: number, items: readonly T[], adding: Adding<T>): Generator<Element, void> {
  for (let at = from; at < items.length; at++) yield adding.element(items[at]);
}
