/** Wires up what all services depend on: the links to peers, the local replica and the registries. */

import { Counters } from '../counters.js';
import { clockHandshake } from '../membership/clocks/clock-message.js';
import { GossipMembership } from '../membership/gossip-membership.js';
import { Peers } from '../membership/peers.js';
import { type NodeOptions, wireOf } from '../options.js';
import { saveKeyspaceRecord } from '../placement/keyspaces/keyspace-record.js';
import { QuorumChanges } from '../placement/keyspaces/quorum-changes.js';
import { StoreError } from '../ports/store.js';
import { ClusterKeys, deriveKeys } from '../replicated-config/cluster-keys.js';
import type { Partition } from '../ring/slots.js';
import { DerivedData } from '../services/derived-data.js';
import { SizeLimits } from '../size-limits.js';
import type { StartupState } from '../startup.js';
import { sharedSync } from '../storage/disk/sync-store.js';
import { Replica } from '../storage/replica/replica.js';
import { LinkMonitor } from '../wire/link-monitor.js';
import { LinkNotices } from '../wire/link-notices.js';
import { Peer } from '../wire/peer.js';
import { QUERY_KIND, Queries } from '../wire/queries.js';
import type { WireOptions } from '../wire/wire-options.js';
import { Tasks } from './tasks.js';

export interface NodeBase extends StartupState {
  readonly options: NodeOptions;
  readonly wire: WireOptions & { readonly notices: LinkNotices };
  readonly sizes: SizeLimits;
  readonly peers: Peers;
  /** Undefined if the membership is static. */
  readonly gossip: GossipMembership | undefined;
  readonly clusterKeys: ClusterKeys;
  readonly quorumChanges: QuorumChanges;
  readonly replica: Replica;
  readonly derived: DerivedData;
  readonly sync: ReturnType<typeof sharedSync>;
  readonly counters: Counters;
  readonly queries: Queries;
  readonly tasks: Tasks;
}

export function assembleBase(startup: StartupState, options: NodeOptions): NodeBase {
  const { forest, heldBack, hybridClock, identity, membership, recovered, store, stored, upgrade, world } = startup;
  const { partitionCount } = membership.ring();
  const sizes = new SizeLimits(options, () => upgrade.mayHave('longValues'));
  const wire = {
    ...wireOf(
      options,
      startup.patterns,
      membership.self.id,
      () => identity.actor,
      () => upgrade.versionMin,
      sizes,
    ),
    // Record a heartbeat on every handshake: a peer whose data directory is newer than our last heartbeat is assumed
    // to know nothing of earlier data.
    extension: clockHandshake(hybridClock, () => identity.markAlive()),
    lineages: startup.lineages,
    notices: new LinkNotices(),
    isAdvanced: () => world.clock.advancedMs > 0,
  };
  const watch = new LinkMonitor(world, options.requestTimeoutMs);
  const peers = new Peers(
    membership,
    ({ id, host, peerPort }) => new Peer(world, wire, id, { host, port: peerPort }, watch),
  );
  const [secret] = options.secrets();
  const clusterKeys = new ClusterKeys({ world, store, peers }, stored.keys ?? deriveKeys(secret, hybridClock.nowUs()));
  // A standalone node's keys must not replace those of a cluster that it joins later.
  if (stored.keys === undefined && options.listen !== undefined) clusterKeys.save();
  const replicaOptions = {
    partitionCount,
    memoryBytesMax: options.memoryBytesMax,
    flushPeriodMs: options.flushPeriodMs,
    secret,
    expiryClock: world.clock.confirmed,
    highestCounter: () => hybridClock.highWatermark,
    isGated: (partition: Partition) => heldBack?.isHeld(partition) === true,
  };
  const replica = new Replica(world, heldBack ?? store, identity, replicaOptions, recovered, forest);
  const quorumChanges = new QuorumChanges(startup.keyspaces, stored.otherKeyspaces, (texts) => {
    saveKeyspaceRecord(store, texts).catch((error: unknown) => {
      if (!(error instanceof StoreError)) throw error;
      world.log.error({ reason: error.message }, 'a change of the keyspaces could not be stored');
    });
  });
  const queries = new Queries();
  queries.on(QUERY_KIND.clusterKeys, clusterKeys.answer);
  queries.on(QUERY_KIND.finalizedVersion, upgrade.answer);
  return {
    ...startup,
    sizes,
    options,
    wire,
    peers,
    gossip: membership instanceof GossipMembership ? membership : undefined,
    clusterKeys,
    quorumChanges,
    replica,
    derived: new DerivedData(),
    sync: sharedSync(store, () => world.clock.nowMs()),
    counters: new Counters(),
    queries,
    tasks: new Tasks(),
  };
}
