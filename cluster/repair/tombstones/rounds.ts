/**
 * The questions that the first primary of a partition asks all nodes that may have something of its keys, before
 * anything is forgotten.
 */

import type { Keyspaces } from '../../placement/keyspaces/keyspaces.js';
import type { Routes } from '../../placement/routes.js';
import { isReachable } from '../../placement/target.js';
import type { Partition } from '../../ring/slots.js';
import type { Peer } from '../../wire/peer.js';
import { ask } from '../../wire/peer-calls.js';
import { QUERY_KIND } from '../../wire/queries.js';
import type { LocalReaping } from './local-reaping.js';
import {
  type Candidate,
  encodeReapQuestion,
  ROUND_ABSENT,
  ROUND_DROP,
  ROUND_DROP_YOUNG,
  ROUND_HELD,
  ROUND_HELD_YOUNG,
} from './reap-question.js';

export class ReapingRounds {
  constructor(
    private readonly routes: Routes,
    private readonly keyspaces: Keyspaces,
    private readonly local: LocalReaping,
  ) {}

  /** While a partition moves nobody is: who is yet to hold it may be given an older value than what is forgotten. */
  isFirstPrimary(partition: Partition): boolean {
    if (this.routes.inMotion(partition, this.keyspaces.ns)) return false;
    return this.keyspaces.ns.every((n) => this.routes.placement(partition, n).ownPlace === 0);
  }

  /** The partitions of which this node `isFirstPrimary`. */
  firstOf(): Partition[] {
    return this.routes.own(this.keyspaces.ns[0] ?? 1).filter((partition) => this.isFirstPrimary(partition));
  }

  /**
   * Has those candidates forgotten that all primaries hold and find old enough. The own copy goes last: while it is here the next scan
   * finds what was left elsewhere.
   *
   * `isYoung`: however young they are, if no other node of the cluster has anything of the key. Then there is no older value that could
   * come back.
   */
  async reap(partition: Partition, n: number, candidates: readonly Candidate[], isYoung = false): Promise<void> {
    if (!this.isFirstPrimary(partition)) return;
    const { targets, n: primaryCount } = this.routes.placement(partition, n);
    const asked = isYoung ? targets : targets.slice(0, primaryCount);
    if (!asked.every(isReachable)) return;
    const primaries = peersOf(targets.slice(0, primaryCount));
    const [hold, drop] = isYoung ? [ROUND_HELD_YOUNG, ROUND_DROP_YOUNG] : [ROUND_HELD, ROUND_DROP];
    const own = await this.local.ask(hold, partition, candidates);
    const ownHeld = candidates.filter((_, at) => own[at]);
    const held = await agreed(hold, partition, primaries, ownHeld);
    // In this order: nodes that hold the deletion no longer hand on an older value.
    const others = isYoung ? peersOf(targets.slice(primaryCount)) : [];
    const dropped = await agreed(drop, partition, primaries, await agreed(ROUND_ABSENT, partition, others, held));
    if (dropped.length > 0) await this.local.ask(drop, partition, dropped);
  }
}

function peersOf(targets: readonly { readonly peer: Peer | undefined }[]): Peer[] {
  return targets.flatMap(({ peer }) => (peer === undefined ? [] : [peer]));
}

/** The candidates for which all of these nodes say yes. */
async function agreed(
  round: number,
  partition: Partition,
  peers: readonly Peer[],
  candidates: readonly Candidate[],
): Promise<readonly Candidate[]> {
  if (candidates.length === 0 || peers.length === 0) return candidates;
  const body = encodeReapQuestion({ round, partition, candidates });
  const answers = await Promise.all(peers.map((peer) => ask(peer, QUERY_KIND.reap, body)));
  return candidates.filter((_, at) => answers.every((answer) => typeof answer !== 'string' && answer[at] === 1));
}
