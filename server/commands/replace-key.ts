/** For commands that store their result as a collection. */
import type { Keys } from '../../cluster/executor/keys.js';
import type { Failure } from '../../cluster/failure.js';
import type { Address } from '../../cluster/ring/address.js';
import type { Element } from '../../cluster/version/collection.js';
import { newElement } from '../collections/new-element.js';
import { type ErrorText, functionStep } from './on-key.js';
import { modifyStep, type Steps } from './steps.js';

/** How many items are written with one request. */
const ITEMS_A_REQUEST = 1_000;

/** How items get into a collection. */
export interface Adding<T> {
  readonly command: string;
  /** What the command takes for one item. */
  words(item: T): readonly string[];
  /** What it makes of it. */
  element(item: T): Element;
}

export const AS_MEMBERS: Adding<string> = {
  command: 'sadd',
  words: (name) => [name],
  element: (name) => newElement(name),
};

export const AS_LIST: Adding<string | undefined> = {
  command: 'rpush',
  words: (value = '') => [value],
  element: (value = '') => newElement('', Buffer.from(value, 'latin1')),
};

/** Replaces whatever a key holds by a collection of these items; by nothing if there are none. No member of a set may be there twice. */
export function* replaceStep<T>(
  keys: Keys,
  address: Address,
  adding: Adding<T>,
  items: readonly T[],
): Steps<Failure | ErrorText | undefined> {
  const { failure } = yield* modifyStep(keys, address, { kind: 'delete', context: undefined });
  if (failure !== undefined) return failure;
  for (let at = 0; at < items.length; at += ITEMS_A_REQUEST) {
    // In a transaction all but the first ones go straight to their rows.
    const begun = at === 0 ? undefined : keys.openKey(address);
    if (begun !== undefined) {
      begun.copyLater(elementsFrom(at, items, adding));
      return undefined;
    }
    const words = items.slice(at, at + ITEMS_A_REQUEST).flatMap(adding.words);
    const done = yield* functionStep(keys, address, [adding.command, address.key, ...words]);
    if (!Buffer.isBuffer(done)) return done;
  }
  return undefined;
}

function* elementsFrom<T>(from: number, items: readonly T[], adding: Adding<T>): Generator<Element, void> {
  for (let at = from; at < items.length; at++) yield adding.element(items[at]);
}
