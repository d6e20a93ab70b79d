/**
 * The state that a node loads from its data directory and from reachable peers before its components are constructed.
 */

import { refuseEarlyUpgrade } from './early-upgrade.js';
import { fetchPeerTimes } from './membership/clocks/startup-time.js';
import { WallClock } from './membership/clocks/wall-clock.js';
import { Lineages } from './membership/lineage.js';
import { contactBy } from './membership/links.js';
import type { Membership } from './membership/membership.js';
import { MembershipRows } from './membership/membership-rows.js';
import { checkStandalone, openMembership } from './membership/open-membership.js';
import { type NodeOptions, wireOf } from './options.js';
import { openKeyspaceRecord } from './placement/keyspaces/keyspace-record.js';
import { Keyspaces } from './placement/keyspaces/keyspaces.js';
import { PlacementPatterns } from './placement/placement-patterns.js';
import type { Store } from './ports/store.js';
import type { World } from './ports/world.js';
import { BUSY_QUERY } from './quorum/eligibility/eligibility-message.js';
import { MerkleForest, savedNsIn } from './repair/anti-entropy/merkle-forest.js';
import { loadSyncRecord, type SyncRecord } from './repair/anti-entropy/sync-record.js';
import { resetIncomingTransfers } from './repair/rebalance/transfer-rows.js';
import { type DerivedKeys, loadClusterKeys } from './replicated-config/cluster-keys.js';
import { loadConfigState } from './replicated-config/config-row.js';
import type { ConfigState } from './replicated-config/config-state.js';
import type { StoredDatabases } from './replicated-config/databases/database-message.js';
import { loadDatabases } from './replicated-config/databases/database-row.js';
import { storesOverridingState } from './replicated-config/overriding-state.js';
import type { NodeId } from './ring/ring.js';
import type { Partition } from './ring/slots.js';
import { loadSiteState } from './sites/registry.js';
import { type SiteState, UNLINKED, wasLinked } from './sites/site-state.js';
import { decodeShutdownState } from './storage/counts/shutdown-state.js';
import { loadCounters, startAfter } from './storage/disk/counter-watermark.js';
import { GatedStore } from './storage/disk/gated-store.js';
import { Identity } from './storage/disk/identity.js';
import { recoverJournal } from './storage/journal/journal-recovery.js';
import type { RecoveredRows } from './storage/journal/recovered-rows.js';
import { TombstoneStore } from './storage/replica/tombstone-store.js';
import { loadStrictRows, type StrictRows } from './strict/disk.js';
import { removeSavedTrees } from './upgrade/legacy-cleanup.js';
import { Upgrade } from './upgrade/upgrade.js';
import { INCARNATION_BYTES, makeActor } from './versioning/actor.js';
import { COUNTERS_PER_MS, HybridClock } from './versioning/hybrid-clock.js';
import { QUERY_KIND } from './wire/queries.js';
import type { SeedPeer } from './wire/seed-peer.js';
import type { WireOptions } from './wire/wire-options.js';

export interface StartupState {
  readonly world: World & { readonly clock: WallClock };
  readonly store: Store;
  readonly hybridClock: HybridClock;
  /** Whether the data directory was empty. */
  readonly isFirstStart: boolean;
  /** How many peers have answered during startup. */
  readonly reachedPeerCount: number;
  /** Whether this node takes over its keys step by step. One that holds no partition gets them gradually anyway. */
  readonly startsGradually: boolean;
  readonly membership: Membership;
  readonly patterns: PlacementPatterns;
  readonly lineages: Lineages;
  readonly identity: Identity;
  readonly keyspaces: Keyspaces;
  readonly forest: MerkleForest;
  readonly recovered: RecoveredRows;
  readonly stored: {
    readonly databases: StoredDatabases;
    readonly strict: StrictRows;
    readonly sites: SiteState;
    readonly keys: DerivedKeys | undefined;
    readonly syncRecord: SyncRecord | undefined;
    readonly otherKeyspaces: readonly string[];
  } & Readonly<
    Record<
      'libraries' | 'users' | 'configuredUsers' | 'userHistory' | 'following' | 'indexes' | 'strictRules',
      ConfigState
    >
  >;
  readonly upgrade: Upgrade;
  /** Used instead of the store if possibly stale rows may have to be quarantined. */
  readonly heldBack: GatedStore | undefined;
}

type WireAs = (id: NodeId) => WireOptions;

/** A joining node waits here for the membership log. Rejects with `StoreError`. */
export async function loadStartupState(machine: World, disk: Store, options: NodeOptions): Promise<StartupState> {
  const upgrade = await Upgrade.open(disk, machine.log, options.protocolVersionMax);
  const store = new TombstoneStore(disk);
  const contacted = new Set<NodeId>();
  const { partitionCount } = 'founders' in options.membership ? options.membership : options.membership.ring();
  const isFirstStart =
    !(await Identity.isStored(store)) && !(await new MembershipRows(store, partitionCount).holdsKeys());
  const { placementPatterns = [] } = options;
  const patterns = await PlacementPatterns.open(store, machine.log, partitionCount, placementPatterns, isFirstStart);
  const lineages = new Lineages();
  // A temporary actor for the queries during startup. The node gets its real actor later.
  const wireAs: WireAs = (id) => {
    const actor = makeActor(machine.random.bytes(INCARNATION_BYTES), 0);
    const wire = wireOf(
      options,
      patterns,
      id,
      () => actor,
      () => upgrade.versionMin,
    );
    return { ...wire, lineages };
  };
  const membership = await membershipOf(machine, store, options, upgrade, wireAs, contacted, isFirstStart);
  const { self } = membership;
  // A node that has just reached its seed need not wait for nodes that are down.
  const peers = membership.nodes().filter(({ id }) => id !== self.id && (contacted.size === 0 || contacted.has(id)));
  await upgrade.makeCurrent((isNew) => refuseEarlyUpgrade(machine, wireAs(self.id), peers, isNew));
  const clock = new WallClock(machine.clock, options.advancedMs);
  const world = { ...machine, clock };
  const { hybridClock, reachedPeerCount, isClusterBusy } = await hybridClockOf(
    machine,
    clock,
    store,
    membership,
    wireAs,
  );
  await patterns.start();
  // A single node cannot have missed any deletions, however long it was down.
  const downtimeMaxMs = membership.members().length > 1 ? options.tombstoneGraceMs : Number.POSITIVE_INFINITY;
  const counted = { ...world, clock: hybridClock };
  const identity = await Identity.open(store, counted, partitionCount, downtimeMaxMs, (from, to) =>
    hybridClock.spanMs(from, to),
  );
  identity.saveWithCounter(() => ({
    counter: hybridClock.highWatermark,
    wallMs: clock.nowMs() - clock.advancedMs,
    leaps: hybridClock.leaps,
  }));
  hybridClock.onLeap(() => identity.saveCounter(hybridClock.highWatermark));
  const mayQuarantine = identity.quarantine?.moving === true;
  // Quarantine works on individual rows, so journaled records must be written out instead of staying in memory.
  const memoryBytesMax = mayQuarantine ? 0 : options.memoryBytesMax;
  const [recovered] = await Promise.all([
    recoverJournal(store, world.log, { partitionCount, memoryBytesMax }),
    identity.saved(),
  ]);
  const keyspaces = new Keyspaces(options.keyspaces);
  const forest = new MerkleForest(partitionCount, keyspaces);
  const trees = identity.shutdownState && decodeShutdownState(identity.shutdownState).trees;
  if (trees !== undefined) forest.restore(trees);
  const savedNs = trees === undefined ? [] : savedNsIn(trees);
  await removeSavedTrees(store);
  if (mayQuarantine) await resetIncomingTransfers(store, world.log);
  const [strict, strictRules, keys] = await Promise.all([
    loadStrictRows(store, world.log),
    loadConfigState(store, 'strict keyspaces'),
    loadClusterKeys(store),
  ]);
  // A single node's links must keep it out of a cluster, because a later start with site options would revive them.
  const mayJoin = 'founders' in options.membership && !isFirstStart && membership.nodes().length === 1;
  const stored = {
    strict,
    strictRules,
    keys,
    syncRecord: await loadSyncRecord(store),
    otherKeyspaces: await openKeyspaceRecord(store, keyspaces, savedNs, membership.nodes().length === 1),
    sites: options.site === undefined && !mayJoin ? UNLINKED : await loadSiteState(store),
    databases: await loadDatabases(store, world.log),
    libraries: await loadConfigState(store, 'libraries'),
    users: await loadConfigState(store, 'users'),
    configuredUsers: await loadConfigState(store, 'configured users'),
    userHistory: await loadConfigState(store, 'past users'),
    following: await loadConfigState(store, 'following'),
    indexes: await loadConfigState(store, 'indexes'),
  };
  const heldBack = mayQuarantine ? new GatedStore(store) : undefined;
  return {
    world,
    store,
    hybridClock,
    isFirstStart,
    reachedPeerCount: Math.max(reachedPeerCount, contacted.size),
    startsGradually: isClusterBusy && holdsAny(membership, forest),
    membership,
    patterns,
    lineages,
    identity,
    keyspaces,
    forest,
    recovered,
    stored,
    upgrade,
    heldBack,
  };
}

/** Starts the hybrid clock from the peers' time or, if none responds, from the value saved by the last run. */
async function hybridClockOf(
  world: World,
  wall: WallClock,
  store: Store,
  membership: Membership,
  wireAs: WireAs,
): Promise<Pick<StartupState, 'hybridClock' | 'reachedPeerCount'> & { isClusterBusy: boolean }> {
  const { self } = membership;
  const others = membership.nodes().filter(({ id }) => id !== self.id);
  if (others.length > 0) wall.expectPeers();
  const wire = wireAs(self.id);
  let isClusterBusy = false;
  const queryBusy = async (seed: SeedPeer): Promise<void> => {
    const response = await seed.query(QUERY_KIND.leaders, BUSY_QUERY);
    isClusterBusy ||= response[0] === 1;
  };
  const [watermark, peerTimes] = await Promise.all([
    loadCounters(store),
    fetchPeerTimes(world, wire, others, wall, queryBusy),
  ]);
  const [first] = peerTimes;
  // An advance that this node has missed must not count as downtime.
  const start = { ...startAfter(watermark, wall.nowMs() - wall.advancedMs), isAdvanced: wall.advancedMs > 0 };
  const clock = new HybridClock(world.clock, first === undefined ? start : { ...start, atUs: first.us });
  for (const { us, leaps } of peerTimes) clock.follow(us, leaps);
  if (start.isAdvanced) clock.advanceTo(wall.nowMs() * COUNTERS_PER_MS);
  return {
    hybridClock: clock,
    reachedPeerCount: peerTimes.length,
    isClusterBusy,
  };
}

/** Loads the cluster membership at startup. Adds the nodes that answer meanwhile to `contacted`. */
async function membershipOf(
  world: World,
  store: Store,
  options: NodeOptions,
  upgrade: Upgrade,
  wireAs: WireAs,
  contacted: Set<NodeId>,
  isFirstStart: boolean,
): Promise<Membership> {
  const { membership } = options;
  if (!('founders' in membership)) {
    if (membership.members().length === 1) await checkStandalone(world.log, store, membership.ring().partitionCount);
    return membership;
  }
  const contact = contactBy(world, wireAs(membership.self.id));
  const zones = options.keyspaces.flatMap(({ w, writeZones = 1 }) => (w > 1 ? writeZones : []));
  const scheme = upgrade.offers('neighbours') ? membership.scheme : 'scattered';
  const plan = { ...membership, scheme, writeZones: zones.length === 0 ? 1 : Math.min(...zones) };
  return openMembership(world, store, plan, {
    classes: options.keyspaces.map(({ n }) => n),
    allowsNeighbours: () => upgrade.mayHave('neighbours'),
    hasLineages: upgrade.offers('lineages'),
    storesOwnState: async () =>
      !isFirstStart && ((await storesOverridingState(store, world.log)) || wasLinked(await loadSiteState(store))),
    contact: async (...target) => {
      const node = await contact(...target);
      if (typeof node !== 'string') contacted.add(node.id);
      return node;
    },
  });
}

function holdsAny(membership: Membership, { ns, partitionCount }: MerkleForest): boolean {
  for (let partition = 0 as Partition; partition < partitionCount; partition++)
    if (ns.some((n) => membership.holds(membership.self.id, partition, n))) return true;
  return false;
}
