/** One node of a `RebalanceCluster`: the components that send and receive partitions, on an in-memory store. */

import type { BackgroundWork, Throttle } from '../../../../../cluster/background/throttle.js';
import { Counters } from '../../../../../cluster/counters.js';
import { Routes } from '../../../../../cluster/placement/routes.js';
import { AntiEntropy } from '../../../../../cluster/repair/anti-entropy/anti-entropy.js';
import { MerkleForest } from '../../../../../cluster/repair/anti-entropy/merkle-forest.js';
import { HintedHandoff } from '../../../../../cluster/repair/handoff/hinted-handoff.js';
import { OrphanSweep } from '../../../../../cluster/repair/handoff/orphan-sweep.js';
import { servePull } from '../../../../../cluster/repair/pull.js';
import { everyGroup, type RebalanceNode } from '../../../../../cluster/repair/rebalance/rebalance-node.js';
import { Rebalancer } from '../../../../../cluster/repair/rebalance/rebalancer.js';
import type { NodeId } from '../../../../../cluster/ring/ring.js';
import { Identity } from '../../../../../cluster/storage/disk/identity.js';
import { recoverJournal } from '../../../../../cluster/storage/journal/journal-recovery.js';
import { Replica } from '../../../../../cluster/storage/replica/replica.js';
import { HybridClock } from '../../../../../cluster/versioning/hybrid-clock.js';
import { QUERY_KIND, Queries } from '../../../../../cluster/wire/queries.js';
import { type MemoryDisk, MemoryStore } from '../../../../simulation/world/memory-store.js';
import type { ManualWorld } from '../../storage/disk/manual-world.js';
import { visibleValue } from '../../storage/replica/opened-replica.js';
import { Links } from './linked-peer.js';
import type { RebalanceCluster } from './rebalance-cluster.js';
import type { SharedView } from './shared-view.js';

export const RETIRE_AFTER_MS = 6_000;
const GRACE_MS = 86_400_000;

/** Admits all background work until stopped. */
export class OpenThrottle implements Throttle {
  stopped = false;
  readonly admitted = new Map<BackgroundWork, number>();

  admit(work: BackgroundWork, units: number): Promise<boolean> {
    this.admitted.set(work, (this.admitted.get(work) ?? 0) + units);
    return Promise.resolve(!this.stopped);
  }
}

/** One incarnation of a node. */
export class RebalanceMachine {
  readonly counters = new Counters();
  readonly queries = new Queries();
  readonly throttle: Throttle;
  readonly peers = new Links();
  readonly hybridClock: HybridClock;
  readonly routes: Routes;
  readonly hints: HintedHandoff;
  readonly rebalancer: Rebalancer;
  /** Runs exchanges only on demand. */
  readonly antiEntropy: AntiEntropy;
  readonly sweep: OrphanSweep;
  isGone = false;

  private constructor(
    readonly cluster: RebalanceCluster,
    readonly view: SharedView,
    readonly store: MemoryStore,
    readonly identity: Identity,
    readonly forest: MerkleForest,
    readonly replica: Replica,
  ) {
    const { world, keyspaces } = cluster;
    this.throttle = cluster.throttleOf(view.self.host);
    this.hybridClock = new HybridClock(world.clock, { floor: identity.counterFloor });
    const { peers } = this;
    this.routes = new Routes(view, peers);
    const node = {
      // No transport is needed, because the fake peers deliver messages directly.
      world: { transport: undefined, ...world } as unknown as RebalanceNode['world'],
      store,
      replica,
      forest,
      peers,
      routes: this.routes,
      keyspaces,
      counters: this.counters,
      throttle: this.throttle,
      hybridClock: this.hybridClock,
      membership: view,
      quorumChanges: { keyspacesAt: () => keyspaces, otherNsAt: () => [] },
    };
    this.hints = new HintedHandoff(node, { bytesMax: 1_000_000, windowMs: 3_600_000 });
    this.antiEntropy = new AntiEntropy(node, 0);
    this.rebalancer = new Rebalancer(node, this.hints, {
      retireAfterMs: RETIRE_AFTER_MS,
      graceMs: GRACE_MS,
      beforeTakeover: () => Promise.resolve(),
    });
    this.sweep = new OrphanSweep(
      node,
      this.hints,
      GRACE_MS,
      { isActive: false, version: 0 },
      this.rebalancer.isCleaningUp,
    );
    this.rebalancer.onGone(() => {
      this.isGone = true;
    });
    const { partitionCount } = forest;
    this.queries.on(QUERY_KIND.pull, servePull(replica, keyspaces, partitionCount, this.rebalancer.pageSent));
    this.antiEntropy.registerQueries(this.queries);
  }

  static async open(
    cluster: RebalanceCluster,
    view: SharedView,
    disk: MemoryDisk | undefined,
  ): Promise<RebalanceMachine> {
    const { world, keyspaces } = cluster;
    const { partitionCount } = cluster.truth;
    const store = new MemoryStore(world.timers, { latencyMs: () => 1, ...(disk && { disk }) });
    const identity = await world.timers.until(Identity.open(store, world, partitionCount));
    const memoryBytesMax = 10_000_000;
    const recovered = await world.timers.until(recoverJournal(store, world.log, { partitionCount, memoryBytesMax }));
    const forest = new MerkleForest(partitionCount, keyspaces);
    const options = { partitionCount, memoryBytesMax, flushPeriodMs: 100, secret: '' };
    const replica = new Replica(world, store, identity, options, recovered, forest);
    replica.lifecycle.start();
    const machine = new RebalanceMachine(cluster, view, store, identity, forest, replica);
    await world.timers.until(machine.rebalancer.prepare());
    return machine;
  }

  get id(): NodeId {
    return this.view.self.id;
  }

  get world(): ManualWorld {
    return this.cluster.world;
  }

  start(): void {
    this.hints.start();
    this.sweep.start();
    this.rebalancer.start();
  }

  /** Returns the value of every key stored on this node. */
  async rows(): Promise<Map<string, string | undefined>> {
    const held = new Map<string, string | undefined>();
    for (const { partition } of everyGroup({ forest: this.forest } as RebalanceNode)) {
      const scan = this.replica.scans.scanPartition(partition, (rows) => {
        for (const { address, record } of rows) held.set(address.key, visibleValue(record));
        return true;
      });
      await this.world.timers.until(scan);
    }
    return held;
  }
}
