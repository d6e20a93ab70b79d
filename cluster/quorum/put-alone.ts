import type { KeyspaceRow } from '../keyspaces/keyspaces.js';
import type { Placement } from '../placement/placement.js';
import type { Address } from '../ring/address.js';
import { highestCounter, type Written } from '../version/encoded.js';
import type { WriteDependencies } from './dependencies.js';
import { isPlainReplacement } from './successor.js';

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
