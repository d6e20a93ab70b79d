/** How durably each replica must store a write. */
import type { KeyspaceRow } from '../placement/keyspaces/keyspaces.js';
import { BUFFER, type Durability, FSYNC, LOG } from '../storage/replica/replica.js';

/** What the durability of a keyspace requires from the replicas of a put. */
export interface DurabilityPlan {
  readonly local: Durability;
  readonly remote: Durability;
  /** Whether the coordinator's local acknowledgement must be among the W. */
  readonly localRequired: boolean;
}

const PLANS: Readonly<Record<KeyspaceRow['durability'], DurabilityPlan>> = {
  buffer: { local: BUFFER, remote: BUFFER, localRequired: false },
  log: { local: LOG, remote: LOG, localRequired: false },
  // Dynamo §6.1 lets one of the N replicas write durably: here it is the coordinator.
  'fsync-one': { local: FSYNC, remote: LOG, localRequired: true },
  fsync: { local: FSYNC, remote: FSYNC, localRequired: false },
};

/** Returns the keyspace's plan, raised to the `minimum` durability if one is given. */
export function durabilityPlan({ durability }: KeyspaceRow, minimum?: 'log' | 'fsync'): DurabilityPlan {
  return PLANS[minimum === 'fsync' || (minimum === 'log' && durability === 'buffer') ? minimum : durability];
}
