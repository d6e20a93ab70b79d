import type { Failure } from '../../../../../cluster/failure.js';
import { type Partition, partitionOf, slotOf } from '../../../../../cluster/ring/slots.js';
import { isLiveRecord } from '../../../../../cluster/storage/cache/record.js';
import type { RecordObserver } from '../../../../../cluster/storage/cache/record-observer.js';
import { GatedStore } from '../../../../../cluster/storage/disk/gated-store.js';
import { Identity } from '../../../../../cluster/storage/disk/identity.js';
import { recoverJournal } from '../../../../../cluster/storage/journal/journal-recovery.js';
import {
  BUFFER,
  type Durability,
  LOG,
  PENDING,
  Replica,
  STORED,
} from '../../../../../cluster/storage/replica/replica.js';
import type { ActorId } from '../../../../../cluster/versioning/actor.js';
import { encodeObject, type ObjectBytes } from '../../../../../cluster/versioning/codec.js';
import {
  encodeReplacing,
  newestLiveSibling,
  objectLength,
  siblingValue,
} from '../../../../../cluster/versioning/encoded.js';
import { type MemoryDisk, MemoryStore } from '../../../../simulation/world/memory-store.js';
import { addressAt } from '../../../address-at.js';
import type { ManualWorld } from '../disk/manual-world.js';

export const PARTITIONS = 4;

/** The outcome of a write, or `waiting` until its callback runs. */
export type Answer = 'waiting' | 'stored' | Failure['code'];

/** A write callback that records the outcome and how often it was called. */
export class Acknowledgement {
  answer: Answer = 'waiting';
  calls = 0;

  stored(failure: Failure | undefined): void {
    this.calls++;
    this.answer = failure === undefined ? 'stored' : failure.code;
  }
}

export function partitionOfKey(key: string): Partition {
  return partitionOf(slotOf(Buffer.from(key, 'latin1')), PARTITIONS);
}

const ALL_PARTITIONS = Array.from({ length: PARTITIONS }, (_, partition) => partition as Partition);
/** A far-future expiry time, given to every third value that `putKnown` writes. */
const FAR_EXPIRY_MS = 2 ** 45;

/** Encodes an object with one sibling written by a remote actor. */
export function foreignObject(actor: string, counter: number, value: string, tombstone = false): Buffer {
  const dot = { actor: actor as ActorId, counter };
  return encodeObject({
    clock: new Map([[dot.actor, counter]]),
    siblings: [{ dot, tombstone, expiryMs: 0, value: Buffer.from(value) }],
  });
}

/** Strips the trailer from a record. */
export function objectOf(record: ObjectBytes): Buffer {
  return record.subarray(0, objectLength(record));
}

/** The value that a plain GET would return. */
export function visibleValue(record: Buffer | null | undefined): string | undefined {
  if (record === null || record === undefined) return undefined;
  const at = newestLiveSibling(record, 0);
  return at < 0 ? undefined : siblingValue(record, at).toString();
}

/** Copies a disk as a process crash would leave it. The original stays usable. */
export function copyOfDisk({ rows }: MemoryDisk): MemoryDisk {
  const copy = new Map(rows);
  return { rows: copy, unsynced: [], synced: new Map(copy) };
}

export interface OpenOptions {
  readonly disk?: MemoryDisk;
  readonly latencyMs?: () => number;
  readonly memoryBytesMax?: number;
  readonly flushPeriodMs?: number;
  readonly observer?: RecordObserver;
  readonly highestCounter?: () => number;
  /** If false, the test must call `replica.lifecycle.start` itself. */
  readonly starts?: boolean;
  /** A node that was down for longer quarantines its data. Default: no limit. */
  readonly downtimeMaxMs?: number;
}

/** A replica on an in-memory store, with helpers that read and write as a coordinator does. */
export class OpenedReplica {
  static #counter = 1;

  readonly world: ManualWorld;
  readonly store: MemoryStore;
  readonly identity: Identity;
  readonly replica: Replica;
  readonly gated: GatedStore;

  private constructor(world: ManualWorld, store: MemoryStore, gated: GatedStore, identity: Identity, replica: Replica) {
    this.world = world;
    this.store = store;
    this.gated = gated;
    this.identity = identity;
    this.replica = replica;
  }

  static async open(world: ManualWorld, options: OpenOptions = {}): Promise<OpenedReplica> {
    const { latencyMs = () => 1, memoryBytesMax = 1_000_000, disk, observer, downtimeMaxMs } = options;
    const { flushPeriodMs = 100, highestCounter = () => 0 } = options;
    const store = new MemoryStore(world.timers, disk === undefined ? { latencyMs } : { latencyMs, disk });
    const identity = await world.timers.until(Identity.open(store, world, PARTITIONS, downtimeMaxMs));
    const bounds = {
      partitionCount: PARTITIONS,
      memoryBytesMax: identity.quarantine?.moving === true ? 0 : memoryBytesMax,
    };
    const recovered = await world.timers.until(recoverJournal(store, world.log, bounds));
    const gated = new GatedStore(store);
    const isGated = (partition: Partition): boolean => gated.isHeld(partition);
    const replicaOptions = {
      partitionCount: PARTITIONS,
      memoryBytesMax,
      flushPeriodMs,
      secret: '',
      isGated,
      highestCounter,
    };
    const replica = new Replica(world, gated, identity, replicaOptions, recovered, observer);
    await world.timers.until(replica.lifecycle.restoreCounts());
    if (options.starts !== false) replica.lifecycle.start();
    return new OpenedReplica(world, store, gated, identity, replica);
  }

  /** Like `open`, but waits for the warm-up to finish. */
  static async openWarm(world: ManualWorld, options: OpenOptions = {}): Promise<OpenedReplica> {
    const opened = await OpenedReplica.open(world, options);
    await world.timers.until(opened.replica.whenWarm());
    return opened;
  }

  peek(key: string, db = 0): ObjectBytes | null | undefined {
    return this.replica.peek(addressAt(partitionOfKey(key), db, key));
  }

  /** Scans the partition of `key` for live keys. */
  async liveKeysBeside(key: string, db = 0): Promise<string[]> {
    const keys: string[] = [];
    const scan = this.replica.scans.scanDatabase(partitionOfKey(key), db, (rows) => {
      for (const { address, record } of rows) if (isLiveRecord(record)) keys.push(address.key);
      return true;
    });
    await this.world.timers.until(scan);
    return keys;
  }

  /** Returns the object, loading it from the store if needed, or null if the key is absent. */
  async get(key: string, db = 0): Promise<ObjectBytes | null> {
    const known = this.peek(key, db);
    if (known !== undefined) return known;
    return this.world.timers.until(
      new Promise((resolve, reject) => {
        this.replica.load(addressAt(partitionOfKey(key), db, key), {
          loaded: (failure, object) =>
            failure === undefined ? resolve(object ?? null) : reject(new Error(failure.code)),
        });
      }),
    );
  }

  /** Performs the local write of a plain SET and returns its dot and record. The key must not need a load. */
  putKnown(key: string, value: string, durability: Durability = LOG, tombstone = false, db = 0) {
    const current = this.peek(key, db);
    if (current === undefined) throw new Error(`${key} is not known`);
    const actor = this.replica.mintingActor(current);
    const counter = OpenedReplica.#counter++;
    const expiryMs = !tombstone && counter % 3 === 0 ? FAR_EXPIRY_MS : 0;
    const written = { tombstone, expiryMs, value: tombstone ? Buffer.alloc(0) : Buffer.from(value) };
    const minted = { actor: actor.toString('hex') as ActorId, counter };
    // Every second buffered write uses `replace`, the path for objects that need not be sent to other nodes.
    if (durability === BUFFER && this.replica.health.canBuffer && counter % 2 === 0) {
      const made = this.replica.replace(addressAt(partitionOfKey(key), db, key), current, actor, counter, written);
      const known = new Acknowledgement();
      known.stored(undefined);
      return { acknowledgement: known, answer: STORED, ...minted, record: made };
    }
    const record = encodeReplacing(current ?? undefined, actor, counter, written);
    const acknowledgement = new Acknowledgement();
    const answer = this.replica.store(addressAt(partitionOfKey(key), db, key), record, durability, acknowledgement);
    if (answer !== PENDING) acknowledgement.answer = 'stored';
    return { acknowledgement, answer, ...minted, record };
  }

  async put(key: string, value: string, durability: Durability = LOG, tombstone = false, db = 0) {
    await this.get(key, db);
    return this.putKnown(key, value, durability, tombstone, db);
  }

  merge(key: string, object: Buffer, durability: Durability = LOG, db = 0) {
    const acknowledgement = new Acknowledgement();
    const answer = this.replica.merge(addressAt(partitionOfKey(key), db, key), object, durability, acknowledgement);
    if (answer !== PENDING) acknowledgement.answer = 'stored';
    return { acknowledgement, answer };
  }

  /**
   * Writes several keys in one step, as a coordinator or, with `merges`, as a receiving replica. Returns each key's
   * dot. The keys must not need a load.
   */
  putTogether(keys: readonly string[], value: string, durability: Durability = LOG, merges = false, isAtomic = true) {
    const dots: { key: string; actor: ActorId; counter: number }[] = [];
    const objects = keys.map((key) => {
      const current = this.peek(key);
      if (current === undefined) throw new Error(`${key} is not known`);
      const counter = OpenedReplica.#counter++;
      const actor = merges ? Buffer.from('ff00000000000002', 'hex') : this.replica.mintingActor(current);
      dots.push({ key, actor: actor.toString('hex') as ActorId, counter });
      const written = { tombstone: false, expiryMs: 0, value: Buffer.from(value) };
      return encodeReplacing(current ?? undefined, actor, counter, written);
    });
    const acknowledgement = new Acknowledgement();
    const addresses = keys.map((key) => addressAt(partitionOfKey(key), 0, key));
    const answer = this.replica.writeTogether({ addresses, objects, isAtomic }, merges, durability, acknowledgement);
    if (answer === STORED) acknowledgement.answer = 'stored';
    return { acknowledgement, answer, dots, objects };
  }

  count(db = 0): number {
    return this.replica.counts.live(db, ALL_PARTITIONS);
  }

  countExpiring(db = 0): number {
    return this.replica.counts.expiring(db, ALL_PARTITIONS);
  }

  /** Counts the keys that have only tombstones. */
  countDead(): number {
    return this.replica.counts.dead(ALL_PARTITIONS);
  }

  /** Shuts down cleanly and returns the disk for the next start. */
  async stop(counter = 1): Promise<MemoryDisk> {
    this.gated.stop();
    await this.world.timers.until(this.replica.lifecycle.close());
    await this.world.timers.until(this.identity.close(counter));
    await this.world.timers.until(this.store.close());
    return this.store.disk;
  }
}
