import type { Failure } from '../../failure.js';
import type { Address } from '../../ring/address.js';
import type { RowGroup } from '../../versioning/row-group.js';
import { type Durability, PENDING, STORED, type StoreAnswer, type WriteWaiter } from '../cache/waiters.js';
import type { StoredRows } from './lots.js';
import type { Replica } from './replica.js';

/** How often keys are loaded that leave memory again while the others are. */
const TRIES_MAX = 8;
export const NO_ROOM: Failure = { code: 'Overloaded', reason: 'the keys of one write do not fit into memory together' };

/**
 * For a write of several keys: loads those that are not in memory. Calls `done` in a turn in which `peek` knows all of
 * them, or with the reason why that can't be.
 */
export function whenKnown(
  replica: Pick<Replica, 'peek' | 'load'>,
  addresses: readonly Address[],
  done: (failure: Failure | undefined) => void,
  tries = TRIES_MAX,
): void {
  const unknown = addresses.filter((address) => replica.peek(address) === undefined);
  if (unknown.length === 0 || tries === 0) {
    done(unknown.length === 0 ? undefined : NO_ROOM);
    return;
  }
  let missing = unknown.length;
  let failure: Failure | undefined;
  const loaded = (fault: Failure | undefined): void => {
    failure ??= fault;
    if (--missing > 0) return;
    if (failure === undefined) whenKnown(replica, addresses, done, tries - 1);
    else done(failure);
  };
  for (const address of unknown) replica.load(address, { loaded });
}

/** As `Replica.writeTogether` where it merges, whether or not the keys are in memory. The objects are copied. */
export function mergeTogether(
  replica: Replica,
  rows: RowGroup,
  durability: Durability,
  waiter: WriteWaiter,
): StoreAnswer {
  const answer = replica.writeTogether(rows, true, durability, waiter);
  if (answer !== undefined) return answer;
  const { addresses, objects, isWhole } = rows;
  const copies = { addresses, objects: objects.map((object) => Buffer.from(object)), isWhole };
  const merge = (stored?: StoredRows): boolean => {
    const later = replica.writeTogether(copies, true, durability, waiter, stored);
    if (later === STORED) waiter.stored(undefined);
    return later !== undefined;
  };
  const load = (): void =>
    whenKnown(replica, addresses, (failure) => {
      if (failure !== undefined || !merge()) waiter.stored(failure ?? NO_ROOM);
    });
  const isRead = replica.lots.read(copies, (stored) => {
    if (stored === undefined || !merge(stored)) load();
  });
  if (!isRead) load();
  return PENDING;
}
