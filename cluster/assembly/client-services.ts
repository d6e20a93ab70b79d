/** Wires up what clients use besides reads and writes of keys. */

import { ClientTimers } from '../membership/clocks/client-timers.js';
import type { QuorumDependencies } from '../quorum/dependencies.js';
import { leaderOf, placementOf } from '../quorum/key-placement.js';
import type { CatchUp } from '../repair/anti-entropy/catch-up.js';
import { ExpiryNotifier } from '../repair/tombstones/expiry-notifier.js';
import { ExpiryReferrals } from '../repair/tombstones/expiry-referrals.js';
import { FieldNotifier } from '../repair/tombstones/field-notifier.js';
import { BlockedClients } from '../services/blocking/blocked-clients.js';
import { KeyVersions } from '../services/blocking/key-versions.js';
import { Copies } from '../services/copies.js';
import { ClusterPubSub } from '../services/pubsub/cluster-pubsub.js';
import { Readiness } from '../services/readiness.js';
import { ReplicaFsync } from '../services/replica-fsync.js';
import { keyCountHandler } from '../services/scan/key-count.js';
import { KeyspaceWalk } from '../services/scan/keyspace-walk.js';
import { Leadership } from '../services/scan/leadership.js';
import { hashOfCluster } from '../services/scan/scan-position.js';
import { ScanResponder } from '../services/scan/scan-responder.js';
import { KeyWindows } from '../services/scan/windows.js';
import { TimeAdvance } from '../services/time-advance.js';
import { FieldDeadlines } from '../services/tracking/field-deadlines.js';
import { Tracking } from '../services/tracking/tracking.js';
import type { Strict } from '../strict/strict.js';
import { QUERY_KIND } from '../wire/queries.js';
import type { Core } from './core.js';
import type { NodeBase } from './node-base.js';
import type { QuorumServices } from './quorum-services.js';
import type { RepairServices } from './repair-services.js';
import type { SharedState } from './shared-state.js';
import type { assembleSweeps } from './sweeps.js';

/** `quorum` is not called during the assembly. */
export function assembleTracking(
  base: NodeBase,
  { databases }: SharedState,
  quorum: () => QuorumDependencies,
): Tracking {
  const { membership, peers, queries, replica, world } = base;
  const addressOf = (name: string) => quorum().routes.partitioner.addressOf(0, Buffer.from(name, 'latin1'));
  const locator = {
    placementOf: (name: string) => placementOf(quorum(), addressOf(name)),
    leaderOf: (name: string) => leaderOf(quorum(), addressOf(name)),
  };
  const tracking = new Tracking({ world, peers, locator, clockSkewMs: () => world.clock.skewMs }, replica);
  databases.onChange(() => tracking.flushed());
  membership.onChange(() => tracking.placementsChanged());
  queries.on(QUERY_KIND.written, tracking.answer);
  return tracking;
}

export function trackReads(
  { world: { clock, timers } }: NodeBase,
  { routing }: Core,
  tracking: Tracking,
): FieldDeadlines {
  const deadlines = new FieldDeadlines(timers, () => clock.nowMs() - clock.skewMs, tracking);
  routing.expiryReads.onRead = deadlines.noteRead;
  routing.executor.hosts.mustStay = ({ key }) => tracking.isRegistering(key);
  return deadlines;
}

export function assemblePubSub(base: NodeBase, { routing }: Core): ClusterPubSub {
  const { membership, peers, queries, upgrade, world } = base;
  const { process } = routing.forwarding;
  const ring = () => membership.ring();
  const pubSub = new ClusterPubSub({ world, peers, features: upgrade, self: membership.self.id, process, ring });
  queries.on(QUERY_KIND.shardChannels, pubSub.shards.answer);
  queries.on(QUERY_KIND.messages, pubSub.answer);
  return pubSub;
}

export function assembleScans(base: NodeBase, { quorum }: QuorumServices, core: Core) {
  const { clusterKeys, keyspaces, queries, replica, tasks, world } = base;
  const leadership = new Leadership(world, quorum.routes, quorum.leaders, keyspaces.of(''));
  const windows = new KeyWindows(world, replica, hashOfCluster(clusterKeys.current.scan));
  clusterKeys.onChange = ({ scan }) => windows.reorder(hashOfCluster(scan));
  const responder = new ScanResponder(world, replica, keyspaces, quorum.routes, windows);
  queries.on(QUERY_KIND.scan, responder.answer);
  queries.on(QUERY_KIND.countKeys, keyCountHandler(replica));
  tasks.add('leadership', leadership);
  return { leadership, windows, walk: new KeyspaceWalk(quorum, responder, core.openSession(), base.upgrade) };
}

export function assembleExpiryEvents(base: NodeBase, { quorum }: QuorumServices, { routing, verdicts }: Core) {
  const { keyspaces, membership, peers, queries, world } = base;
  const keys = new ExpiryNotifier(world, peers, quorum.routes, keyspaces, membership.self.id);
  queries.on(QUERY_KIND.expired, keys.answer);
  const referrals = new ExpiryReferrals(quorum, routing.table, verdicts, keys);
  queries.on(QUERY_KIND.expiryReferral, referrals.answer);
  return { keys, referrals, fields: new FieldNotifier(quorum, verdicts) };
}

export function assembleTime(
  { hybridClock, world: { clock, timers } }: NodeBase,
  { expirySweep, elementSweep }: ReturnType<typeof assembleSweeps>,
  { keys, referrals, fields }: ReturnType<typeof assembleExpiryEvents>,
  { fieldDeadlines, pubSub, tracking }: { fieldDeadlines: FieldDeadlines; pubSub: ClusterPubSub; tracking: Tracking },
) {
  const clientTimers = new ClientTimers(clock, timers);
  const expirySteps = [
    () => expirySweep.expireNow(),
    () => elementSweep?.expireNow(),
    () => fields.announce(),
    () => referrals.inFlight.whenFinished(),
    () => keys.reports.whenFinished(),
  ];
  const deliver = async (): Promise<void> => {
    fieldDeadlines.invalidate(clock.nowMs());
    await Promise.all([pubSub.whenDelivered(), tracking.catchUp()]);
  };
  return { clientTimers, advance: new TimeAdvance({ clock, hybridClock, timers, clientTimers, expirySteps, deliver }) };
}

export function assembleBlocking(base: NodeBase, { quorum }: QuorumServices, { routing }: Core) {
  const { membership, peers, queries, upgrade } = base;
  const keyVersions = new KeyVersions(quorum, base.world.clock, peers, upgrade);
  queries.on(QUERY_KIND.keyVersions, keyVersions.answer);
  const blockedClients = new BlockedClients(quorum, peers, membership.self.id, upgrade, routing.popGate, keyVersions);
  queries.on(QUERY_KIND.waiting, blockedClients.answer);
  return { blockedClients, keyVersions };
}

export function assembleFsync({ queries, replica, sync }: NodeBase): ReplicaFsync {
  const replicaFsync = new ReplicaFsync(replica, sync);
  queries.on(QUERY_KIND.makeSafe, replicaFsync.answer);
  return replicaFsync;
}

export function assembleHealth(
  { derived, gossip, isFirstStart, keyspaces, membership, peers, reachedPeerCount, replica, world }: NodeBase,
  { hints, leaders, quorum }: QuorumServices,
  strict: Strict,
  { rebalancer }: RepairServices,
  catchUp: CatchUp,
) {
  const view = { catchUp, derived, keyspaces, routes: quorum.routes, leaders, membership };
  const readiness = new Readiness({
    ...view,
    peers,
    clock: world.clock,
    isFirstStart,
    hasReachedPeers: reachedPeerCount > 0,
    hasGossiped: () => gossip?.hasGossiped ?? true,
    refill: () => rebalancer?.refill(),
    strictness: () => strict.defaultStrictness,
  });
  return { readiness, copies: new Copies({ ...view, replica, hints, strict }) };
}
