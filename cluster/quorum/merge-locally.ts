import type { Failure } from '../failure.js';
import { type Durability, REFUSED, STORED } from '../storage/cache/waiters.js';
import { NO_ROOM, whenKnown } from '../storage/replica/when-known.js';
import { highestCounter } from '../versioning/encoded.js';
import type { WriteDependencies } from './dependencies.js';
import type { FinalRow } from './write-all.js';

/** Merges rows into the local replica in one step. `merged` is called when local reads include them, `done` when they are durable. */
export function mergeLocally(
  { replica, hybridClock }: Pick<WriteDependencies, 'replica' | 'hybridClock'>,
  rows: readonly FinalRow[],
  { durability, isWhole }: { readonly durability: Durability; readonly isWhole: boolean },
  merged: () => void,
  done: (failure: Failure | undefined) => void,
): void {
  const addresses = rows.map(({ address }) => address);
  const objects = rows.map(({ object }) => object);
  for (const { address, object } of rows) {
    hybridClock.observe(highestCounter(object));
    replica.ahead.expectRow(address);
  }
  replica.ahead.fetch();
  whenKnown(replica, addresses, (unknown) => {
    replica.ahead.again();
    const answer = unknown
      ? undefined
      : replica.writeTogether({ addresses, objects, isWhole }, true, durability, { stored: done });
    if (answer === undefined) return done(unknown ?? NO_ROOM);
    if (answer !== REFUSED) merged();
    if (answer === STORED) done(undefined);
  });
}
