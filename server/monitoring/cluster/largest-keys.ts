/** Ranks the largest keys that a node has seen by bytes, element count and queue length. Pure. */
import type { Address } from '../../../cluster/ring/address.js';
import { isQueue, type KeySize } from './key-size.js';
import { RANKED_KEYS_MAX } from './limits.js';
import type { RowTally } from './row-tally.js';

export interface SizedKey extends KeySize {
  readonly address: Address;
  readonly tally: RowTally | undefined;
  /** When the key's row was read, and the database's flush watermark at that time. */
  readonly readUs: number;
  readonly flushedUpTo: number;
}

export type Amounts = Pick<KeySize, 'type' | 'bytes' | 'elements'>;

/** A key that measures 0 is excluded from that ranking. */
const MEASURES = {
  bytes: ({ bytes }: Amounts) => bytes,
  elements: ({ elements }: Amounts) => elements ?? 0,
  queued: ({ type, elements }: Amounts) => (isQueue(type) ? (elements ?? 0) : 0),
} as const;

export type Measure = keyof typeof MEASURES;
const NAMES = Object.keys(MEASURES) as Measure[];

export class LargestKeys {
  #keys = new Map<string, SizedKey>();
  /** The size that a key must exceed to enter each ranking. */
  #thresholds = { bytes: 0, elements: 0, queued: 0 };

  get(address: Address): SizedKey | undefined {
    return this.#keys.get(address.name);
  }

  /** HOT PATH. Whether a key of this size would enter any ranking. */
  qualifies(size: Amounts): boolean {
    const { bytes, elements, queued } = this.#thresholds;
    return size.bytes > bytes || MEASURES.elements(size) > elements || MEASURES.queued(size) > queued;
  }

  /** Records the current size of a key. */
  put(key: SizedKey): void {
    const before = this.get(key.address);
    if (before !== undefined && this.qualifies(before) && !this.qualifies(key)) this.#resetThresholds();
    if (before === undefined && !this.qualifies(key)) return;
    this.#keys.set(key.address.name, key);
    if (this.#keys.size > (NAMES.length + 1) * RANKED_KEYS_MAX) this.#prune();
  }

  remove(address: Address): void {
    if (this.#keys.delete(address.name)) this.#resetThresholds();
  }

  /** Returns the keys in descending order of size, with ties broken by name. */
  ranked(measure: Measure): SizedKey[] {
    const amountOf = MEASURES[measure];
    return [...this.#keys.values()]
      .filter((key) => amountOf(key) > 0)
      .sort((a, b) => amountOf(b) - amountOf(a) || (a.address.name < b.address.name ? -1 : 1));
  }

  /** Called when a key drops out of a ranking. The next `#prune` recomputes the thresholds. */
  #resetThresholds(): void {
    this.#thresholds = { bytes: 0, elements: 0, queued: 0 };
  }

  #prune(): void {
    const kept = new Map<string, SizedKey>();
    for (const measure of NAMES) {
      const first = this.ranked(measure).slice(0, RANKED_KEYS_MAX);
      for (const key of first) kept.set(key.address.name, key);
      const last = first.at(RANKED_KEYS_MAX - 1);
      this.#thresholds[measure] = last === undefined ? 0 : MEASURES[measure](last);
    }
    this.#keys = kept;
  }
}
