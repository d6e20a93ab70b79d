/** A replica over a real store, in real time. */

import type { Store } from '../../../../../cluster/ports/store.js';
import type { Timers } from '../../../../../cluster/ports/timers.js';
import { Identity } from '../../../../../cluster/storage/disk/identity.js';
import { recoverJournal } from '../../../../../cluster/storage/journal/journal-recovery.js';
import { type Durability, Replica } from '../../../../../cluster/storage/replica/replica.js';
import { encodeReplacing } from '../../../../../cluster/versioning/encoded.js';
import { addressAt } from '../../../address-at.js';
import { ManualWorld } from '../disk/manual-world.js';
import { PARTITIONS, partitionOfKey } from './opened-replica.js';

const TIMERS: Timers = {
  after: (delayMs, callback) => {
    const timer = setTimeout(callback, delayMs);
    return { stop: () => clearTimeout(timer) };
  },
  every: (periodMs, callback) => {
    const timer = setInterval(callback, periodMs);
    return { stop: () => clearInterval(timer) };
  },
  endOfTick: (callback) => {
    setImmediate(callback);
  },
};

export class StoredReplica {
  static #counter = 1;

  readonly store: Store;
  readonly identity: Identity;
  readonly replica: Replica;

  private constructor(store: Store, identity: Identity, replica: Replica) {
    this.store = store;
    this.identity = identity;
    this.replica = replica;
  }

  static async open(store: Store, manual = new ManualWorld(), memoryBytesMax = 200_000): Promise<StoredReplica> {
    const { random, clock, latencies, log } = manual;
    const world = { random, clock, latencies, log, timers: TIMERS };
    const options = { partitionCount: PARTITIONS, memoryBytesMax, flushPeriodMs: 5, secret: '' };
    const identity = await Identity.open(store, world, PARTITIONS);
    const recovered = await recoverJournal(store, log, options);
    const replica = new Replica(world, store, identity, options, recovered);
    replica.lifecycle.start();
    await replica.whenWarm();
    return new StoredReplica(store, identity, replica);
  }

  /** Returns the key's object, or null if the key is absent. */
  async get(key: string): Promise<Buffer | null> {
    const partition = partitionOfKey(key);
    const known = this.replica.peek(addressAt(partition, 0, key));
    if (known !== undefined) return known;
    return new Promise((resolve, reject) => {
      this.replica.load(addressAt(partition, 0, key), {
        loaded: (failure, object) => (failure === undefined ? resolve(object ?? null) : reject(failure)),
      });
    });
  }

  /** Resolves to the object once it is acknowledged. Without a value the key is deleted. */
  async put(key: string, value: Buffer | undefined, durability: Durability): Promise<Buffer> {
    const current = await this.get(key);
    const actor = this.replica.mintingActor(current);
    const written = { tombstone: value === undefined, expiryMs: 0, value: value ?? Buffer.alloc(0) };
    const object = encodeReplacing(current ?? undefined, actor, StoredReplica.#counter++, written);
    await new Promise<void>((resolve, reject) => {
      const stored = (failure: unknown) => (failure === undefined ? resolve() : reject(failure));
      if (this.replica.store(addressAt(partitionOfKey(key), 0, key), object, durability, { stored }) === 0) resolve();
    });
    return object;
  }

  async close(): Promise<void> {
    await this.replica.lifecycle.close();
    await this.identity.close(StoredReplica.#counter);
    await this.store.close();
  }
}
