/** Whether a key has changed since it was read. */
import type { CommandDone, Keys } from '../../cluster/executor/keys.js';
import type { Failure } from '../../cluster/failure.js';
import type { Address } from '../../cluster/ring/address.js';
import { decodeObject, encodeClock, type ObjectBytes } from '../../cluster/version/codec.js';
import { decodeCollection } from '../../cluster/version/collection.js';
import { newestKind } from '../../cluster/version/encoded.js';
import { COLLECTION, LARGE } from '../../cluster/version/kinds.js';
import { encodeRequest } from '../collections/key-function.js';
import { MOMENT } from '../collections/sample.js';
import type { Server } from '../server.js';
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

/** Reads how a key is. `done` may be called during this call. */
export function markKey(
  server: Server,
  keys: Keys,
  address: Address,
  done: (failure: Failure | undefined, mark: KeyMark) => void,
): void {
  keys.get(address, undefined, (_state, failure, object) => {
    const state = stateOf(server, address, object);
    if (failure !== undefined || object === undefined || newestKind(object) !== LARGE) return done(failure, { state });
    const answered: CommandDone = (failed, reply) => {
      const [, counter] = /^:(\d+)/.exec(reply?.toString('latin1') ?? '') ?? [];
      done(failed, { state, moment: counter === undefined ? server.node.hybridClock.next() : Number(counter) });
    };
    keys.command(address, encodeRequest([MOMENT], 2), answered, { isNext: true, isShared: false });
  });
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
