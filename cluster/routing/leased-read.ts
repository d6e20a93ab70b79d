/** HOT PATH. A plain read that the key's leader answers alone (`quorum/leases/README.md`). */

import type { KeyspaceRow } from '../placement/keyspaces/keyspaces.js';
import type { Placement } from '../placement/placement.js';
import type { Address } from '../ring/address.js';
import type { ObjectBytes } from '../versioning/codec.js';
import { siblingCount } from '../versioning/encoded.js';
import type { RoutingDependencies } from './dependencies.js';

/** Returns null if the key is missing, and undefined if the read needs a quorum. Its latency is recorded as 0. */
export function readUnderLease(
  { quorum, table }: RoutingDependencies,
  address: Address,
  keyspace: KeyspaceRow,
  placement: Placement,
): ObjectBytes | null | undefined {
  const { counters, getLatency, leases, replica } = quorum;
  if (!placement.isPrimary || quorum.quorumChanges.affect(address) || !leases.covers(address, keyspace, placement))
    return undefined;
  // Other replicas store the rows of a commit record before the leader does.
  if (!(table.isEmpty || table.isFree(address.name)) || leases.takesSample()) return undefined;
  const object = replica.peek(address);
  if (object === undefined) return undefined;
  counters.coordinated_gets++;
  counters.leased_reads++;
  counters.recordVersions(object === null ? 0 : siblingCount(object));
  getLatency.record(0);
  return object;
}
