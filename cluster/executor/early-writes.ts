/**
 * A write that needs no witness is visible before it is durable. Nothing derived from it may leave this node until
 * then, be it a reply, a grant or a commit record, because a crash would undo the write and leave its effects.
 */
import type { Failure } from '../failure.js';
import type { QuorumDependencies } from '../quorum/dependencies.js';
import { placementOf } from '../quorum/key-placement.js';
import type { Address } from '../ring/address.js';
import { STORED } from '../storage/cache/waiters.js';

type Keys = Iterable<{ readonly address: Address }>;

/** HOT PATH. Returns false if the keys have no such write. Otherwise calls `done` later, with the store's failure if any. */
export function awaitsEarlyWrites(
  quorum: QuorumDependencies,
  keys: Keys,
  done: (failure: Failure | undefined) => void,
): boolean {
  for (const { address } of keys) {
    const { w, durability } = quorum.keyspaces.ofRow(address);
    if (durability === 'buffer' || Math.min(w, placementOf(quorum, address).n) > 1) continue;
    return quorum.replica.afterAwaitedWrites({ stored: done }) !== STORED;
  }
  return false;
}
