/**
 * HOT PATH. Maps keys to partitions, by their hash tag, by the part that a placement pattern matches, or as a whole.
 */
import { hashOfShort, isTextOf, textOf } from '../bytes/short-bytes.js';
import { Address } from './address.js';
import { KeyPattern } from './key-pattern.js';
import { type HashSlot, hasHashTag, partitionOf, slotOf, taggedLength } from './slots.js';

const INTERNED_BYTES_MAX = 128;
const INTERNED_COUNT = 1024;

export class Partitioner {
  /** Called whenever a pattern has placed a key. */
  onMatch: () => void = () => undefined;
  #patterns: readonly KeyPattern[] = [];
  /** Indexed by key hash. */
  readonly #interned = new Array<Address | undefined>(INTERNED_COUNT).fill(undefined);

  constructor(readonly partitionCount: number) {}

  /** No key that either the old or the new patterns match may be in use. */
  setPatterns(texts: readonly string[]): void {
    this.#patterns = texts.map((text) => new KeyPattern(text));
    this.#interned.fill(undefined);
  }

  /** Whether a pattern places the key. */
  matches(key: Buffer): boolean {
    return this.#matchedLength(key) > 0;
  }

  /** The length of the key's start that decides its slot, or 0 if it has neither a hash tag nor a pattern. */
  placedLength(key: Buffer): number {
    return taggedLength(key) || this.#matchedLength(key);
  }

  /** The slot in which the key is stored. It differs from `CLUSTER KEYSLOT` if a pattern places the key. */
  slotOf(key: Buffer): HashSlot {
    return slotOf(key, this.#matchedLength(key) || key.length);
  }

  addressOf(db: number, key: Buffer): Address {
    const matched = this.#matchedLength(key);
    if (matched > 0) this.onMatch();
    return new Address(partitionOf(slotOf(key, matched || key.length), this.partitionCount), db, textOf(key));
  }

  /**
   * Like `addressOf`, but cached for frequently repeated keys, such as those of scripts. Sharing the object avoids
   * rehashing the key.
   */
  intern(db: number, key: Buffer): Address {
    if (key.length > INTERNED_BYTES_MAX) return this.addressOf(db, key);
    const index = hashOfShort(key, 0, key.length) & (INTERNED_COUNT - 1);
    const known = this.#interned[index];
    if (known !== undefined && known.db === db && isTextOf(known.key, key, 0, key.length)) return known;
    this.#interned[index] = this.addressOf(db, key);
    return this.#interned[index];
  }

  /** The longest match counts, so the order of the patterns does not matter. */
  #matchedLength(key: Buffer): number {
    let longest = 0;
    for (const pattern of this.#patterns) longest = Math.max(longest, pattern.matchedLength(key));
    return longest === 0 || hasHashTag(key) ? 0 : longest;
  }
}
