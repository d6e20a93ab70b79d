/** In-process replicas that run anti-entropy over loopback peers, which count the bytes that would be sent. */

import assert from 'node:assert/strict';
import type { Throttle } from '../../../../../cluster/background/throttle.js';
import { Counters } from '../../../../../cluster/counters.js';
import { StaticMembership } from '../../../../../cluster/membership/static-membership.js';
import type { Keyspaces } from '../../../../../cluster/placement/keyspaces/keyspaces.js';
import { Routes } from '../../../../../cluster/placement/routes.js';
import type { Store } from '../../../../../cluster/ports/store.js';
import type { World } from '../../../../../cluster/ports/world.js';
import { AntiEntropy } from '../../../../../cluster/repair/anti-entropy/anti-entropy.js';
import { MerkleForest } from '../../../../../cluster/repair/anti-entropy/merkle-forest.js';
import type { Address } from '../../../../../cluster/ring/address.js';
import type { NodeId } from '../../../../../cluster/ring/ring.js';
import { type Partition, partitionOf, slotOf } from '../../../../../cluster/ring/slots.js';
import { Identity } from '../../../../../cluster/storage/disk/identity.js';
import { recoverJournal } from '../../../../../cluster/storage/journal/journal-recovery.js';
import { BUFFER, Replica, STORED } from '../../../../../cluster/storage/replica/replica.js';
import type { ObjectBytes } from '../../../../../cluster/versioning/codec.js';
import { objectLength, versionFingerprint } from '../../../../../cluster/versioning/encoded.js';
import { HybridClock } from '../../../../../cluster/versioning/hybrid-clock.js';
import { FRAME_HEADER_BYTES } from '../../../../../cluster/wire/frames.js';
import { getBodyBytes, putBodyBytes } from '../../../../../cluster/wire/messages.js';
import type { Peer, ReplyHandler } from '../../../../../cluster/wire/peer.js';
import { Queries } from '../../../../../cluster/wire/queries.js';
import { addressAt } from '../../../address-at.js';

/** Traffic between nodes, in both directions. */
export class Traffic {
  /** Payload: the bytes of the transferred objects. */
  objectBytes = 0;
  objects = 0;
  /** Overhead: headers, keys, queries and responses. */
  otherBytes = 0;
  messages = 0;

  message(bytes: number, object: ObjectBytes | undefined = undefined): void {
    const objectBytes = object === undefined ? 0 : objectLength(object);
    this.messages++;
    this.objectBytes += objectBytes;
    if (objectBytes > 0) this.objects++;
    this.otherBytes += FRAME_HEADER_BYTES + bytes - objectBytes;
  }
}

/** Admits all work and counts its units. */
class OpenThrottle implements Throttle {
  units = 0;
  stopped = false;

  admit(_work: string, units: number): Promise<boolean> {
    this.units += units;
    return Promise.resolve(!this.stopped);
  }
}

export interface LoopOptions {
  readonly keyspaces: Keyspaces;
  readonly partitionCount: number;
  readonly memoryBytesMax: number;
  /** 0 runs exchanges only on demand. */
  readonly exchangePeriodMs?: number;
}

type LoopWorld = Omit<World, 'transport'>;

export class LoopNode {
  readonly counters = new Counters();
  readonly queries = new Queries();
  readonly throttle = new OpenThrottle();
  isCatchUp = false;
  readonly peers = new Map<NodeId, Peer>();
  readonly id: NodeId;
  antiEntropy: AntiEntropy | undefined;

  private constructor(
    readonly world: LoopWorld,
    readonly store: Store,
    readonly membership: StaticMembership,
    readonly options: LoopOptions,
    readonly forest: MerkleForest,
    readonly replica: Replica,
    readonly hybridClock: HybridClock,
  ) {
    this.id = membership.self.id;
  }

  /** Opens the node for one entry of `hosts` on the given store. */
  static async open(
    world: LoopWorld,
    store: Store,
    hosts: readonly string[],
    position: number,
    options: LoopOptions,
  ): Promise<LoopNode> {
    const { partitionCount, keyspaces, memoryBytesMax } = options;
    const listed = hosts.map((host) => ({ host, port: 1, peerPort: 2 }));
    const self = listed[position];
    assert(self !== undefined);
    const membership = new StaticMembership(self, listed, partitionCount);
    const identity = await Identity.open(store, world, partitionCount);
    const forest = new MerkleForest(partitionCount, keyspaces);
    const recovered = await recoverJournal(store, world.log, { partitionCount, memoryBytesMax });
    const replicaOptions = { partitionCount, memoryBytesMax, flushPeriodMs: 100, secret: '' };
    const replica = new Replica(world, store, identity, replicaOptions, recovered, forest);
    replica.lifecycle.start();
    const hybridClock = new HybridClock(world.clock, { floor: identity.counterFloor });
    return new LoopNode(world, store, membership, options, forest, replica, hybridClock);
  }

  /** Connects to the other nodes and starts anti-entropy. */
  connect(others: readonly LoopNode[], traffic: Traffic): void {
    for (const other of others) {
      if (other !== this) this.peers.set(other.id, new LoopPeer(this, other, traffic) as unknown as Peer);
    }
    const { world, replica, forest, peers, hybridClock, counters, throttle, membership } = this;
    const routes = new Routes(membership, peers);
    const isCatchUpWith = () => this.isCatchUp;
    // No transport is needed, because the fake peers deliver messages directly.
    const fullWorld = { transport: undefined, ...world } as unknown as World;
    const node = { world: fullWorld, replica, forest, peers, routes, hybridClock, counters, throttle, isCatchUpWith };
    this.antiEntropy = new AntiEntropy(node, this.options.exchangePeriodMs ?? 0);
    this.antiEntropy.registerQueries(this.queries);
    this.antiEntropy.start();
  }

  partitionOf(key: string): Partition {
    return partitionOf(slotOf(Buffer.from(key, 'latin1')), this.options.partitionCount);
  }

  /** Merges another node's object into the replica. */
  hold(key: string, object: Buffer, db = 0): Promise<void> {
    return new Promise((resolve, reject) => {
      const waiter = {
        stored: (failure: unknown) => (failure === undefined ? resolve() : reject(new Error('not stored'))),
      };
      if (this.replica.merge(addressAt(this.partitionOf(key), db, key), object, BUFFER, waiter) === STORED) resolve();
    });
  }

  /** Returns every stored object in hex, by database and key. */
  async held(): Promise<Map<string, string>> {
    const held = new Map<string, string>();
    for (let partition = 0; partition < this.options.partitionCount; partition++) {
      await this.replica.scans.scanPartition(partition as Partition, (rows) => {
        for (const { address, record } of rows)
          held.set(`${address.db} ${address.key}`, record.toString('hex', 0, objectLength(record)));
        return true;
      });
    }
    return held;
  }

  /** Shuts down gracefully. */
  async close(): Promise<void> {
    this.throttle.stopped = true;
    await this.antiEntropy?.stop();
    await this.replica.lifecycle.close();
  }
}

/** A one-way loopback link between two nodes. */
export class LoopPeer {
  readonly id: NodeId;
  up = true;
  readonly #from: LoopNode;
  readonly #to: LoopNode;
  readonly #traffic: Traffic;

  constructor(from: LoopNode, to: LoopNode, traffic: Traffic) {
    this.id = to.id;
    this.#from = from;
    this.#to = to;
    this.#traffic = traffic;
  }

  reachable(): boolean {
    return this.up;
  }

  put(handler: ReplyHandler, address: Address, durability: 0 | 1 | 2, object: Buffer, length: number): void {
    if (this.#fails(handler)) return;
    const copy = Buffer.from(object.subarray(0, length));
    this.#traffic.message(putBodyBytes(address, length), copy);
    const reply = (status: number): void => {
      this.#traffic.message(1);
      this.#later(handler, () => handler.putReplied(this.#asPeer(), status));
    };
    const waiter = { stored: (failure: unknown) => reply(failure === undefined ? 0 : 1) };
    if (this.#to.replica.merge(address, copy, durability, waiter) === STORED) reply(0);
  }

  get(handler: ReplyHandler, address: Address, fingerprint: number): void {
    if (this.#fails(handler)) return;
    this.#traffic.message(getBodyBytes(address));
    this.#to.replica.load(address, {
      loaded: (_failure, object) => {
        const held = object && Buffer.from(object.subarray(0, objectLength(object)));
        const isSame = held !== undefined && versionFingerprint(held) === fingerprint;
        this.#traffic.message(1 + (isSame ? 0 : (held?.length ?? 0)), isSame ? undefined : held);
        this.#later(handler, () => handler.getReplied(this.#asPeer(), isSame, isSame ? undefined : held));
      },
    });
  }

  query(handler: ReplyHandler, body: Buffer): void {
    if (this.#fails(handler)) return;
    this.#traffic.message(body.length);
    this.#to.queries.dispatch(this.#from.id, Buffer.from(body), (reply) => {
      this.#traffic.message(reply.length);
      this.#later(handler, () => handler.forwardReplied(this.#asPeer(), reply));
    });
  }

  #later(handler: ReplyHandler, reply: () => void): void {
    this.#from.world.timers.endOfTick(() => {
      if (!this.#fails(handler)) reply();
    });
  }

  #fails(handler: ReplyHandler): boolean {
    if (!this.up) handler.failed(this.#asPeer(), 'unreachable');
    return !this.up;
  }

  #asPeer(): Peer {
    return this as unknown as Peer;
  }
}
