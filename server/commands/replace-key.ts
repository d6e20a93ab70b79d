/** Stores a command's result as a collection in a destination key. */
import type { Keys } from '../../cluster/executor/keys.js';
import type { Address } from '../../cluster/ring/address.js';
import type { Element } from '../../cluster/versioning/collection.js';
import type { NamedFunction } from '../datatypes/key-function.js';
import { newElement } from '../datatypes/new-element.js';
import { PUSHES } from '../types/list/commands/lpush-lpop.js';
import { memberCommands } from '../types/set/commands/sadd-srem-smembers.js';
import { zaddCommands } from '../types/sorted-set/commands/zadd-zincrby-zrem.js';
import type { Member } from '../types/sorted-set/sorted-set.js';
import { callFunction, functionOf } from './function-call.js';
import { DELETE, update } from './key-access.js';
import type { Steps } from './program.js';

const ITEMS_PER_REQUEST = 1_000;
const SCORE_BYTES = 8;

/** Describes how to insert items into one type of collection. */
interface Inserter<T> {
  readonly command: NamedFunction;
  /** Returns the command's arguments for one item. */
  args(item: T): readonly string[];
  /** Returns the element that the command would store for the item. */
  element(item: T): Element;
}

export const AS_MEMBERS: Inserter<string> = {
  command: functionOf(memberCommands, 'sadd'),
  args: (name) => [name],
  element: (name) => newElement(name),
};

export const AS_LIST: Inserter<string | undefined> = {
  command: PUSHES.RIGHT,
  args: (value = '') => [value],
  element: (value = '') => newElement('', Buffer.from(value, 'latin1')),
};

/** Inserts the items as sorted set members. */
export const AS_SCORED: Inserter<Member> = {
  command: functionOf(zaddCommands, 'zadd'),
  args: ({ name, score }) => [String(score), name],
  element({ name, score }) {
    const value = Buffer.allocUnsafe(SCORE_BYTES);
    // Adding 0 normalizes -0 to 0.
    value.writeDoubleLE(score + 0);
    return newElement(name, value);
  },
};

/**
 * Replaces the key by a collection of these items, or deletes it if there are none. Members must be distinct. Returns
 * their number.
 */
export function* replaceKey<T>(
  keys: Keys,
  address: Address,
  inserter: Inserter<T>,
  items: readonly T[],
): Steps<number> {
  yield* update(keys, address, DELETE);
  for (let at = 0; at < items.length; at += ITEMS_PER_REQUEST) {
    // In a transaction, items after the first batch bypass the command and are written directly to element rows.
    const loaded = at === 0 ? undefined : keys.openKey(address);
    if (loaded !== undefined) {
      loaded.copyLater(elementsFrom(at, items, inserter));
      break;
    }
    yield* callFunction(keys, address, [
      inserter.command,
      ...items.slice(at, at + ITEMS_PER_REQUEST).flatMap(inserter.args),
    ]);
    yield;
  }
  return items.length;
}

function* elementsFrom<T>(from: number, items: readonly T[], inserter: Inserter<T>): Generator<Element, void> {
  for (let at = from; at < items.length; at++) yield inserter.element(items[at]);
}
