import assert from 'node:assert/strict';
import type { Throttle } from '../../../../../cluster/background/throttle.js';
import { Counters } from '../../../../../cluster/counters.js';
import type { Member, Membership } from '../../../../../cluster/membership/membership.js';
import { isPresumedToHold } from '../../../../../cluster/membership/presumed.js';
import { type KeyspaceRow, Keyspaces } from '../../../../../cluster/placement/keyspaces/keyspaces.js';
import { Routes } from '../../../../../cluster/placement/routes.js';
import { SiteView } from '../../../../../cluster/quorum/site-view.js';
import { servePull } from '../../../../../cluster/repair/pull.js';
import { LocalReaping } from '../../../../../cluster/repair/tombstones/local-reaping.js';
import { serveNodeState } from '../../../../../cluster/repair/tombstones/node-state.js';
import { PartitionValidator } from '../../../../../cluster/repair/tombstones/partition-validator.js';
import { ReapTimes } from '../../../../../cluster/repair/tombstones/reap-times.js';
import { reapingAgeMs } from '../../../../../cluster/repair/tombstones/reapable.js';
import { ReapingRounds } from '../../../../../cluster/repair/tombstones/reaping-rounds.js';
import { TombstoneReaper } from '../../../../../cluster/repair/tombstones/tombstone-reaper.js';
import type { NodeId, Ring } from '../../../../../cluster/ring/ring.js';
import { STORAGE_KIND } from '../../../../../cluster/storage/disk/layout.js';
import type { ActorId } from '../../../../../cluster/versioning/actor.js';
import { encodeObject } from '../../../../../cluster/versioning/codec.js';
import { HybridClock } from '../../../../../cluster/versioning/hybrid-clock.js';
import type { Sibling } from '../../../../../cluster/versioning/object.js';
import type { Peer, ReplyHandler } from '../../../../../cluster/wire/peer.js';
import { QUERY_KIND, Queries } from '../../../../../cluster/wire/queries.js';
import type { MemoryDisk } from '../../../../simulation/world/memory-store.js';
import { valuesOf } from '../../../fake-peer.js';
import { ManualWorld } from '../../storage/disk/manual-world.js';
import { OpenedReplica, PARTITIONS, partitionOfKey } from '../../storage/replica/opened-replica.js';

export const GRACE_MS = 86_400_000;
const DRIFT_MAX_MS = 60_000;
export const AGE_MS = reapingAgeMs(GRACE_MS, DRIFT_MAX_MS);
const KEYSPACE: KeyspaceRow = {
  prefix: '',
  n: 3,
  r: 2,
  w: 2,
  sloppy: true,
  reconcile: 'newest',
  durability: 'log',
};

/** Admits all background work unless `refuse` is set. */
class OpenThrottle implements Throttle {
  refuse = false;
  units = 0;

  admit(_work: string, units: number): Promise<boolean> {
    this.units += units;
    return Promise.resolve(!this.refuse);
  }
}

/** A fake peer that dispatches queries directly to the target node. */
class LinkedPeer {
  constructor(
    readonly to: ReapingNode,
    readonly from: ReapingNode,
  ) {}

  reachable(): boolean {
    return this.to.up && this.from.up;
  }

  query(handler: ReplyHandler, body: Buffer): void {
    const peer = this as unknown as Peer;
    if (!this.reachable()) {
      handler.failed(peer, 'unreachable');
      return;
    }
    const { to } = this;
    to.beforeResponse?.(body);
    const lost = to.dropsResponses;
    to.queries.dispatch(this.from.id, Buffer.from(body), (reply) => {
      if (lost) handler.failed(peer, 'timeout');
      else handler.forwardReplied(peer, reply);
    });
  }
}

/** A test node: a replica on an in-memory store, a reaper and peer links. */
export class ReapingNode {
  up = true;
  /** If set, queries are processed but their responses are lost. */
  dropsResponses = false;
  /** Called before each query is processed. */
  beforeResponse: ((body: Buffer) => void) | undefined;
  /** How far this node's clock runs ahead. */
  skewMs = 0;
  readonly throttle = new OpenThrottle();
  readonly counters = new Counters();
  readonly queries = new Queries();
  readonly keyspaces: Keyspaces;
  peers: ReadonlyMap<NodeId, Peer> = new Map();
  validator: PartitionValidator | undefined;
  reapTimes: ReapTimes;
  disk: MemoryDisk | undefined;
  #holders: readonly NodeId[] | undefined;
  readonly #changeListeners: (() => void)[] = [];

  constructor(
    readonly position: number,
    readonly world: ManualWorld,
    public opened: OpenedReplica,
    readonly members: readonly Member[],
    keyspaces: readonly KeyspaceRow[],
    readonly memoryBytesMax: number | undefined,
  ) {
    this.keyspaces = new Keyspaces(keyspaces);
    this.reapTimes = new ReapTimes(opened.store, this.hybridClock, GRACE_MS);
  }

  get id(): NodeId {
    return idOf(this.position);
  }

  get hybridClock(): HybridClock {
    return new HybridClock(this.clock, { floor: 0 });
  }

  get clock() {
    return { nowMs: () => this.world.clock.nowMs() + this.skewMs, monotonicUs: () => this.world.clock.monotonicUs() };
  }

  routes(): Routes {
    const self = this.members[this.position];
    assert(self !== undefined);
    // Every partition has the same preference list, in node order.
    const list = this.members.map(({ id }) => id);
    const firstOf = (_partition: number, count: number) => list.slice(0, count);
    const ring = { partitionCount: PARTITIONS, preferenceList: () => list, firstOf } as unknown as Ring;
    const membership: Membership = {
      self,
      members: () => this.members,
      nodes: () => this.members,
      ring: () => ring,
      holds: (id, partition, n) => this.#holders?.includes(id) ?? isPresumedToHold(ring, id, partition, n),
      onChange: (callback) => {
        this.#changeListeners.push(callback);
      },
    };
    return new Routes(membership, this.peers);
  }

  /** Makes this node believe that the given nodes hold every partition. Undefined restores the ring's assignment. */
  setHolders(positions: readonly number[] | undefined): void {
    this.#holders = positions?.map(idOf);
    for (const callback of this.#changeListeners) callback();
  }

  reaper(): TombstoneReaper {
    const { opened, world } = this;
    const { replica } = opened;
    const routes = this.routes();
    const local = new LocalReaping(
      this.clock,
      this.hybridClock,
      replica,
      routes,
      this.keyspaces,
      this.counters,
      this.reapTimes,
      AGE_MS,
    );
    this.queries.on(QUERY_KIND.reap, local.answer);
    const parts = {
      world: { clock: this.clock, timers: world.timers, random: world.random, log: world.log },
      hybridClock: this.hybridClock,
      replica,
      routes,
      keyspaces: this.keyspaces,
      throttle: this.throttle,
      rounds: new ReapingRounds(routes, this.keyspaces, local, { has: () => true }),
    };
    return new TombstoneReaper(
      { ...parts, site: new SiteView(GRACE_MS, this.keyspaces, () => true) },
      GRACE_MS,
      AGE_MS,
    );
  }

  /** Restarts the node from its disk. */
  async start(): Promise<void> {
    const { world, disk } = this;
    this.opened = await OpenedReplica.open(world, {
      ...(disk && { disk }),
      ...(this.memoryBytesMax !== undefined && { memoryBytesMax: this.memoryBytesMax }),
      downtimeMaxMs: GRACE_MS,
      starts: false,
    });
    await this.startValidator();
    this.opened.replica.lifecycle.start();
  }

  /** Stops the node gracefully or crashes it. */
  async stop(how: 'orderly' | 'crash' = 'orderly'): Promise<void> {
    this.up = false;
    const stopped = this.validator?.stop() ?? Promise.resolve();
    this.throttle.refuse = true;
    await this.world.timers.until(stopped);
    this.disk = how === 'orderly' ? await this.opened.stop() : this.opened.store.crash('process');
  }

  async startValidator(): Promise<PartitionValidator> {
    const { opened, world, keyspaces } = this;
    const { replica, store, identity, gated } = opened;
    this.throttle.refuse = false;
    const { throttle, hybridClock } = this;
    const reapTimes = new ReapTimes(store, hybridClock, GRACE_MS);
    this.reapTimes = reapTimes;
    const of = { store, heldBack: gated, identity, replica, reapTimes };
    const parts = { ...of, world, hybridClock, routes: this.routes(), keyspaces, throttle };
    const validator = new PartitionValidator(parts, GRACE_MS);
    await world.timers.until(validator.prepare());
    this.queries.on(QUERY_KIND.nodeState, serveNodeState(PARTITIONS, validator.stateOf));
    this.queries.on(QUERY_KIND.pull, servePull(replica, keyspaces, PARTITIONS));
    this.up = true;
    validator.start();
    this.validator = validator;
    return validator;
  }

  countQuarantined(): number {
    return [...this.opened.store.disk.rows.keys()].filter((key) => key.charCodeAt(0) === STORAGE_KIND.aside).length;
  }

  /** Returns the key's values, newest first, or 'not served' if this node does not serve its partition. */
  async read(key: string): Promise<string[] | 'not served'> {
    if (!this.opened.replica.serves(partitionOfKey(key))) return 'not served';
    return valuesOf(await this.opened.get(key));
  }

  holds(key: string): boolean {
    const held = this.opened.peek(key);
    assert(held !== undefined, `${key} has to be loaded`);
    return held !== null;
  }
}

export interface ReapingClusterOptions {
  readonly nodes?: number;
  readonly keyspaces?: readonly Partial<KeyspaceRow>[];
  readonly memoryBytesMax?: number;
  readonly disks?: readonly (MemoryDisk | undefined)[];
  readonly world?: ManualWorld;
}

/** Nodes that share manual timers. Node 0 is the first primary of every key. */
export class ReapingCluster {
  private constructor(
    readonly world: ManualWorld,
    readonly nodes: readonly ReapingNode[],
  ) {}

  static async open(options: ReapingClusterOptions = {}): Promise<ReapingCluster> {
    const { nodes: count = 3, keyspaces = [{}], memoryBytesMax, disks = [] } = options;
    const world = options.world ?? new ManualWorld();
    const members = Array.from({ length: count }, (_, position) => memberOf(position));
    const nodes: ReapingNode[] = [];
    const rows = keyspaces.map((row) => ({ ...KEYSPACE, ...row }));
    for (let position = 0; position < count; position++) {
      const disk = disks[position];
      const opened = await OpenedReplica.openWarm(world, {
        ...(disk && { disk }),
        ...(memoryBytesMax !== undefined && { memoryBytesMax }),
      });
      nodes.push(new ReapingNode(position, world, opened, members, rows, memoryBytesMax));
    }
    for (const from of nodes) {
      const others = nodes.filter((to) => to !== from);
      from.peers = new Map(others.map((to) => [to.id, new LinkedPeer(to, from) as unknown as Peer]));
    }
    for (const node of nodes) await node.startValidator();
    return new ReapingCluster(world, nodes);
  }

  node(position: number): ReapingNode {
    const node = this.nodes[position];
    assert(node !== undefined);
    return node;
  }

  /** Merges the object into the given replicas and waits until it is stored. */
  async hold(key: string, object: Buffer, positions: readonly number[] = this.nodes.map(({ position }) => position)) {
    for (const position of positions) this.node(position).opened.merge(key, object);
    await this.world.timers.advance(200);
  }

  /** Creates a reaper on each node and returns that of node 0. */
  reapers(): TombstoneReaper {
    const reapers = this.nodes.map((node) => node.reaper());
    assert(reapers[0] !== undefined);
    return reapers[0];
  }

  /** Advances the clocks without running timers. */
  skip(ms: number): void {
    this.world.timers.skip(ms);
  }

  /** Reads the key on each node. */
  async readAll(key: string): Promise<(string[] | 'not served')[]> {
    const read: (string[] | 'not served')[] = [];
    for (const node of this.nodes) read.push(await node.read(key));
    return read;
  }

  /** Positions of the nodes that hold the key. */
  holders(key: string): number[] {
    return this.nodes.filter((node) => node.holds(key)).map(({ position }) => position);
  }
}

export interface SiblingSpec {
  readonly writtenMs: number;
  readonly value?: string;
  readonly expiryMs?: number;
  readonly actor?: string;
}

/** Encodes an object with the given siblings. A sibling without a value is a tombstone. */
export function objectOf(...siblings: readonly SiblingSpec[]): Buffer {
  const made = siblings.map(({ writtenMs, value, expiryMs = 0, actor = 'ff00000000000001' }): Sibling => {
    const dot = { actor: actor as ActorId, counter: writtenMs * 1000 };
    return { dot, tombstone: value === undefined, expiryMs, value: Buffer.from(value ?? '') };
  });
  made.sort((a, b) => b.dot.counter - a.dot.counter);
  return encodeObject({ clock: new Map(made.map(({ dot }) => [dot.actor, dot.counter])), siblings: made });
}

export { partitionOfKey };

function idOf(position: number): NodeId {
  return String(position).repeat(40) as NodeId;
}

function memberOf(position: number): Member {
  return { id: idOf(position), host: `host${position}`, port: 6379, peerPort: 16379, zone: '', weight: 1 };
}
