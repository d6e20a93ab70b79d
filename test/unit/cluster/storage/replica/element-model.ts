/** Runs random element writes and reads on one replica and checks them against an in-memory model. */

import type { ExecutionContext } from 'ava';
import type { Address } from '../../../../../cluster/ring/address.js';
import { isLiveRecord } from '../../../../../cluster/storage/cache/record.js';
import type { ElementRange } from '../../../../../cluster/storage/replica/elements.js';
import {
  type Durability,
  REFUSED,
  type Replica,
  STORED,
  type StoreResult,
} from '../../../../../cluster/storage/replica/replica.js';
import type { ActorId } from '../../../../../cluster/versioning/actor.js';
import { encodeObject, type ObjectBytes } from '../../../../../cluster/versioning/codec.js';
import {
  encodeReplacing,
  newestLiveSibling,
  siblingValue,
  versionFingerprint,
} from '../../../../../cluster/versioning/encoded.js';
import type { Prng } from '../../../../simulation/world/prng.js';
import { addressAt } from '../../../address-at.js';
import { partitionOfKey } from './opened-replica.js';

/** Edge cases: one key is a prefix of another, and keys and names contain 0xff, which sorts last. */
const OWNERS = ['a', 'a\xff', 'b'].flatMap((key) => [0, 1].map((db) => addressAt(partitionOfKey(key), db, key)));
const NAMES = [
  '',
  '\0',
  'a',
  'a\0',
  'b',
  'c',
  'cc',
  'd',
  '\xff',
  '\xff\xff',
  ...Array.from({ length: 30 }, (_, i) => `e${i}`),
];
const REMOTE_ACTOR = 'ff00000000000001' as ActorId;

interface Sibling {
  readonly isForeign: boolean;
  readonly counter: number;
  readonly expiryMs: number;
  /** Undefined for a tombstone. */
  readonly value: string | undefined;
}

export class ElementModel {
  #replica: Replica;
  /** Flush watermark (a counter) of each database. */
  readonly #flushed = [0, 0];
  readonly #t: ExecutionContext;
  readonly #random: Prng;
  readonly #durabilities: readonly Durability[];
  readonly #nowMs: () => number;
  readonly #until: <T>(promise: Promise<T>) => Promise<T>;
  /** Expected siblings by collection, then by element name. */
  readonly #held = new Map(OWNERS.map((owner) => [owner, new Map<string, readonly Sibling[]>()]));
  readonly #reads: Promise<void>[] = [];
  #unacknowledged: Promise<void>[] = [];
  #counter = 1;

  constructor(
    t: ExecutionContext,
    random: Prng,
    replica: Replica,
    durabilities: readonly Durability[],
    nowMs: () => number,
    until: <T>(promise: Promise<T>) => Promise<T>,
  ) {
    this.#t = t;
    this.#durabilities = durabilities;
    this.#random = random;
    this.#replica = replica;
    this.#nowMs = nowMs;
    this.#until = until;
  }

  /** Switches to a reopened replica and reapplies the flush watermarks, which the replica does not persist. */
  attach(replica: Replica): void {
    this.#replica = replica;
    for (const [db, upTo] of this.#flushed.entries()) replica.flushUpTo(db, upTo);
  }

  /** One random write, flush or read. */
  async step(): Promise<void> {
    const roll = this.#random.below(100);
    const owner = this.#random.pick(OWNERS);
    if (roll < 50) await this.#write(owner.element(this.#random.pick(NAMES)), owner, roll < 15);
    else if (roll < 52) await this.#flush(this.#random.below(2));
    else if (roll < 57) this.#dropExpired();
    else if (roll < 60) this.#drop(owner.element(this.#random.pick(NAMES)));
    else if (roll < 70) await this.#count(owner);
    else this.#read(owner);
  }

  /** Waits until all pending reads are verified and all writes are acknowledged. */
  async drain(): Promise<void> {
    await this.#until(Promise.all([...this.#reads.splice(0), ...this.#unacknowledged.splice(0)]));
  }

  async #write(address: Address, owner: Address, isForeign: boolean): Promise<void> {
    const replica = this.#replica;
    while (replica.peek(address) === undefined) {
      await this.#until(new Promise<void>((resolve) => replica.load(address, { loaded: () => resolve() })));
    }
    const current = replica.peek(address);
    if (current === undefined) throw new Error('a key that was loaded is not known');
    const name = address.key.slice(owner.element('').key.length);
    const held = this.#held.get(owner) ?? new Map<string, readonly Sibling[]>();
    const counter = this.#counter++;
    const isDeletion = this.#random.chance(0.4);
    const length = this.#random.chance(0.1) ? 3_000 : 10;
    const value = isDeletion ? undefined : String(counter).padEnd(length, '.');
    const expiryMs = !isDeletion && this.#random.chance(0.1) ? this.#nowMs() + this.#random.below(500) : 0;
    const written = { tombstone: isDeletion, expiryMs, value: Buffer.from(value ?? '') };
    const sibling = { isForeign, counter, expiryMs, value };
    const dot = { actor: REMOTE_ACTOR, counter };
    const object = isForeign
      ? encodeObject({ clock: new Map([[REMOTE_ACTOR, counter]]), siblings: [{ dot, ...written }] })
      : encodeReplacing(current ?? undefined, replica.mintingActor(current), counter, written);
    let answer: StoreResult = REFUSED;
    const stored = new Promise<void>((resolve, reject) => {
      // If a slow disk has filled the write buffer, the write is refused and changes nothing.
      const waiter = {
        stored: (failure: unknown) => (failure === undefined || answer === REFUSED ? resolve() : reject(failure)),
      };
      const durability = this.#random.pick(this.#durabilities);
      answer = replica[isForeign ? 'merge' : 'store'](address, object, durability, waiter);
      if (answer === STORED) resolve();
    });
    this.#unacknowledged.push(stored);
    if (answer === REFUSED) return this.#until(replica.flush());
    held.set(name, isForeign ? [...(held.get(name) ?? []).filter((each) => !each.isForeign), sibling] : [sibling]);
  }

  /** Flushes a database. The watermark may lag slightly, so the last few writes can survive. */
  async #flush(db: number): Promise<void> {
    // Finish in-flight reads first, because the flush would change their results.
    await this.drain();
    const upTo = this.#counter - this.#random.below(4);
    this.#flushed[db] = Math.max(upTo, this.#flushed[db] ?? 0);
    this.#replica.flushUpTo(db, upTo);
    for (const [owner, held] of this.#held) {
      if (owner.db !== db) continue;
      for (const [name, siblings] of held) {
        held.set(
          name,
          siblings.filter(({ counter }) => counter > upTo),
        );
      }
    }
    this.#counter += 4;
  }

  /** Drops a deleted element, as the tombstone reaper does. */
  #drop(address: Address): void {
    const held = this.#replica.peek(address);
    if (held === undefined || held === null || isLiveRecord(held)) return;
    this.#replica.drop(address, versionFingerprint(held), { stored: () => undefined });
  }

  #dropExpired(): void {
    const ids = this.#replica.expired.scanStep();
    if (ids !== undefined) this.#replica.expired.drop(ids);
  }

  /** Checks the element count. Expired elements may be counted until they are dropped. */
  async #count(owner: Address): Promise<void> {
    const count = await this.#until(this.#replica.elements.count(owner));
    const min = this.#liveElements(owner, this.#nowMs()).length;
    const max = this.#liveElements(owner, 0).length;
    this.#t.true(count >= min && count <= max, `${count} of ${min} to ${max} in ${owner.db} ${owner.key}`);
  }

  #read(owner: Address): void {
    const range: ElementRange = {
      ...(this.#random.chance(0.5) ? { from: this.#random.pick(NAMES) } : {}),
      ...(this.#random.chance(0.5) ? { to: this.#random.pick(NAMES) } : {}),
      isReverse: this.#random.chance(0.5),
      limit: this.#random.pick([1, 2, 3, 10, 1_000]),
    };
    const { from = '', to } = range;
    // Expired elements are read until their leader sweeps them.
    const inRange = this.#liveElements(owner, 0).filter(([name]) => name >= from && (to === undefined || name < to));
    const expected = (range.isReverse ? inRange.reverse() : inRange).slice(0, range.limit);
    const read = this.#replica.elements.read(owner, range).then((elements) => {
      const found = elements.map(({ name, object }) => [name, textOf(object)]);
      this.#t.deepEqual(found, expected, `${JSON.stringify(range)} of ${owner.db} ${owner.key}`);
    });
    this.#reads.push(this.#until(read));
  }

  /** Returns the name and newest value of each element that is live at `nowMs`, sorted by name. */
  #liveElements(owner: Address, nowMs: number): [string, string][] {
    const live: [string, string][] = [];
    for (const [name, siblings] of this.#held.get(owner) ?? []) {
      const [newest] = siblings
        .filter(({ expiryMs, value }) => value !== undefined && (expiryMs === 0 || expiryMs > nowMs))
        .sort((a, b) => b.counter - a.counter);
      if (newest?.value !== undefined) live.push([name, newest.value]);
    }
    return live.sort(([a], [b]) => (a < b ? -1 : 1));
  }
}

function textOf(object: ObjectBytes): string {
  return siblingValue(object, newestLiveSibling(object, 0)).toString();
}
