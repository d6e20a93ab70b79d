import type { Failure } from '../failure.js';
import type { KeyspaceRow } from '../placement/keyspaces/keyspaces.js';
import type { Placement } from '../placement/placement.js';
import type { Address } from '../ring/address.js';
import { BUFFER, type Durability, STORED } from '../storage/cache/waiters.js';
import type { Written } from '../versioning/codec.js';
import { highestCounter } from '../versioning/encoded.js';
import { rowGroupOf } from '../versioning/row-group.js';
import type { WriteDependencies } from './dependencies.js';
import { durabilityPlan } from './durability.js';
import { asPartialWrite } from './outcome.js';
import { isPlainReplacement } from './successor.js';
import type { FinalRow } from './write-all.js';

/**
 * HOT PATH. Synchronous put without a context. Applies if this node is the key's only replica, has it in memory, and
 * may acknowledge immediately. Returns the new record, or undefined if nothing was written and the caller must use
 * `replicate`. It never waits, so the latency is recorded as 0.
 */
export function putLocally(
  node: WriteDependencies,
  { n, written: copies, isPrimary }: Placement,
  { durability, writeZones }: KeyspaceRow,
  address: Address,
  written: Written,
): Buffer | undefined {
  const { replica, identity, hybridClock } = node;
  if (n !== 1 || copies !== 1 || !isPrimary || durability !== 'buffer' || !replica.health.canBuffer) return undefined;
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
  node.paths['plain put, one replica']++;
  node.putLatency.record(0);
  return record;
}

/** The strongest durability of these keys, to pass to `storeLocally`. Returns undefined if they have other replicas. */
export function localOnlyDurability(
  node: WriteDependencies,
  keys: Iterable<{ readonly address: Address }>,
): Durability | undefined {
  let strongest: Durability = BUFFER;
  for (const { address } of keys) {
    const keyspace = node.keyspaces.ofRow(address);
    const { written, isPrimary } = node.routes.placement(address.partition, keyspace.n);
    if (written !== 1 || !isPrimary || keyspace.writeZones !== undefined) return undefined;
    const { local } = durabilityPlan(keyspace);
    if (local > strongest) strongest = local;
  }
  return node.replica.health.canBuffer ? strongest : undefined;
}

/**
 * HOT PATH. Merges final rows into the local replica, then calls `stored` and `done`. Unless they are `separable`, a
 * crash leaves all rows or none. Returns false, without writing, if a row is no longer in memory.
 */
export function storeLocally(
  { counters, hybridClock, identity, paths, putLatency, replica, world, writes }: WriteDependencies,
  rows: readonly FinalRow[],
  storage: 'whole' | 'separable' | 'bulk',
  durability: Durability,
  stored: () => void,
  done: (failure: Failure | undefined) => void,
): boolean {
  identity.noteCounter(hybridClock.last);
  const group = rowGroupOf(rows, storage === 'whole');
  const startedUs = world.clock.monotonicUs();
  const ended = (failure: Failure | undefined): void => {
    writes.complete(generation);
    putLatency.record(world.clock.monotonicUs() - startedUs);
    done(failure && asPartialWrite(failure));
  };
  const waiter = { stored: ended };
  const result =
    storage === 'bulk' && replica.bulk.isOneBatch(group)
      ? replica.writeTogether(group, true, durability, waiter)
      : replica.mergeInMemory(storage === 'bulk' ? { ...group, isAtomic: true } : group, durability, waiter);
  if (result === undefined) return false;
  counters.coordinated_puts += rows.length;
  paths['batch, one replica']++;
  const generation = writes.track();
  stored();
  if (result === STORED) ended(undefined);
  return true;
}
