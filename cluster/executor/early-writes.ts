/**
 * A write that needs no witness is visible before it is durable. Replies, grants and commit records wait for such
 * writes, because a crash could otherwise undo a write and keep what was derived from it.
 */
import type { Failure } from '../failure.js';
import type { QuorumDependencies } from '../quorum/dependencies.js';
import { placementOf } from '../quorum/key-placement.js';
import type { Address } from '../ring/address.js';
import { STORED } from '../storage/cache/waiters.js';

type Keys = Iterable<{ readonly address: Address }>;

/**
 * HOT PATH. Returns whether the caller must wait. If so, `done` is called once the writes are stored or have failed.
 */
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
