/**
 * The initiator's side of tombstone reaping: a partition's first primary checks with every node that may hold a key,
 * then has the primaries drop it.
 */

import type { Keyspaces } from '../../placement/keyspaces/keyspaces.js';
import type { Routes } from '../../placement/routes.js';
import { isReachable } from '../../placement/target.js';
import type { Partition } from '../../ring/slots.js';
import type { Peer } from '../../wire/peer.js';
import { queryPeer } from '../../wire/peer-calls.js';
import { QUERY_KIND } from '../../wire/queries.js';
import type { Features } from '../../wire/versions.js';
import type { LocalReaping } from './local-reaping.js';
import {
  type Candidate,
  encodeReapRequest,
  ROUND_ABSENT,
  ROUND_DROP,
  ROUND_DROP_YOUNG,
  ROUND_HELD,
  ROUND_HELD_YOUNG,
  ROUND_UNWATCHED,
} from './reap-request.js';

export class ReapingRounds {
  /** Set if this node can be linked to other sites. */
  otherSites: { agreed(round: number, candidates: readonly Candidate[]): Promise<readonly Candidate[]> } | undefined;

  constructor(
    private readonly routes: Routes,
    private readonly keyspaces: Keyspaces,
    private readonly local: LocalReaping,
    private readonly features: Features,
  ) {}

  /**
   * Always false while the partition moves, because a receiver could still be sent a value older than the reaped
   * tombstone.
   */
  isFirstPrimary(partition: Partition): boolean {
    if (this.routes.isMoving(partition, this.keyspaces.ns)) return false;
    return this.keyspaces.ns.every((n) => this.routes.placement(partition, n).ownPosition === 0);
  }

  /** The partitions for which this node is the first primary. */
  ownPartitions(): Partition[] {
    return this.routes.own(this.keyspaces.ns[0] ?? 1).filter((partition) => this.isFirstPrimary(partition));
  }

  /**
   * Reaps the candidates that all primaries hold and consider old enough. The local tombstone is dropped last, so that
   * the next scan retries after a partial failure.
   *
   * With `isEarly`, age is ignored, but no other node in the cluster may hold the key. No older value can then be
   * resurrected.
   */
  async reap(partition: Partition, n: number, candidates: readonly Candidate[], isEarly = false): Promise<void> {
    if (!this.isFirstPrimary(partition)) return;
    const { targets, n: primaryCount } = this.routes.placement(partition, n);
    const participants = isEarly ? targets : targets.slice(0, primaryCount);
    if (!participants.every(isReachable)) return;
    const primaries = peersOf(targets.slice(0, primaryCount));
    const [hold, drop] = isEarly ? [ROUND_HELD_YOUNG, ROUND_DROP_YOUNG] : [ROUND_HELD, ROUND_DROP];
    const own = await this.local.runRound(hold, partition, candidates);
    const ownHeld = candidates.filter((_, at) => own[at]);
    let held = await agreed(hold, partition, primaries, ownHeld);
    const { otherSites } = this;
    if (otherSites !== undefined) held = await otherSites.agreed(ROUND_DROP, await otherSites.agreed(ROUND_HELD, held));
    // Check the other nodes after the primaries: once those hold the tombstone, they can no longer spread an older
    // value.
    const others = peersOf(targets.slice(primaryCount));
    if (isEarly) held = await agreed(ROUND_ABSENT, partition, others, held);
    else if (this.features.has('reapingHolds'))
      held = await agreed(
        ROUND_UNWATCHED,
        partition,
        others.filter((peer) => peer.reachable()),
        held,
      );
    const dropped = await agreed(drop, partition, primaries, held);
    if (dropped.length > 0) await this.local.runRound(drop, partition, dropped);
  }
}

function peersOf(targets: readonly { readonly peer: Peer | undefined }[]): Peer[] {
  return targets.flatMap(({ peer }) => (peer === undefined ? [] : [peer]));
}

/** Runs one round, and returns the candidates that all peers confirm. */
async function agreed(
  round: number,
  partition: Partition,
  peers: readonly Peer[],
  candidates: readonly Candidate[],
): Promise<readonly Candidate[]> {
  if (candidates.length === 0 || peers.length === 0) return candidates;
  const body = encodeReapRequest({ round, partition, candidates });
  const responses = await Promise.all(peers.map((peer) => queryPeer(peer, QUERY_KIND.reap, body)));
  return candidates.filter((_, at) =>
    responses.every((response) => typeof response !== 'string' && response[at] === 1),
  );
}
