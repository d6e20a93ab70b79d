import type { Random } from '../../ports/random.js';
import type { Address } from '../../ring/address.js';
import type { DataSize } from './data-size.js';
import { DeadVersions } from './dead-versions.js';
import type { ObjectCache } from './object-cache.js';
import { Victims } from './victims.js';

/** How much room the keys of a node take, how they are used, and which of them may go. */
export class Space {
  /** With more bytes than this writers wait. */
  bytesMax = Number.POSITIVE_INFINITY;
  /** Finds keys that may be evicted. */
  readonly victims: Victims;
  /** Versions of keys that are no more. */
  readonly dead: DeadVersions;
  readonly #cache: ObjectCache;
  readonly #size: DataSize;

  constructor(cache: ObjectCache, size: DataSize, random: Random) {
    this.#cache = cache;
    this.#size = size;
    this.victims = new Victims(cache, random);
    this.dead = new DeadVersions(cache);
  }

  /** What this node holds in all, in memory or not, as far as it is counted. */
  get bytes(): number {
    return this.#size.bytes;
  }

  /** Whether it is noted how often keys are used, and not when. */
  set goesByFrequency(goes: boolean) {
    this.#cache.usage.isByFrequency = goes;
  }

  /** Gives back some of the memory that entries have needed which are gone. Answers whether there may be more. */
  shrink(): boolean {
    const { index, table } = this.#cache;
    const { memory } = table;
    table.shrink();
    memory.emptySparse();
    return index.shrink() || memory.hasSparse;
  }

  /** Whether the key is in memory. */
  remembers(address: Address): boolean {
    return this.#cache.find(address) !== undefined;
  }

  /** How often the key was used, from 0 to 255, where that is noted; 0: it is not in memory. */
  frequencyOf(address: Address): number {
    const entry = this.#cache.find(address);
    return entry === undefined ? 0 : this.#cache.usage.frequency(entry.usage);
  }
}
