/** The largest keys that this node leads, kept true: each is looked at again before it is told. */
import type { ClusterNode } from '../../../cluster/node.js';
import type { Address } from '../../../cluster/ring/address.js';
import type { ObjectBytes } from '../../../cluster/versioning/codec.js';
import { type KeySize, sizeOf } from './key-size.js';
import { Largest, type Measure, type SizedKey } from './largest.js';
import { LARGEST_KEPT, REREAD_BYTES_MIN, REREAD_MS, US_PER_MS } from './limits.js';
import { isOutdated, type Pay, type RowTally, tallyRows, withRows } from './row-tally.js';

export class KnownSizes {
  readonly largest = new Largest();
  /** Large collections whose rows should be read, by the names of their addresses. */
  readonly outdated = new Map<string, Address>();
  /** The counts that are under way. */
  readonly #counting = new Map<string, Promise<void>>();

  constructor(private readonly node: ClusterNode) {}

  /** Takes note of a row that a walk has found. Returns whether it is the head of a large collection, which `count` is for. */
  found(address: Address, record: ObjectBytes): boolean {
    const size = this.#sizeOf(address, record);
    if (size === undefined) return false;
    if (size.head === undefined && this.largest.wants(size)) this.#put(address, size, undefined);
    return size.head !== undefined;
  }

  /** The size of a key now. That of a large collection is estimated from what was counted before. Undefined: there is no such key. */
  async look(address: Address): Promise<SizedKey | undefined> {
    const known = this.largest.get(address);
    if (known !== undefined && this.#needsNoRead(known)) return known;
    const size = await this.#read(address);
    if (size === undefined) return undefined;
    const tally = this.#tallyOf(address, size);
    const isDue = size.head !== undefined && this.#isOutdated(address, tally);
    if (isDue && this.outdated.size < LARGEST_KEPT) this.outdated.set(address.name, address);
    return this.#put(address, size, tally);
  }

  /** Reads the rows of a large collection, if that is due. Rejects with `StoreError`. */
  count(address: Address, pay: Pay): Promise<void> {
    const { name } = address;
    const counting = this.#counting.get(name) ?? this.#count(address, pay).finally(() => this.#counting.delete(name));
    this.#counting.set(name, counting);
    return counting;
  }

  isCounting({ name }: Address): boolean {
    return this.#counting.has(name);
  }

  async #count(address: Address, pay: Pay): Promise<void> {
    const size = await this.#read(address);
    if (size?.head === undefined || !this.#isOutdated(address, this.#tallyOf(address, size))) return;
    // A long one is shown while it is counted.
    this.#put(address, size, this.#tallyOf(address, size));
    const tally = await tallyRows(this.node, address, size.head, pay);
    if (tally !== undefined) this.#put(address, size, tally);
  }

  /** The `count` largest keys that are there now, of those that `maySee` allows. */
  async first(measure: Measure, count: number, maySee: (key: string) => boolean): Promise<SizedKey[]> {
    const looked = new Set<string>();
    // Where many have gone, as after a flush, each round looks at twice as many.
    for (let wanted = count; ; wanted *= 2) {
      const first = this.largest
        .ranked(measure)
        .filter(({ address }) => maySee(address.key))
        .slice(0, wanted);
      const unsure = first.filter(({ address }) => !looked.has(address.name));
      if (first.slice(0, count).every(({ address }) => looked.has(address.name))) return first.slice(0, count);
      for (const { address } of unsure) looked.add(address.name);
      await Promise.all(
        unsure.map(({ address }) =>
          this.node.leadership.leads(address.partition) ? this.look(address) : this.largest.remove(address),
        ),
      );
    }
  }

  /** A write brings a key into memory, so one that is not there has hardly changed. */
  #needsNoRead({ address, bytes, head, readUs, flushedUpTo }: SizedKey): boolean {
    const { replica, clock } = this.node;
    if (head !== undefined || bytes < REREAD_BYTES_MIN || replica.space.remembers(address)) return false;
    return flushedUpTo === replica.flushedUpTo(address.db) && clock.monotonicUs() - readUs < REREAD_MS * US_PER_MS;
  }

  /** Reads the key's own row, and leaves the cache as it is. A key that is no more, or can't be read, is forgotten. */
  #read(address: Address): Promise<KeySize | undefined> {
    return new Promise((resolve) => {
      this.node.replica.glance(address, {
        loaded: (_failure, object) => {
          const size = object && this.#sizeOf(address, object);
          if (size === undefined) this.largest.remove(address);
          resolve(size);
        },
      });
    });
  }

  #sizeOf(address: Address, record: ObjectBytes): KeySize | undefined {
    const { clock, keyspaces } = this.node;
    return sizeOf(address, record, clock.nowMs(), keyspaces.of(address.key).reconcile === 'newest');
  }

  #tallyOf(address: Address, { type, head }: KeySize): RowTally | undefined {
    const known = this.largest.get(address);
    return head !== undefined && known?.type === type ? known.tally : undefined;
  }

  #isOutdated(address: Address, tally: RowTally | undefined): boolean {
    const { replica, clock } = this.node;
    return isOutdated(tally, replica.elements.knownSummary(address), clock.monotonicUs());
  }

  #put(address: Address, size: KeySize, tally: RowTally | undefined): SizedKey {
    const { replica, clock } = this.node;
    const whole = size.head === undefined ? size : withRows(size, tally, replica.elements.knownSummary(address));
    const key = { ...whole, address, tally, readUs: clock.monotonicUs(), flushedUpTo: replica.flushedUpTo(address.db) };
    this.largest.put(key);
    return key;
  }
}
