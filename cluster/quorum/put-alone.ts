import type { Failure } from '../failure.js';
import type { KeyspaceRow } from '../placement/keyspaces/keyspaces.js';
import type { Placement } from '../placement/placement.js';
import type { Address } from '../ring/address.js';
import { type Durability, STORED } from '../storage/cache/waiters.js';
import { highestCounter, type Written } from '../versioning/encoded.js';
import { rowGroupOf } from '../versioning/row-group.js';
import type { WriteDependencies } from './dependencies.js';
import { durabilityPlan } from './durability.js';
import { ofPart } from './outcome.js';
import { isPlainReplacement } from './successor.js';
import type { FinalRow } from './write-all.js';

/**
 * HOT PATH. A put without a context that ends within this call. That works if this node is the only one with the key,
 * has it in memory, and may acknowledge at once. Returns the new record. Undefined: nothing was written, and
 * `replicate` is needed. It takes less than a microsecond, and is recorded as such.
 */
export function putAlone(
  node: WriteDependencies,
  { n, written: copies, isPrimary }: Placement,
  { durability }: KeyspaceRow,
  address: Address,
  written: Written,
): Buffer | undefined {
  const { replica, identity, hybridClock } = node;
  if (n !== 1 || copies !== 1 || !isPrimary || durability !== 'buffer' || !replica.takesAtOnce) return undefined;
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

/** The durability with which `storeAlone` can write the rows of these keys. Undefined: they have other replicas, or differ in it. */
export function durabilityAlone(
  node: WriteDependencies,
  keys: Iterable<{ readonly address: Address }>,
): Durability | undefined {
  let first: KeyspaceRow | undefined;
  for (const { address } of keys) {
    const keyspace = node.keyspaces.ofRow(address);
    const { written, isPrimary } = node.routes.placement(address.partition, keyspace.n);
    first ??= keyspace;
    if (written !== 1 || !isPrimary || keyspace.durability !== first.durability) return undefined;
  }
  return first !== undefined && node.replica.takesAtOnce ? durabilityPlan(first).local : undefined;
}

/**
 * HOT PATH. Merges final rows into the local replica, and calls `stored` and then `done`. `isWhole`: a crash must leave all or none. False:
 * a row has left memory, nothing was written, and `writeAll` is needed.
 */
export function storeAlone(
  { counters, hybridClock, identity, putLatency, replica, world, writes }: WriteDependencies,
  rows: readonly FinalRow[],
  isWhole: boolean,
  durability: Durability,
  stored: () => void,
  done: (failure: Failure | undefined) => void,
): boolean {
  identity.noteCounter(hybridClock.last);
  const group = rowGroupOf(rows, isWhole);
  const startedUs = world.clock.monotonicUs();
  const ended = (failure: Failure | undefined): void => {
    writes.isAnswered(age);
    putLatency.record(world.clock.monotonicUs() - startedUs);
    done(failure && ofPart(failure));
  };
  const answer = replica.mergeInMemory(group, durability, { stored: ended });
  if (answer === undefined) return false;
  counters.coordinated_puts += rows.length;
  const age = writes.awaits();
  stored();
  if (answer === STORED) ended(undefined);
  return true;
}
