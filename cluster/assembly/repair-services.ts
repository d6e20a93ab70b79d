/** Wires up the components that keep replicas complete: reaping, validation and rebalancing. */

import { isElastic } from '../membership/membership.js';
import { OrphanSweep } from '../repair/handoff/orphan-sweep.js';
import { mayLoseRows } from '../repair/only-copy.js';
import { servePull } from '../repair/pull.js';
import { Rebalancer } from '../repair/rebalance/rebalancer.js';
import type { ReplicationGroup } from '../repair/rebalance/roles.js';
import { DiskHeartbeat } from '../repair/tombstones/disk-heartbeat.js';
import { URGENT_DEAD_SHARE } from '../repair/tombstones/limits.js';
import { LocalReaping } from '../repair/tombstones/local-reaping.js';
import { serveNodeState } from '../repair/tombstones/node-state.js';
import { Outage } from '../repair/tombstones/outage.js';
import { OutageInventories } from '../repair/tombstones/outage-inventories.js';
import { PartitionValidator } from '../repair/tombstones/partition-validator.js';
import { ReapTimes } from '../repair/tombstones/reap-times.js';
import { reapingAgeMs } from '../repair/tombstones/reapable.js';
import { ReapingRounds } from '../repair/tombstones/reaping-rounds.js';
import { TombstoneReaper } from '../repair/tombstones/tombstone-reaper.js';
import type { Partition } from '../ring/slots.js';
import type { Strict } from '../strict/strict.js';
import { QUERY_KIND } from '../wire/queries.js';
import type { Core } from './core.js';
import type { NodeBase } from './node-base.js';
import type { QuorumServices } from './quorum-services.js';

export class RepairServices {
  readonly localReaping: LocalReaping;
  readonly outage: Outage;
  readonly rounds: ReapingRounds;
  readonly reaper: TombstoneReaper;
  readonly validator: PartitionValidator;
  /** Undefined if the membership is static. */
  readonly rebalancer: Rebalancer | undefined;
  readonly orphanSweep: OrphanSweep;

  constructor(base: NodeBase, { handoff, hints, leaders, quorum }: QuorumServices, core: Core<Strict>) {
    const { large, routing, strict } = core;
    const { forest, heldBack, hybridClock, identity, membership, options, sync, upgrade, world } = base;
    const { counters, keyspaces, peers, replica, routes, store, throttle } = handoff;
    const { tombstoneGraceMs, clockDriftMaxMs } = options;
    const ageMs = reapingAgeMs(tombstoneGraceMs, clockDriftMaxMs);
    const reapTimes = new ReapTimes(store, hybridClock, tombstoneGraceMs);
    const allowsEarlyReaping = (): boolean =>
      replica.space.isEvicting || (replica.storeMemory !== undefined && upgrade.has('reapingConsent'));
    const outage = new Outage(peers, replica, hybridClock, routes.partitionCount);
    this.outage = outage;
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
        isAllowed: (isOutage) =>
          allowsEarlyReaping() && (isOutage ? outage.isUnchanged : outage.absentNow()?.length === 0),
        outage,
        forgetHints: (address) => hints.forget(address),
        isHandingOff: (address) => this.orphanSweep.isHandingOff(address) || hints.mayBeDelivering(address),
        isLocked: ({ name }) => routing.table.isLocked(name),
        sync,
      },
      // Only a node that was down for longer than the grace period waits for old orphans.
      identity.quarantine === undefined ? undefined : () => !leaders.isCaughtUp,
    );
    const rounds = new ReapingRounds(routes, keyspaces, this.localReaping, upgrade, {
      outage,
      inventories: new OutageInventories(world, outage),
      isUrgent: () =>
        replica.space.isEvicting &&
        leaders.isCaughtUp &&
        replica.space.deadBytes > replica.memoryBytesMax * URGENT_DEAD_SHARE,
    });
    // Peers that had no link to this node may have reaped a watched key without asking.
    this.localReaping.holds.lapseOnReconnect(peers, allowsEarlyReaping);
    this.rounds = rounds;
    this.reaper = new TombstoneReaper(
      { world, hybridClock, replica, routes, keyspaces, throttle, rounds, site: quorum.site },
      tombstoneGraceMs,
      ageMs,
    );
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
    const { votesOn } = strict;
    const awaitsVote = (group: ReplicationGroup): boolean => strict.voterState(group) === 'pending';
    const isReadyFor = (partition: Partition): boolean =>
      large.preloader.isReadyFor(partition) && !base.derived.awaits(partition);
    const { quorumChanges } = base;
    const node = { ...handoff, world, forest, quorumChanges, votesOn, awaitsVote, isReadyFor };
    this.rebalancer = isElastic(membership)
      ? new Rebalancer({ ...node, membership }, hints, {
          retireAfterMs,
          graceMs: tombstoneGraceMs,
          beforeTakeover: (partition) => reapTimes.record(partition),
        })
      : undefined;
    this.orphanSweep = new OrphanSweep(handoff, hints, tombstoneGraceMs, quorumChanges, this.rebalancer?.isCleaningUp);
    leaders.mayHoldOrphansFor = (id) => this.orphanSweep.mayHoldFor(id);
    this.#register(base, routes.partitionCount);
  }

  #register(base: NodeBase, partitionCount: number): void {
    const { identity, keyspaces, options, queries, replica, tasks, world } = base;
    queries.on(QUERY_KIND.reap, this.localReaping.answer);
    queries.on(QUERY_KIND.inventory, this.outage.answer);
    queries.on(QUERY_KIND.nodeState, serveNodeState(partitionCount, this.validator.stateOf));
    queries.on(
      QUERY_KIND.pull,
      servePull(replica, keyspaces, partitionCount, this.rebalancer?.pageSent, (...copy) => mayLoseRows(base, ...copy)),
    );
    tasks.add('orphanSweep', this.orphanSweep);
    tasks.add('reaper', this.reaper);
    tasks.add('validator', this.validator);
    tasks.add('diskHeartbeat', new DiskHeartbeat(world.timers, identity, options.tombstoneGraceMs));
    if (this.rebalancer !== undefined) tasks.add('rebalancer', this.rebalancer);
  }
}
