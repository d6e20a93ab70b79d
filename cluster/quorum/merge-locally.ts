import type { Failure } from '../failure.js';
import { type Durability, REFUSED, STORED } from '../storage/cache/waiters.js';
import { KEYS_DO_NOT_FIT, whenKnown } from '../storage/replica/when-known.js';
import { highestCounter } from '../versioning/encoded.js';
import type { WriteDependencies } from './dependencies.js';
import type { FinalRow } from './write-all.js';

/**
 * Merges rows into the local replica in one step. `merged` is called when local reads include them, `done` when they
 * are durable.
 */
export function mergeLocally(
  { replica, hybridClock }: Pick<WriteDependencies, 'replica' | 'hybridClock'>,
  rows: readonly FinalRow[],
  { durability, isAtomic }: { readonly durability: Durability; readonly isAtomic: boolean },
  merged: () => void,
  done: (failure: Failure | undefined) => void,
): void {
  const addresses = rows.map(({ address }) => address);
  const objects = rows.map(({ object }) => object);
  for (const { address, object } of rows) {
    hybridClock.observe(highestCounter(object));
    replica.prefetcher.expectRow(address);
  }
  replica.prefetcher.fetch();
  whenKnown(replica, addresses, (unknown) => {
    replica.prefetcher.rewind();
    const result = unknown
      ? undefined
      : replica.writeTogether({ addresses, objects, isAtomic }, true, durability, { stored: done });
    if (result === undefined) return done(unknown ?? KEYS_DO_NOT_FIT);
    if (result !== REFUSED) merged();
    if (result === STORED) done(undefined);
  });
}
