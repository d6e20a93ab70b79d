/** Wires up what quorum reads and writes depend on: routes, leader selection, hints and the background throttle. */

import { AdaptiveThrottle } from '../background/adaptive-throttle.js';
import { DelayMeter } from '../background/slowness/delay-meter.js';
import type { SampledStore } from '../background/slowness/sampled-store.js';
import { SlowDetector } from '../background/slowness/slow-detector.js';
import { loadQueryHandler, PeerLoads } from '../membership/peer-loads.js';
import type { Peers } from '../membership/peers.js';
import { newPathCounts } from '../paths.js';
import type { KeyspaceAgreement } from '../placement/keyspaces/keyspace-agreement.js';
import { Routes } from '../placement/routes.js';
import type { QuorumDependencies } from '../quorum/dependencies.js';
import { LeaderSelection } from '../quorum/eligibility/leader-selection.js';
import type { LeaderWork } from '../quorum/eligibility/leadership-transfer.js';
import { CLAIM } from '../quorum/eligibility/limits.js';
import { serveOnBehalf, serveRelay } from '../quorum/eligibility/relay.js';
import { HedgeQueue } from '../quorum/hedge.js';
import { Horizon } from '../quorum/horizon.js';
import { LeaseGrants } from '../quorum/leases/lease-grants.js';
import { ReadLeases } from '../quorum/leases/read-leases.js';
import { SiteView } from '../quorum/site-view.js';
import { TypeGate } from '../quorum/type-gate.js';
import { canAcknowledge, ruleOf, weakestRule } from '../quorum/write-rule.js';
import { WritesInFlight } from '../quorum/writes-in-flight.js';
import { HASH_BYTES } from '../repair/anti-entropy/merkle-tree.js';
import type { HandoffNode } from '../repair/handoff/handoff-node.js';
import { HintedHandoff } from '../repair/handoff/hinted-handoff.js';
import type { Address } from '../ring/address.js';
import type { NodeId } from '../ring/ring.js';
import type { Partition } from '../ring/slots.js';
import type { Identity } from '../storage/disk/identity.js';
import type { Replica } from '../storage/replica/replica.js';
import type { Strict } from '../strict/strict.js';
import { THRESHOLDS } from '../thresholds.js';
import { type ActorId, incarnationOf } from '../versioning/actor.js';
import { SILENT_MAX_MS } from '../wire/limits.js';
import { QUERY_KIND } from '../wire/queries.js';
import type { NodeBase } from './node-base.js';

interface QuorumServicesDependencies {
  readonly sampled: SampledStore;
  readonly keyspaceAgreement: KeyspaceAgreement;
  /** These two are built later, and are not called during construction. */
  readonly strict: () => Strict;
  readonly leaderWork: () => LeaderWork;
}

export class QuorumServices {
  readonly leaders: LeaderSelection;
  readonly throttle: AdaptiveThrottle;
  readonly delays: DelayMeter;
  readonly slowness: SlowDetector;
  readonly handoff: HandoffNode;
  readonly hints: HintedHandoff;
  readonly quorum: QuorumDependencies;

  constructor(base: NodeBase, deps: QuorumServicesDependencies) {
    const { world, hybridClock, membership, identity, keyspaces, patterns, upgrade } = base;
    const { options, store, peers, replica, counters } = base;
    const isMember = (actor: ActorId): boolean => isActorOfMember(actor, identity, peers);
    const routes = new Routes(membership, peers, patterns.partitioner);
    const { w, writeZones } = weakestRule(keyspaces.rows().map(ruleOf));
    this.leaders = new LeaderSelection(
      {
        world,
        self: membership.self.id,
        others: peers,
        routes,
        hybridClock,
        members: base.gossip,
        placementOf: (address) => routes.placement(address.partition, keyspaces.ofRow(address).n),
        keyspaces,
        quorumChanges: base.quorumChanges,
        counters,
        strict: deps.strict,
        writersMin: w,
        readersMin: Math.min(...keyspaces.rows().map(({ r }) => r)),
        memberCount: () => membership.members().length,
        evicts: () => replica.space.isEvicting,
        hasDiskFault: () => replica.health.isDiskShort || replica.damage.hasCorruptTable,
        isSolePrimary: () =>
          keyspaces.ns.some((n) => routes.own(n).some((partition) => routes.placement(partition, n).n <= 1)),
        hintCountFor: (id) => this.hints.hintCountFor(id),
        hasShareScopes: () => upgrade.has('shareScopes'),
        hasWordClaims: () => upgrade.has('wordClaims'),
        hasOrdering: () => upgrade.has('ordering'),
        hasClientTraffic: () => this.throttle.load().isBusy,
        hasHeavyKeys: (prefix) => hasHeavyKeys(replica, prefix),
      },
      deps.leaderWork,
    );
    membership.onChange(() => this.leaders.membersChanged());
    this.throttle = new AdaptiveThrottle(
      world,
      options.background,
      options.requestTimeoutMs,
      new PeerLoads(world.clock, peers),
      () => replica.stats().dirtyBytes / replica.memoryBytesMax,
    );
    this.throttle.creditWrites('reaping', () => replica.written.tombstones);
    this.throttle.creditWrites('expiry', () => replica.written.expiring);
    this.delays = new DelayMeter({
      world,
      peers,
      store: deps.sampled,
      leads: ({ id }) => this.leaders.hasFullShare(id) && !this.leaders.isIneligible(id),
      requestCount: () =>
        counters.coordinated_gets +
        counters.coordinated_puts +
        counters.forwarded +
        counters.forwarded_here +
        counters.transactions_sent,
      cpuUs: options.cpuUs ?? (() => 0),
    });
    this.slowness = new SlowDetector(world, this.delays, options.peerTimeoutMs ?? SILENT_MAX_MS, (isSlow) =>
      this.leaders.setSlow(isSlow),
    );
    this.handoff = {
      world,
      hybridClock,
      store,
      replica,
      peers,
      routes,
      keyspaces,
      counters,
      throttle: this.throttle,
    };
    this.hints = new HintedHandoff(this.handoff, { bytesMax: options.hintBytesMax, windowMs: options.hintWindowMs });
    const site = new SiteView(options.tombstoneGraceMs, keyspaces, isMember);
    // A peer that has not reported its keyspaces may write in a single zone.
    const mayWrite = (ids: readonly NodeId[]): boolean =>
      canAcknowledge(
        membership.nodes().filter(({ id }) => ids.includes(id)),
        { w, writeZones: Math.min(writeZones, ...ids.map((id) => deps.keyspaceAgreement.writeZonesOf(id) ?? 1)) },
      );
    const horizon = new Horizon({
      clock: world.clock,
      hybridClock,
      peers,
      leaders: this.leaders,
      site,
      mayWrite,
    });
    // Kept values must not cost live ones their space, nor get a site removed.
    replica.expiry.renewable = (row) =>
      site.isShortOfSpace || replica.health.isDiskShort || replica.space.isEvicting
        ? Number.POSITIVE_INFINITY
        : horizon.settling(row, hybridClock.nowUs()).renewable;
    const thresholds = { ...THRESHOLDS, ...options.thresholds };
    const leasing = {
      world,
      replica,
      identity,
      keyspaces,
      routes,
      peers,
      counters,
      leaders: this.leaders,
      features: upgrade,
      rootOf: (n: number, partition: Partition) => rootOf(base, n, partition),
      readsPerRenewalMin: thresholds.readsPerRenewalMin,
    };
    this.quorum = {
      leases: new ReadLeases(leasing),
      leaseGrants: new LeaseGrants(leasing),
      site,
      horizon,
      world,
      replica,
      identity,
      hybridClock,
      routes,
      keyspaces,
      counters,
      hints: this.hints,
      quorumChanges: base.quorumChanges,
      strayCopyMaxMs: options.tombstoneGraceMs,
      hedges: new HedgeQueue(world.timers, world.clock, () => peers.values(), options.requestTimeoutMs),
      leaders: this.leaders,
      writes: new WritesInFlight(replica, options.requestTimeoutMs),
      clockEntriesMax: options.clockEntriesMax,
      paths: newPathCounts(),
      thresholds,
      sizes: base.sizes,
      types: new TypeGate(upgrade),
      getLatency: this.throttle.wrapRecorder(world.latencies.recorder('coordinator get')),
      putLatency: this.throttle.wrapRecorder(world.latencies.recorder('coordinator put')),
      isMember,
    };
    this.#register(base);
  }

  #register({ peers, queries, tasks }: NodeBase): void {
    queries.on(QUERY_KIND.leaders, this.leaders.answer);
    queries.on(QUERY_KIND.lease, this.quorum.leaseGrants.answer);
    queries.on(QUERY_KIND.recall, this.quorum.leases.answerRecall);
    queries.on(QUERY_KIND.delays, this.slowness.answer);
    queries.on(QUERY_KIND.onBehalf, serveOnBehalf(queries));
    queries.on(QUERY_KIND.relay, serveRelay(peers));
    queries.on(
      QUERY_KIND.load,
      loadQueryHandler(() => this.throttle.load()),
    );
    tasks.add('hints', this.hints);
    tasks.add('delays', this.delays);
  }
}

function rootOf({ forest, replica }: NodeBase, n: number, partition: Partition): Buffer | undefined {
  if (!forest.ns.includes(n) || partition >= forest.partitionCount) return undefined;
  if (!forest.isBuilt(partition) || !replica.serves(partition)) return undefined;
  const root = Buffer.alloc(HASH_BYTES);
  forest.tree(n, partition).writeRoot(root, 0);
  return root;
}

function hasHeavyKeys({ elements }: Replica, prefix: string): boolean {
  const isHeavy = (owner: Address): boolean =>
    (elements.knownSummary(owner)?.count ?? CLAIM.heavyRows) >= CLAIM.heavyRows;
  return elements.owners(CLAIM.heavyRows).some((owner) => owner.key.startsWith(prefix) && isHeavy(owner));
}

function isActorOfMember(actor: ActorId, identity: Identity, peers: Peers): boolean {
  const incarnation = incarnationOf(actor);
  if (incarnation === incarnationOf(identity.actor)) return true;
  for (const peer of peers.values()) {
    const other = peer.actor();
    if (other !== undefined && incarnationOf(other) === incarnation) return true;
  }
  return false;
}
