/** Random writes and reads of elements at one replica, beside a model that keeps everything in a map. */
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
import type { Prng } from '../../../../simulation/prng.js';
import { addressAt } from '../../../address-at.js';
import { partitionOfKey } from './opened-replica.js';

/** One of them is the beginning of the other, and both bring bytes that sort last. */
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
const ELSEWHERE = 'ff00000000000001' as ActorId;

interface Sibling {
  readonly isForeign: boolean;
  readonly counter: number;
  readonly expiryMs: number;
  /** Undefined: it was deleted. */
  readonly value: string | undefined;
}

export class ElementModel {
  #replica: Replica;
  /** Up to where each database was flushed. */
  readonly #flushed = [0, 0];
  readonly #t: ExecutionContext;
  readonly #random: Prng;
  readonly #durabilities: readonly Durability[];
  readonly #nowMs: () => number;
  readonly #until: <T>(promise: Promise<T>) => Promise<T>;
  /** By owner, then by name. */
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

  /** The replica was opened again. It does not remember itself what was flushed. */
  goOnWith(replica: Replica): void {
    this.#replica = replica;
    for (const [db, upTo] of this.#flushed.entries()) replica.flushUpTo(db, upTo);
  }

  /** One random write, flush or read. */
  async step(): Promise<void> {
    const dice = this.#random.below(100);
    const owner = this.#random.pick(OWNERS);
    if (dice < 50) await this.#write(owner.element(this.#random.pick(NAMES)), owner, dice < 15);
    else if (dice < 52) await this.#flush(this.#random.below(2));
    else if (dice < 57) this.#letGo();
    else if (dice < 60) this.#drop(owner.element(this.#random.pick(NAMES)));
    else if (dice < 70) await this.#count(owner);
    else this.#read(owner);
  }

  /** Everything that was read is right, and all that was written is acknowledged. */
  async settle(): Promise<void> {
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
    const dot = { actor: ELSEWHERE, counter };
    const object = isForeign
      ? encodeObject({ clock: new Map([[ELSEWHERE, counter]]), siblings: [{ dot, ...written }] })
      : encodeReplacing(current ?? undefined, replica.mintingActor(current), counter, written);
    let answer: StoreResult = REFUSED;
    const stored = new Promise<void>((resolve, reject) => {
      // Where a slow disk leaves no room for more writes, this one is refused, and nothing has changed.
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

  /** Of a few last writes some are as if written later. */
  async #flush(db: number): Promise<void> {
    // Reads under way no longer show what is flushed.
    await this.settle();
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

  /** As the reaper does with what is dead. */
  #drop(address: Address): void {
    const held = this.#replica.peek(address);
    if (held === undefined || held === null || isLiveRecord(held)) return;
    this.#replica.drop(address, versionFingerprint(held), { stored: () => undefined });
  }

  #letGo(): void {
    const ids = this.#replica.expired.scanStep();
    if (ids !== undefined) this.#replica.expired.drop(ids);
  }

  /** Expired ones may count until they are let go of. */
  async #count(owner: Address): Promise<void> {
    const count = await this.#until(this.#replica.elements.count(owner));
    const least = this.#living(owner, this.#nowMs()).length;
    const most = this.#living(owner, 0).length;
    this.#t.true(count >= least && count <= most, `${count} of ${least} to ${most} in ${owner.db} ${owner.key}`);
  }

  #read(owner: Address): void {
    const range: ElementRange = {
      ...(this.#random.chance(0.5) ? { from: this.#random.pick(NAMES) } : {}),
      ...(this.#random.chance(0.5) ? { to: this.#random.pick(NAMES) } : {}),
      isReverse: this.#random.chance(0.5),
      limit: this.#random.pick([1, 2, 3, 10, 1_000]),
    };
    const { from = '', to } = range;
    const inRange = this.#living(owner, this.#nowMs()).filter(
      ([name]) => name >= from && (to === undefined || name < to),
    );
    const expected = (range.isReverse ? inRange.reverse() : inRange).slice(0, range.limit);
    const read = this.#replica.elements.read(owner, range).then((elements) => {
      const found = elements.map(({ name, object }) => [name, textOf(object)]);
      this.#t.deepEqual(found, expected, `${JSON.stringify(range)} of ${owner.db} ${owner.key}`);
    });
    this.#reads.push(this.#until(read));
  }

  /** Name and newest value of each element that lives at `nowMs`, in order. */
  #living(owner: Address, nowMs: number): [string, string][] {
    const living: [string, string][] = [];
    for (const [name, siblings] of this.#held.get(owner) ?? []) {
      const [newest] = siblings
        .filter(({ expiryMs, value }) => value !== undefined && (expiryMs === 0 || expiryMs > nowMs))
        .sort((a, b) => b.counter - a.counter);
      if (newest?.value !== undefined) living.push([name, newest.value]);
    }
    return living.sort(([a], [b]) => (a < b ? -1 : 1));
  }
}

function textOf(object: ObjectBytes): string {
  return siblingValue(object, newestLiveSibling(object, 0)).toString();
}
