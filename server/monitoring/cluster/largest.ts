/** The largest keys that a node has come across, by three measures. Pure. */
import type { Address } from '../../../cluster/ring/address.js';
import { isQueue, type KeySize } from './key-size.js';
import { LARGEST_KEPT } from './limits.js';
import type { RowTally } from './row-tally.js';

export interface SizedKey extends KeySize {
  readonly address: Address;
  readonly tally: RowTally | undefined;
  /** When its row was read, and up to where its database was flushed then. */
  readonly readUs: number;
  readonly flushedUpTo: number;
}

export type Amounts = Pick<KeySize, 'type' | 'bytes' | 'elements'>;

/** A key with 0 has no place by that measure. */
const MEASURES = {
  bytes: ({ bytes }: Amounts) => bytes,
  elements: ({ elements }: Amounts) => elements ?? 0,
  queued: ({ type, elements }: Amounts) => (isQueue(type) ? (elements ?? 0) : 0),
} as const;

export type Measure = keyof typeof MEASURES;
const NAMES = Object.keys(MEASURES) as Measure[];

export class Largest {
  #keys = new Map<string, SizedKey>();
  /** What a key must exceed to have a place. */
  #floors = { bytes: 0, elements: 0, queued: 0 };

  get(address: Address): SizedKey | undefined {
    return this.#keys.get(address.name);
  }

  /** HOT PATH. Whether a key of this size would have a place. */
  wants(size: Amounts): boolean {
    const { bytes, elements, queued } = this.#floors;
    return size.bytes > bytes || MEASURES.elements(size) > elements || MEASURES.queued(size) > queued;
  }

  /** Takes note of the present size of a key. */
  put(key: SizedKey): void {
    const before = this.get(key.address);
    if (before !== undefined && this.wants(before) && !this.wants(key)) this.#lowerFloors();
    if (before === undefined && !this.wants(key)) return;
    this.#keys.set(key.address.name, key);
    if (this.#keys.size > (NAMES.length + 1) * LARGEST_KEPT) this.#cut();
  }

  remove(address: Address): void {
    if (this.#keys.delete(address.name)) this.#lowerFloors();
  }

  /** The largest first, and equal ones by name. */
  ranked(measure: Measure): SizedKey[] {
    const amountOf = MEASURES[measure];
    return [...this.#keys.values()]
      .filter((key) => amountOf(key) > 0)
      .sort((a, b) => amountOf(b) - amountOf(a) || (a.address.name < b.address.name ? -1 : 1));
  }

  /** A place has become free. The next cut finds out what it takes. */
  #lowerFloors(): void {
    this.#floors = { bytes: 0, elements: 0, queued: 0 };
  }

  #cut(): void {
    const kept = new Map<string, SizedKey>();
    for (const measure of NAMES) {
      const first = this.ranked(measure).slice(0, LARGEST_KEPT);
      for (const key of first) kept.set(key.address.name, key);
      const last = first.at(LARGEST_KEPT - 1);
      this.#floors[measure] = last === undefined ? 0 : MEASURES[measure](last);
    }
    this.#keys = kept;
  }
}
