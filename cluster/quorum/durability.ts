/** When a write is safe enough: what each replica has to do, and how many have to. */
import type { KeyspaceRow } from '../keyspaces/keyspaces.js';
import { BUFFER, type Durability, FSYNC, LOG } from '../replica/replica.js';

/** What the durability of a keyspace requires from the replicas of a put. */
export interface DurabilityPlan {
  readonly local: Durability;
  readonly remote: Durability;
  /** Whether the coordinator's own acknowledgement must be among the W. */
  readonly localRequired: boolean;
}

const PLANS: Readonly<Record<KeyspaceRow['durability'], DurabilityPlan>> = {
  buffer: { local: BUFFER, remote: BUFFER, localRequired: false },
  log: { local: LOG, remote: LOG, localRequired: false },
  // Dynamo §6.1 lets one of the N replicas write durably: here it is the coordinator.
  'fsync-one': { local: FSYNC, remote: LOG, localRequired: true },
  fsync: { local: FSYNC, remote: FSYNC, localRequired: false },
};

/** The plan of a keyspace. `least`: what a write needs, whatever its keyspace says. */
export function durabilityPlan({ durability }: KeyspaceRow, least?: 'log' | 'fsync'): DurabilityPlan {
  return PLANS[least === 'fsync' || (least === 'log' && durability === 'buffer') ? least : durability];
}

/** What the acknowledgements of a put so far mean. */
export const ENOUGH = 0;
export const NOT_YET = 1;
/** W acknowledgements can no longer be reached. */
export const TOO_FEW = 2;

/**
 * HOT PATH. A put ends when W have acknowledged, and one more for each receiver and each holder that retires which could be reached
 * when it was sent (see `placement.ts`), or as soon as that can't be any more.
 *
 * @param w of the keyspace, no larger than there are primaries
 * @param sloppy whether receivers and retiring holders count towards W, as fallbacks do
 * @param acknowledged by primaries, and by those that stand in for them
 * @param beside by receivers and retiring holders
 * @param reachableBeside how many of these could be reached
 * @param outstanding answers that are to come
 */
export function putVerdict(
  w: number,
  sloppy: boolean,
  acknowledged: number,
  beside: number,
  reachableBeside: number,
  outstanding: number,
): typeof ENOUGH | typeof NOT_YET | typeof TOO_FEW {
  const all = acknowledged + beside;
  const counted = sloppy ? all : acknowledged;
  const wanted = w + reachableBeside;
  if (counted >= w && (all >= wanted || all + outstanding < wanted)) return ENOUGH;
  return counted + outstanding < w || outstanding === 0 ? TOO_FEW : NOT_YET;
}
