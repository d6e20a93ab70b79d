import type { Failure } from '../failure.js';
import type { KeyspaceRow } from '../placement/keyspaces/keyspaces.js';
import type { Placement } from '../placement/placement.js';
import type { Address } from '../ring/address.js';
import { type Durability, STORED } from '../storage/cache/waiters.js';
import { highestCounter, type Written } from '../versioning/encoded.js';
import { rowGroupOf } from '../versioning/row-group.js';
import type { WriteDependencies } from './dependencies.js';
import { durabilityPlan } from './durability.js';
import { asPartialWrite } from './outcome.js';
import { isPlainReplacement } from './successor.js';
import type { FinalRow } from './write-all.js';

/**
 * HOT PATH. Synchronous put without a context. Applies if this node is the key's only replica, has it in memory, and
 * may acknowledge immediately. Returns the new record, or undefined if nothing was written and the caller must use
 * `replicate`. Takes under a microsecond, so the latency is recorded as 0.
 */
export function putLocally(
  node: WriteDependencies,
  { n, written: copies, isPrimary }: Placement,
  { durability, writeZones }: KeyspaceRow,
  address: Address,
  written: Written,
): Buffer | undefined {
  const { replica, identity, hybridClock } = node;
  if (n !== 1 || copies !== 1 || !isPrimary || durability !== 'buffer' || !replica.canBuffer) return undefined;
  if (writeZones !== undefined) return undefined;
  const current = replica.peek(address);
  if (current === undefined) return undefined;
  const actor = replica.mintingActor(current);
  if (!isPlainReplacement(current, actor, node.clockEntriesMax)) return undefined;
  if (current !== null) hybridClock.observe(highestCounter(current));
  const counter = hybridClock.next();
  identity.noteCounter(counter);
  const record = replica.replace(address, current, actor, counter, written);
  node.counters.coordinated_puts++;
  node.putLatency.record(0);
  return record;
}

/**
 * The durability to pass to `storeLocally` for these keys. Returns undefined if they have other replicas or different
 * durabilities.
 */
export function localOnlyDurability(
  node: WriteDependencies,
  keys: Iterable<{ readonly address: Address }>,
): Durability | undefined {
  let first: KeyspaceRow | undefined;
  for (const { address } of keys) {
    const keyspace = node.keyspaces.ofRow(address);
    const { written, isPrimary } = node.routes.placement(address.partition, keyspace.n);
    first ??= keyspace;
    if (written !== 1 || !isPrimary || keyspace.durability !== first.durability) return undefined;
    if (keyspace.writeZones !== undefined) return undefined;
  }
  return first !== undefined && node.replica.canBuffer ? durabilityPlan(first).local : undefined;
}

/**
 * HOT PATH. Merges final rows into the local replica, then calls `stored` and `done`. With `isAtomic`, a crash leaves
 * all rows or none. Returns false, without writing, if a row is no longer in memory; the caller must then use
 * `writeAll`.
 */
export function storeLocally(
  { counters, hybridClock, identity, putLatency, replica, world, writes }: WriteDependencies,
  rows: readonly FinalRow[],
  isAtomic: boolean,
  durability: Durability,
  stored: () => void,
  done: (failure: Failure | undefined) => void,
): boolean {
  identity.noteCounter(hybridClock.last);
  const group = rowGroupOf(rows, isAtomic);
  const startedUs = world.clock.monotonicUs();
  const ended = (failure: Failure | undefined): void => {
    writes.complete(generation);
    putLatency.record(world.clock.monotonicUs() - startedUs);
    done(failure && asPartialWrite(failure));
  };
  const result = replica.mergeInMemory(group, durability, { stored: ended });
  if (result === undefined) return false;
  counters.coordinated_puts += rows.length;
  const generation = writes.track();
  stored();
  if (result === STORED) ended(undefined);
  return true;
}
