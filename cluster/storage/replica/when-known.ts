import type { Failure } from '../../failure.js';
import type { Address } from '../../ring/address.js';
import type { RowGroup } from '../../versioning/row-group.js';
import { type Durability, PENDING, STORED, type StoreResult, type WriteWaiter } from '../cache/waiters.js';
import type { StoredRows } from './bulk-writes.js';
import type { Replica } from './replica.js';

/** Maximum load rounds, since loading some keys can evict others. */
const TRIES_MAX = 8;
export const KEYS_DO_NOT_FIT: Failure = {
  code: 'Overloaded',
  reason: 'the keys of one write do not fit into memory together',
};

/**
 * Loads the uncached keys of a multi-key write. Calls `done` at a moment when `peek` knows them all, or with a failure.
 */
export function whenKnown(
  replica: Pick<Replica, 'peek' | 'load'>,
  addresses: readonly Address[],
  done: (failure: Failure | undefined) => void,
  tries = TRIES_MAX,
): void {
  const unknown = addresses.filter((address) => replica.peek(address) === undefined);
  if (unknown.length === 0 || tries === 0) {
    done(unknown.length === 0 ? undefined : KEYS_DO_NOT_FIT);
    return;
  }
  let missing = unknown.length;
  let failure: Failure | undefined;
  const loaded = (error: Failure | undefined): void => {
    failure ??= error;
    if (--missing > 0) return;
    if (failure === undefined) whenKnown(replica, addresses, done, tries - 1);
    else done(failure);
  };
  for (const address of unknown) replica.load(address, { loaded });
}

/** Like a merging `Replica.writeTogether`, but loads the keys first if needed. The objects are copied. */
export function mergeTogether(
  replica: Replica,
  rows: RowGroup,
  durability: Durability,
  waiter: WriteWaiter,
): StoreResult {
  const result = replica.writeTogether(rows, true, durability, waiter);
  if (result !== undefined) return result;
  const { addresses, objects, isAtomic, isFromLink } = rows;
  const copies = { addresses, objects: objects.map((object) => Buffer.from(object)), isAtomic, isFromLink };
  const merge = (stored?: StoredRows): boolean => {
    const later = replica.writeTogether(copies, true, durability, waiter, stored);
    if (later === STORED) waiter.stored(undefined);
    return later !== undefined;
  };
  const load = (): void =>
    whenKnown(replica, addresses, (failure) => {
      if (failure !== undefined || !merge()) waiter.stored(failure ?? KEYS_DO_NOT_FIT);
    });
  const isRead = replica.bulk.read(copies, (stored) => {
    if (stored === undefined || !merge(stored)) load();
  });
  if (!isRead) load();
  return PENDING;
}
