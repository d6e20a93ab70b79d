/**
 * The initiator's side of tombstone reaping: a partition's first primary checks with every node that may hold a key,
 * then has the primaries drop it.
 */

import type { Keyspaces } from '../../placement/keyspaces/keyspaces.js';
import type { Routes } from '../../placement/routes.js';
import { firstReachable, isReachable } from '../../placement/target.js';
import { canAcknowledge } from '../../quorum/write-rule.js';
import type { Address } from '../../ring/address.js';
import type { Partition } from '../../ring/slots.js';
import type { Peer } from '../../wire/peer.js';
import { queryPeer } from '../../wire/peer-calls.js';
import { QUERY_KIND } from '../../wire/queries.js';
import type { Features } from '../../wire/versions.js';
import type { LocalReaping } from './local-reaping.js';
import type { Outage } from './outage.js';
import type { OutageInventories } from './outage-inventories.js';
import {
  type Candidate,
  encodeReapRequest,
  ROUND_ABSENT,
  ROUND_DROP,
  ROUND_DROP_NEW,
  ROUND_DROP_YOUNG,
  ROUND_HELD,
  ROUND_HELD_NEW,
  ROUND_HELD_YOUNG,
  ROUND_NO_OLDER,
  ROUND_UNWATCHED,
} from './reap-request.js';

/** The rounds that ask the primaries, ask the other nodes, and drop the keys. */
const AFTER_GRACE = { hold: ROUND_HELD, check: ROUND_UNWATCHED, drop: ROUND_DROP };
const EARLY = { hold: ROUND_HELD_YOUNG, check: ROUND_ABSENT, drop: ROUND_DROP_YOUNG };
const OUTAGE = { hold: ROUND_HELD_NEW, check: ROUND_NO_OLDER, drop: ROUND_DROP_NEW };

/** What reaping needs while nodes are absent. */
export interface OutageReaping {
  readonly outage: Outage;
  readonly inventories: OutageInventories;
  /** Whether this node is a cache that is filling with tombstones, and has all writes from before the outage. */
  readonly isUrgent: () => boolean;
}

export class ReapingRounds {
  /** Set if this node can be linked to other sites. */
  otherSites: { agreed(round: number, candidates: readonly Candidate[]): Promise<readonly Candidate[]> } | undefined;

  constructor(
    private readonly routes: Routes,
    private readonly keyspaces: Keyspaces,
    private readonly local: LocalReaping,
    private readonly features: Features,
    private readonly outages?: OutageReaping,
  ) {}

  /**
   * Always false while the partition moves, because a receiver could still be sent a value older than the reaped
   * tombstone.
   */
  isFirstPrimary(partition: Partition): boolean {
    if (this.routes.isMoving(partition, this.keyspaces.ns)) return false;
    return this.keyspaces.ns.every((n) => this.routes.placement(partition, n).ownPosition === 0);
  }

  /** Whether this node reaps early in the partition: it is the first reachable primary for some N. */
  reapsEarly(partition: Partition): boolean {
    if (this.routes.isMoving(partition, this.keyspaces.ns)) return false;
    return this.keyspaces.ns.some((n) => this.#isFirstReachable(partition, n));
  }

  /** The partitions in which this node reaps early. */
  ownPartitions(): Partition[] {
    return this.heldPartitions().filter((partition) => this.reapsEarly(partition));
  }

  heldPartitions(): Partition[] {
    return [...new Set(this.keyspaces.ns.flatMap((n) => this.routes.own(n)))];
  }

  /** Whether the partition is being reaped without some absent nodes. */
  isInOutage(partition: Partition): boolean {
    return this.outages?.inventories.has(partition) === true;
  }

  /** Whether the tombstone is known to stay until the absent nodes return. */
  awaitsAbsent(address: Address): boolean {
    return this.isInOutage(address.partition) && this.outages?.outage.isNew(address) === false;
  }

  #isFirstReachable(partition: Partition, n: number): boolean {
    const { targets, n: primaryCount } = this.routes.placement(partition, n);
    const first = firstReachable(targets, primaryCount);
    return first !== undefined && first.peer === undefined;
  }

  /**
   * Reaps the candidates that all primaries hold and consider old enough. The local tombstone is dropped last, so that
   * the next scan retries after a partial failure.
   *
   * With `isEarly`, age is ignored, but no other node in the cluster may hold the key. No older value can then be
   * resurrected. While nodes are absent, only keys that those cannot hold are reaped.
   */
  async reap(partition: Partition, n: number, candidates: readonly Candidate[], isEarly = false): Promise<void> {
    const { targets, n: primaryCount } = this.routes.placement(partition, n);
    const isOutage = isEarly && !targets.every(isReachable);
    const mayReap = isOutage || (this.isFirstPrimary(partition) && targets.slice(0, primaryCount).every(isReachable));
    const allowed = isOutage ? this.#allowedInOutage(partition, n, candidates) : candidates;
    if (!mayReap || allowed.length === 0) return;
    const { hold, check, drop } = isOutage ? OUTAGE : isEarly ? EARLY : AFTER_GRACE;
    const primaries = reachablePeers(targets.slice(0, primaryCount));
    const others = reachablePeers(targets.slice(primaryCount));
    const lost = (): void => this.outages?.inventories.discard(partition);
    const own = await this.local.runRound(hold, partition, allowed);
    let held: readonly Candidate[] = allowed.filter((_, at) => own[at]);
    held = await agreed(hold, partition, primaries, held, lost);
    const { otherSites } = this;
    if (otherSites !== undefined) held = await otherSites.agreed(ROUND_DROP, await otherSites.agreed(ROUND_HELD, held));
    // Check the other nodes after the primaries: once those hold the tombstone, they can no longer spread an older
    // value.
    if (isEarly || this.features.has('reapingHolds')) held = await agreed(check, partition, others, held, lost);
    // Fallbacks hold the tombstones for the absent nodes.
    held = await agreed(drop, partition, isOutage ? [...primaries, ...others] : primaries, held, lost);
    if (held.length > 0) await this.local.runRound(drop, partition, held);
  }

  /** The candidates for rounds without the absent nodes. Requests the inventories if only those are missing. */
  #allowedInOutage(partition: Partition, n: number, candidates: readonly Candidate[]): readonly Candidate[] {
    const { outages } = this;
    if (outages === undefined || !this.features.has('outageReaping')) return [];
    if (!this.reapsEarly(partition) || !this.#isFirstReachable(partition, n)) return [];
    const { targets, n: primaryCount } = this.routes.placement(partition, n);
    const absent = targets.filter((target) => !isReachable(target));
    // If the absent nodes can acknowledge a write alone, it is in no inventory, and a tombstone might have hidden it.
    const isSafe = ({ address }: Candidate): boolean =>
      !canAcknowledge(absent, { w: Math.min(primaryCount, this.keyspaces.ofRow(address).w) });
    const allowed = outages.isUrgent() ? candidates : candidates.filter(isSafe);
    if (allowed.length === 0 || (outages.inventories.has(partition) && outages.outage.isUnchanged)) return allowed;
    if (outages.outage.absentNow() !== undefined) outages.inventories.request(partition, targets);
    return [];
  }
}

function reachablePeers(targets: readonly { readonly peer: Peer | undefined }[]): Peer[] {
  return targets.flatMap(({ peer }) => (peer?.reachable() ? [peer] : []));
}

/** Runs one round, and returns the candidates that all peers confirm. */
async function agreed(
  round: number,
  partition: Partition,
  peers: readonly Peer[],
  candidates: readonly Candidate[],
  onEmptyResponse: () => void,
): Promise<readonly Candidate[]> {
  if (candidates.length === 0 || peers.length === 0) return candidates;
  const body = encodeReapRequest({ round, partition, candidates });
  const responses = await Promise.all(peers.map((peer) => queryPeer(peer, QUERY_KIND.reap, body)));
  if (responses.some((response) => response.length === 0)) onEmptyResponse();
  return candidates.filter((_, at) =>
    responses.every((response) => typeof response !== 'string' && response[at] === 1),
  );
}
