/** Whether a key has changed since it was read. */
import type { Keys } from '../../cluster/executor/keys.js';
import type { Address } from '../../cluster/ring/address.js';
import { decodeObject, encodeClock, type ObjectBytes } from '../../cluster/versioning/codec.js';
import { decodeCollection } from '../../cluster/versioning/collection.js';
import { newestKind } from '../../cluster/versioning/encoded.js';
import { COLLECTION, LARGE } from '../../cluster/versioning/kinds.js';
import { MOMENT } from '../datatypes/sample.js';
import { inspect, readRow } from './key-access.js';
import type { Steps } from './program.js';
import type { Server } from './server.js';
import { shownString } from './shown-sibling.js';

/** The state of a key that no replica holds. */
export const NOTHING = '';
const THERE = '+';

/** A text that is equal as long as the replicas hold the same versions, and the key is still visible or still not. */
export function stateOf(server: Server, address: Address, object: ObjectBytes | undefined): string {
  if (object === undefined) return NOTHING;
  const shown = shownString(server, address, object) === undefined ? '-' : THERE;
  return shown + encodeClock(decodeObject(object).clock).toString('latin1');
}

export function isThere(state: string): boolean {
  return state.startsWith(THERE);
}

/** How a key was when it was read. */
export interface KeyMark {
  readonly state: string;
  /** Of a large collection, whose elements change without its own row and so without its state: see `MOMENT`. */
  readonly moment?: number;
}

/** Reads the state of a key. */
export function* markKey(server: Server, keys: Keys, address: Address): Steps<KeyMark> {
  const object = yield* readRow(keys, address);
  const state = stateOf(server, address, object);
  if (object === undefined || newestKind(object) !== LARGE) return { state };
  const [, counter] = /^:(\d+)/.exec((yield* inspect(keys, address, [MOMENT], false)).toString('latin1')) ?? [];
  return { state, moment: counter === undefined ? server.node.hybridClock.next() : Number(counter) };
}

/**
 * Whether elements of a large collection were written since it was marked. `object`: as a transaction has it.
 */
export function hasNewElements(
  within: Keys,
  address: Address,
  object: ObjectBytes | undefined,
  { moment }: KeyMark,
): boolean {
  if (moment === undefined || object === undefined) return false;
  const [newest] = decodeObject(object).siblings;
  if (newest?.kind !== LARGE && newest?.kind !== COLLECTION) return false;
  // What operations of other clients have changed in the same transaction has no rows yet.
  const open = within.isOpen(address) ? within.openKey(address, []) : undefined;
  if (open !== undefined && open.live.log.length > 0) return true;
  const clock = newest.kind === LARGE ? within.elementsSeen(address) : decodeCollection(newest.value).clock;
  return [...clock.values()].some((counter) => counter > moment);
}
