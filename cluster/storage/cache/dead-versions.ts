import { type Address, isElement } from '../../ring/address.js';
import type { Partition } from '../../ring/slots.js';
import { versionFingerprint } from '../../versioning/encoded.js';
import { SETTLED } from './entry.js';
import { DEAD_AT_ONCE, DEAD_JOURNALED_MIN, DEAD_JOURNALED_SHARE, DEAD_LOOK_STEPS } from './limits.js';
import type { ObjectCache } from './object-cache.js';
import { DEAD } from './record.js';

/** A key that was deleted, was evicted or has expired, and the version that says so. */
export interface DeadVersion {
  readonly address: Address;
  readonly fingerprint: number;
}

/** Goes round the entries in memory, and finds those that are dead with the same version as the last time. */
export class DeadVersions {
  readonly #cache: ObjectCache;
  /** The id that is looked at next; 0: a round begins. */
  #next = 0;
  /** How many this round has found that the journal keeps in memory, or the last one if none has begun. */
  #journaled = 0;
  /** The same for all that `look` has found, by partition. */
  readonly #found = new Map<Partition, number>();

  constructor(cache: ObjectCache) {
    this.#cache = cache;
  }

  /** Whether the last round has found much memory that is free once the journal is settled. */
  get waitForJournal(): boolean {
    return this.#journaled >= Math.max(DEAD_JOURNALED_MIN, this.#cache.entries * DEAD_JOURNALED_SHARE);
  }

  /** How many dead versions of the partition the last round of `look` has found in memory. */
  foundIn(partition: Partition): number {
    return this.#found.get(partition) ?? 0;
  }

  /**
   * Looks on, and has those leave memory that the store has, and that nobody has used since the last time. Hardly anybody
   * asks for a deleted element, so those leave at once. Answers whether a round has ended.
   */
  leave(): boolean {
    const { table } = this.#cache;
    const entry = table.walker();
    const end = Math.min(table.end, this.#next + DEAD_LOOK_STEPS);
    if (this.#next === 0) this.#journaled = 0;
    for (; this.#next < end; this.#next++) {
      if (!table.isTaken(this.#next)) continue;
      table.moveTo(this.#next, entry);
      if (entry.standing !== DEAD) continue;
      if (entry.generation !== SETTLED) this.#journaled++;
      if (!entry.hasRecord) continue;
      const isUnused = isElement(entry) || (entry.wasDead && !entry.referenced);
      if (isUnused && entry.isEvictable()) this.#cache.remove(entry);
      else {
        entry.wasDead = true;
        entry.referenced = false;
      }
    }
    // Where nothing is written any more nobody else does that.
    table.memory.emptySparse();
    if (this.#next < table.end) return false;
    this.#next = 0;
    return true;
  }

  /** Looks on, and gives some; undefined: a round has ended. */
  look(isWanted: (partition: Partition) => boolean): DeadVersion[] | undefined {
    const { table, usage } = this.#cache;
    if (this.#next >= table.end) {
      this.#next = 0;
      return undefined;
    }
    if (this.#next === 0) {
      this.#journaled = 0;
      this.#found.clear();
    }
    const dead: DeadVersion[] = [];
    const entry = table.walker();
    const end = Math.min(table.end, this.#next + DEAD_LOOK_STEPS);
    while (this.#next < end && dead.length < DEAD_AT_ONCE) {
      const id = this.#next++;
      if (!table.isTaken(id)) continue;
      table.moveTo(id, entry);
      entry.usage = usage.aged(entry.usage);
      if (entry.standing !== DEAD) continue;
      if (entry.generation !== SETTLED) this.#journaled++;
      if (!entry.hasRecord) continue;
      this.#found.set(entry.partition, this.foundIn(entry.partition) + 1);
      if (!entry.wasDead) {
        entry.wasDead = true;
        continue;
      }
      const { record } = entry;
      if (record === undefined || !isWanted(entry.partition)) continue;
      const fingerprint = entry.fingerprint >>> 0 || versionFingerprint(record);
      dead.push({ address: entry.address, fingerprint });
    }
    return dead;
  }
}
