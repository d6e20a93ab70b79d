import assert from 'node:assert/strict';
import { Core, type CoreOptions } from '../../cluster/assembly/core.js';
import { Counters } from '../../cluster/counters.js';
import type { StrictKeys } from '../../cluster/executor/strict-keys.js';
import type { Failure } from '../../cluster/failure.js';
import type { Member } from '../../cluster/membership/membership.js';
import { newPathCounts } from '../../cluster/paths.js';
import { type KeyspaceRow, Keyspaces } from '../../cluster/placement/keyspaces/keyspaces.js';
import { QuorumChanges } from '../../cluster/placement/keyspaces/quorum-changes.js';
import { Routes } from '../../cluster/placement/routes.js';
import type { World } from '../../cluster/ports/world.js';
import { type BatchVerdict, decodeBatch, VERDICTS } from '../../cluster/quorum/batches/batch-message.js';
import type { HintKeeper, QuorumDependencies } from '../../cluster/quorum/dependencies.js';
import { HedgeQueue } from '../../cluster/quorum/hedge.js';
import { Horizon } from '../../cluster/quorum/horizon.js';
import { LeaseGrants } from '../../cluster/quorum/leases/lease-grants.js';
import { ReadLeases } from '../../cluster/quorum/leases/read-leases.js';
import { SiteView } from '../../cluster/quorum/site-view.js';
import { TypeGate } from '../../cluster/quorum/type-gate.js';
import { WritesInFlight } from '../../cluster/quorum/writes-in-flight.js';
import type { Address } from '../../cluster/ring/address.js';
import type { NodeId } from '../../cluster/ring/ring.js';
import { type HashSlot, type Partition, SLOT_COUNT } from '../../cluster/ring/slots.js';
import type { Session } from '../../cluster/routing/session.js';
import {
  BUFFER,
  type Durability,
  PENDING,
  STORED,
  type StoreResult,
  type WriteWaiter,
} from '../../cluster/storage/replica/replica.js';
import { THRESHOLDS } from '../../cluster/thresholds.js';
import type { Update } from '../../cluster/updates/update.js';
import type { ActorId } from '../../cluster/versioning/actor.js';
import { encodeObject, type ObjectBytes } from '../../cluster/versioning/codec.js';
import { HybridClock } from '../../cluster/versioning/hybrid-clock.js';
import type { VersionVector } from '../../cluster/versioning/object.js';
import { DeadlineTracker } from '../../cluster/wire/forward-stamp.js';
import { frameBytesMax } from '../../cluster/wire/limits.js';
import { LinkNotices } from '../../cluster/wire/link-notices.js';
import { QUERY_KIND } from '../../cluster/wire/queries.js';
import { VERSION_MAX } from '../../cluster/wire/versions.js';
import type { MemoryDisk } from '../simulation/world/memory-store.js';
import { addressAt } from './address-at.js';
import { ChangingMembership } from './changing-membership.js';
import { ManualWorld } from './cluster/storage/disk/manual-world.js';
import { OpenedReplica, PARTITIONS } from './cluster/storage/replica/opened-replica.js';
import { FakeLeaders } from './fake-leaders.js';
import { FakePeer, FakePeers, type SentRecord, valuesOf } from './fake-peer.js';

export const HEDGE_DELAY_MS = 20;
export const VALUE_BYTES_MAX = 1_000_000;
export const FORWARD_WITHIN_MS = 50;
/** The time after which a forwarded write is retried elsewhere if its coordinator has failed. */
export const RETRY_AFTER_MS = FORWARD_WITHIN_MS + 25;
const DEFAULT_KEYSPACE: KeyspaceRow = {
  prefix: '',
  n: 3,
  r: 2,
  w: 2,
  sloppy: true,
  reconcile: 'newest',
  durability: 'buffer',
};
const NO_STRICT_KEYS = { isOn: false, covers: () => false } as unknown as StrictKeys;

export interface ScriptedOptions {
  /** Nodes of the cluster; the node under test is one of them. 3 if absent. */
  readonly nodes?: number;
  /** The zone of the node under test, then those of its peers. */
  readonly zones?: readonly string[];
  readonly keyspace?: Partial<KeyspaceRow>;
  readonly clockEntriesMax?: number;
  readonly memoryBytesMax?: number;
  readonly disk?: MemoryDisk;
  /** Leaves the cache cold, so that records must be loaded from disk. */
  readonly cold?: boolean;
  /** The peers call every version stale that a job has read only locally, so that it reads a quorum. */
  readonly readsQuorum?: boolean;
  readonly storeLatencyMs?: number;
  readonly forwardWithinMs?: number;
  /** The maximum age of a fallback's copy. Unlimited by default. */
  readonly strayCopyMaxMs?: number;
  /** The number of random draws to skip, so that different nodes get different random bytes. */
  readonly draw?: number;
  /** By default the node runs no commands on collections. */
  readonly core?: Partial<CoreOptions>;
}

function refuseCheck(body: Buffer): Buffer | undefined {
  const isChecked = body[0] === QUERY_KIND.batch && decodeBatch(body.subarray(1), PARTITIONS).isChecked;
  return isChecked ? Buffer.of(VERDICTS.indexOf('stale')) : undefined;
}

/** Records hints in memory. The test decides when they become durable. */
export class FakeHints implements HintKeeper {
  /**
   * One `target db key` entry per hint, in order. Hints that this node stores as a fallback also include the
   * durability.
   */
  readonly kept: string[] = [];
  /** Writers waiting for their hint to become durable. */
  readonly waiters: WriteWaiter[] = [];

  note(target: NodeId, { db, key }: Address): void {
    this.kept.push(`${target} ${db} ${key}`);
  }

  keep(target: NodeId, { db, key }: Address, durability: Durability, waiter: WriteWaiter): StoreResult {
    this.kept.push(`${target} ${db} ${key} ${durability}`);
    if (durability === BUFFER) return STORED;
    this.waiters.push(waiter);
    return PENDING;
  }

  missedElements(): readonly Address[] {
    return [];
  }

  isHinted({ db, key }: Address): boolean {
    return this.kept.some((line) => line.includes(` ${db} ${key}`));
  }
}

/**
 * A coordinator with a real replica on an in-memory store, and fake peers driven by the test. The slot determines the
 * node's position in the preference list: use SLOT_OF_OWN or SLOT_OF_PEER, or with four nodes also SLOT_OF_OTHERS.
 */
export class ScriptedNode {
  readonly world: ManualWorld;
  readonly opened: OpenedReplica;
  readonly peers: readonly FakePeer[];
  readonly membership: ChangingMembership;
  readonly node: QuorumDependencies;
  readonly core: Core;
  readonly hints: FakeHints;

  private constructor(
    world: ManualWorld,
    opened: OpenedReplica,
    peers: readonly FakePeer[],
    membership: ChangingMembership,
    core: Core,
    hints: FakeHints,
  ) {
    this.membership = membership;
    this.hints = hints;
    this.world = world;
    this.opened = opened;
    this.peers = peers;
    this.node = core.routing.quorum;
    this.core = core;
  }

  static async open(options: ScriptedOptions = {}): Promise<ScriptedNode> {
    const { nodes = 3, keyspace = {}, clockEntriesMax = 10, memoryBytesMax = 1_000_000, disk, cold = false } = options;
    const { forwardWithinMs = FORWARD_WITHIN_MS } = options;
    const world = new ManualWorld();
    for (let drawn = 0; drawn < (options.draw ?? 0); drawn++) world.random.below(1);
    const latencyMs = (): number => options.storeLatencyMs ?? 1;
    const openOptions = disk === undefined ? { memoryBytesMax, latencyMs } : { memoryBytesMax, latencyMs, disk };
    const opened = cold
      ? await OpenedReplica.open(world, openOptions)
      : await OpenedReplica.openWarm(world, openOptions);
    const members = Array.from({ length: nodes }, (_, at) => ({ ...memberOf(at), zone: options.zones?.[at] ?? '' }));
    const peers = members.slice(1).map(({ id }) => new FakePeer(id));
    const membership = membershipOf(members);
    const { replica, identity } = opened;
    if (options.readsQuorum) for (const peer of peers) peer.autoReply = refuseCheck;
    const hints = new FakeHints();
    const hybridClock = new HybridClock(world.clock, { floor: identity.counterFloor });
    const [leaders, site] = [new FakeLeaders(), new SiteView(0, new Keyspaces([DEFAULT_KEYSPACE]), () => true)];
    const [routes, counters] = [new Routes(membership, new FakePeers(peers)), new Counters()];
    const keyspaces = new Keyspaces([{ ...DEFAULT_KEYSPACE, ...keyspace }]);
    const leasing = { world, replica, keyspaces, rootOf: () => undefined };
    const quorum: QuorumDependencies = {
      leases: new ReadLeases({
        ...leasing,
        identity,
        routes,
        leaders,
        features: { has: () => false },
        readsPerRenewalMin: 0,
      }),
      types: new TypeGate({ finalizedVersion: VERSION_MAX }),
      leaseGrants: new LeaseGrants({ ...leasing, peers: new FakePeers(peers), counters }),
      horizon: new Horizon({
        clock: world.clock,
        hybridClock,
        peers: new FakePeers(peers),
        leaders,
        site,
        mayWrite: (ids) => ids.length >= 2,
      }),
      // The cast is safe: only peers use the transport, never the coordinator.
      world: world as unknown as World,
      replica,
      identity,
      hybridClock,
      routes,
      keyspaces,
      counters,
      hints,
      quorumChanges: new QuorumChanges(keyspaces),
      strayCopyMaxMs: options.strayCopyMaxMs ?? Number.POSITIVE_INFINITY,
      hedges: new HedgeQueue(world.timers, world.clock, () => peers.map((peer) => peer.asPeer()), 1000),
      leaders,
      writes: new WritesInFlight(replica, 1000),
      clockEntriesMax,
      sizes: { objectBytesMax: 1_000_000, valueBytesMax: 2 ** 20, frameBytesMax: frameBytesMax(VALUE_BYTES_MAX) },
      thresholds: THRESHOLDS,
      paths: newPathCounts(),
      getLatency: world.latencies.recorder('coordinator get'),
      putLatency: world.latencies.recorder('coordinator put'),
      isMember: () => true,
      site,
    };
    const coreOptions: CoreOptions = {
      self: membership.self.id,
      peers: new FakePeers(peers),
      databases: { stamp: 0, storedNumbers: [], stored: (db) => db },
      forwarding: {
        process: 1,
        withinMs: forwardWithinMs,
        lateness: new DeadlineTracker(world.clock, async () => undefined),
      },
      commands: undefined,
      oneRowElementsMax: 512,
      loadedElementsMax: Number.POSITIVE_INFINITY,
      loadedBytesMax: Number.POSITIVE_INFINITY,
      valueBytesMax: VALUE_BYTES_MAX,
      isCache: () => false,
      freeHeapBytes: () => Number.POSITIVE_INFINITY,
      features: { has: () => false },
      clockSkewMs: () => 0,
      notices: new LinkNotices(),
      store: opened.store,
      ...options.core,
    };
    const core = new Core(quorum, coreOptions, () => NO_STRICT_KEYS);
    return new ScriptedNode(world, opened, peers, membership, core, hints);
  }

  peer(index: number): FakePeer {
    const peer = this.peers[index];
    assert(peer !== undefined, `there is no peer ${index}`);
    return peer;
  }

  /** Sets the holders of every partition. Each is `own` (this node) or a peer index. */
  heldBy(...holders: readonly ('own' | number)[]): void {
    const ids = holders.map((each) => (each === 'own' ? this.membership.self.id : this.peer(each).id));
    this.membership.change({ holders: () => ids });
  }

  openClient(slot: HashSlot = SLOT_OF_OWN): Client {
    return new Client(this, slot);
  }

  /** Returns the local replica's in-memory object for the key. */
  held(key: string, slot: HashSlot = SLOT_OF_OWN, db = 0): ObjectBytes | null | undefined {
    return this.node.replica.peek(addressAt(partitionOfSlot(slot), db, key));
  }

  heldValues(key: string, slot: HashSlot = SLOT_OF_OWN): string[] {
    return valuesOf(this.held(key, slot));
  }

  /** Merges an object from another node into the local replica. */
  hold(key: string, object: ObjectBytes, slot: HashSlot = SLOT_OF_OWN): void {
    this.node.replica.merge(addressAt(partitionOfSlot(slot), 0, key), object, 0, { stored: () => undefined });
  }

  /** The unanswered commit records at all peers. */
  records(): SentRecord[] {
    return this.peers.flatMap((peer) => peer.records(PARTITIONS));
  }

  /** Answers all unanswered commit records. */
  answerRecords(verdict?: BatchVerdict): Promise<void> {
    for (const record of this.records()) record.reply(verdict);
    return this.advance(0);
  }

  /** No peer can tell what became of a forwarded request. */
  async loseReceipts(): Promise<void> {
    for (let round = 0; round < 2; round++) {
      for (const query of this.peers.flatMap(({ queries }) => queries))
        if (!query.isAnswered && query.body[0] === QUERY_KIND.outcome) query.reply(Buffer.alloc(0));
      await this.advance(0);
    }
  }

  advance(ms: number): Promise<void> {
    return this.world.timers.advance(ms);
  }
}

/** How an operation ended. */
export interface Outcome {
  readonly name: string;
  readonly failure: Failure | undefined;
  readonly values: string[];
  readonly object: ObjectBytes | undefined;
  readonly applied: boolean | undefined;
  readonly previous: string | undefined;
}

/** A client connection that records outcomes in completion order. */
export class Client {
  readonly session: Session;
  readonly outcomes: Outcome[] = [];
  readonly #slot: HashSlot;

  constructor(scripted: ScriptedNode, slot: HashSlot) {
    this.session = scripted.core.openSession();
    this.#slot = slot;
  }

  get(key: string, name = `get ${key}`, db = 0): void {
    this.session.get(this.#at(db, key), name, (ended, failure, object) => this.#record(ended, failure, object));
  }

  /** A null `context` supersedes all versions that the coordinator has. */
  put(key: string, value: string, context: VersionVector | null = null, name = `put ${key} ${value}`): void {
    const written = { tombstone: false, expiryMs: 0, value: Buffer.from(value) };
    this.session.put(this.#at(0, key), context ?? undefined, written, name, (ended, failure, object) =>
      this.#record(ended, failure, object),
    );
  }

  modify(key: string, change: Update, name = `modify ${key}`, db = 0): void {
    this.session.modify(this.#at(db, key), change, name, (ended, failure, applied, previous, object) =>
      this.#record(ended, failure, object, applied, previous),
    );
  }

  #at(db: number, key: string): Address {
    return addressAt(partitionOfSlot(this.#slot), db, key);
  }

  /** Names of the operations that have ended, in order. */
  ended(): string[] {
    return this.outcomes.map(({ name }) => name);
  }

  last(): Outcome {
    const outcome = this.outcomes.at(-1);
    assert(outcome !== undefined, 'nothing has ended');
    return outcome;
  }

  #record(
    name: string,
    failure: Failure | undefined,
    object: ObjectBytes | undefined,
    applied?: boolean,
    previous?: Buffer,
  ): void {
    const values = valuesOf(object);
    this.outcomes.push({ name, failure, values, object, applied, previous: previous?.toString() });
  }
}

// Preference lists of odd partitions walk the ring in the opposite direction. See `membershipOf` for the ring.
/** The node under test comes first, then peers 0, 1, ... */
export const SLOT_OF_OWN = 0 as HashSlot;
/** Peer 0 comes first, then the node under test. */
export const SLOT_OF_PEER = (SLOT_COUNT / PARTITIONS) as HashSlot;
/** Preference list with four nodes: peers 1 and 2, the node under test, peer 0. */
export const SLOT_OF_TWO_OTHERS = ((2 * SLOT_COUNT) / PARTITIONS) as HashSlot;
/** Preference list with four nodes: peers 2, 1 and 0, then the node under test. */
export const SLOT_OF_OTHERS = ((3 * SLOT_COUNT) / PARTITIONS) as HashSlot;

export function partitionOfSlot(slot: HashSlot): Partition {
  return Math.floor((slot * PARTITIONS) / SLOT_COUNT) as Partition;
}

export function memberOf(position: number): Member {
  const id = String(position).repeat(40) as NodeId;
  return { id, host: `host${position}`, port: 6379, peerPort: 16379, zone: '', weight: 1 };
}

export function membershipOf(members: readonly Member[]): ChangingMembership {
  const [self] = members;
  assert(self !== undefined);
  const owners = Array.from({ length: PARTITIONS }, (_, i) => members[i % members.length]?.id ?? self.id);
  return new ChangingMembership(members, owners);
}

/** An actor that no node of these tests has. */
export function actorNamed(digit: string): ActorId {
  return digit.repeat(16) as ActorId;
}

/** Returns a version counter for the current simulated time plus `offsetMs`. */
export function counterAt(world: ManualWorld, offsetMs = 0): number {
  return (world.clock.nowMs() + offsetMs) * 1000;
}

export interface Entry {
  readonly actor: ActorId;
  readonly counter: number;
  readonly value?: string;
  readonly expiryMs?: number;
  readonly tombstone?: true;
}

/**
 * Encodes an object with these siblings, newest first. An entry with neither a value nor a tombstone appears only in
 * the vector clock.
 */
export function objectWith(...entries: readonly Entry[]): Buffer {
  return encodeObject({
    clock: new Map(entries.map(({ actor, counter }) => [actor, counter])),
    siblings: entries
      .filter(({ value, tombstone }) => value !== undefined || tombstone)
      .map(({ actor, counter, value = '', expiryMs = 0, tombstone = false }) => ({
        dot: { actor, counter },
        tombstone,
        expiryMs,
        value: Buffer.from(value),
      })),
  });
}
