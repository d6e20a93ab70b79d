/** Wires up the components that keep replicas complete and equal: reaping, anti-entropy, validation and rebalancing. */

import { isElastic } from './membership/membership.js';
import type { NodeOptions } from './options.js';
import { serveSameVersions } from './quorum/same-versions.js';
import type { SiteView } from './quorum/site-view.js';
import { AntiEntropy } from './repair/anti-entropy/anti-entropy.js';
import type { HandoffNode } from './repair/handoff/handoff-node.js';
import type { HintedHandoff } from './repair/handoff/hinted-handoff.js';
import { OrphanSweep } from './repair/handoff/orphan-sweep.js';
import { servePull } from './repair/pull.js';
import { Rebalancer } from './repair/rebalance/rebalancer.js';
import type { ReplicationGroup } from './repair/rebalance/roles.js';
import { LocalReaping } from './repair/tombstones/local-reaping.js';
import { serveNodeState } from './repair/tombstones/node-state.js';
import { PartitionValidator } from './repair/tombstones/partition-validator.js';
import { ReapTimes } from './repair/tombstones/reap-times.js';
import { reapingAgeMs } from './repair/tombstones/reapable.js';
import { ReapingRounds } from './repair/tombstones/reaping-rounds.js';
import { areLinksStable } from './repair/tombstones/stable-links.js';
import { TombstoneReaper } from './repair/tombstones/tombstone-reaper.js';
import type { NodeId } from './ring/ring.js';
import type { Partition } from './ring/slots.js';
import type { StartupState } from './startup.js';
import type { sharedSync } from './storage/disk/sync-store.js';
import type { Queries } from './wire/queries.js';
import { QUERY_KIND } from './wire/queries.js';

interface RepairDependencies {
  readonly hints: HintedHandoff;
  readonly site: SiteView;
  readonly sync: ReturnType<typeof sharedSync>;
  readonly allowsEarlyReaping: () => boolean;
  readonly votesOn: (group: ReplicationGroup) => boolean;
  readonly awaitsVote: (group: ReplicationGroup) => boolean;
  readonly isReadyFor: (partition: Partition) => boolean;
  readonly isCatchingUp: () => boolean;
  readonly isCatchUpWith: (peer: NodeId) => boolean;
}

export class RepairServices {
  readonly localReaping: LocalReaping;
  readonly rounds: ReapingRounds;
  readonly reaper: TombstoneReaper;
  readonly antiEntropy: AntiEntropy;
  readonly validator: PartitionValidator;
  /** Undefined if the membership is static. */
  readonly rebalancer: Rebalancer | undefined;
  readonly orphanSweep: OrphanSweep;

  constructor(
    { forest, heldBack, hybridClock, identity, membership, world }: StartupState,
    options: NodeOptions,
    private readonly handoff: HandoffNode,
    {
      allowsEarlyReaping,
      awaitsVote,
      hints,
      isCatchingUp,
      isCatchUpWith,
      isReadyFor,
      site,
      sync,
      votesOn,
    }: RepairDependencies,
  ) {
    const { counters, keyspaces, peers, replica, routes, store, throttle } = handoff;
    const { tombstoneGraceMs, clockDriftMaxMs } = options;
    const ageMs = reapingAgeMs(tombstoneGraceMs, clockDriftMaxMs);
    const reapTimes = new ReapTimes(store, hybridClock, tombstoneGraceMs);
    this.localReaping = new LocalReaping(
      world.clock.confirmed,
      hybridClock,
      replica,
      routes,
      keyspaces,
      counters,
      reapTimes,
      ageMs,
      {
        isAllowed: () => allowsEarlyReaping() && areLinksStable(peers.values()),
        isHandingOff: (address) => this.orphanSweep.isHandingOff(address),
        sync,
      },
      // Only a node that was down for longer than the grace period waits for old orphans.
      identity.quarantine === undefined ? undefined : isCatchingUp,
    );
    const rounds = new ReapingRounds(routes, keyspaces, this.localReaping);
    this.rounds = rounds;
    this.reaper = new TombstoneReaper(
      { world, hybridClock, replica, routes, keyspaces, throttle, rounds, site },
      tombstoneGraceMs,
      ageMs,
    );
    this.antiEntropy = new AntiEntropy({ ...handoff, world, forest, isCatchUpWith }, options.exchangePeriodMs);
    this.validator = new PartitionValidator(
      {
        world,
        hybridClock,
        store,
        heldBack,
        identity,
        replica,
        routes,
        keyspaces,
        throttle,
        reapTimes,
      },
      tombstoneGraceMs,
    );
    const { retireAfterMs } = options;
    this.rebalancer = isElastic(membership)
      ? new Rebalancer({ ...handoff, world, forest, membership, votesOn, awaitsVote, isReadyFor }, hints, {
          retireAfterMs,
          graceMs: tombstoneGraceMs,
          beforeTakeover: (partition) => reapTimes.record(partition),
        })
      : undefined;
    this.orphanSweep = new OrphanSweep(handoff, hints, tombstoneGraceMs, this.rebalancer?.isCleaningUp);
  }

  registerQueries(queries: Queries): void {
    const {
      keyspaces,
      replica,
      routes: { partitionCount },
    } = this.handoff;
    queries.on(QUERY_KIND.reap, this.localReaping.answer);
    queries.on(QUERY_KIND.nodeState, serveNodeState(partitionCount, this.validator.stateOf));
    queries.on(QUERY_KIND.pull, servePull(replica, keyspaces, partitionCount, this.rebalancer?.pageSent));
    queries.on(QUERY_KIND.sameVersions, serveSameVersions(replica, partitionCount));
    this.antiEntropy.registerQueries(queries);
  }
}
