import { type Address, isElement } from '../../ring/address.js';
import type { Partition } from '../../ring/slots.js';
import { versionFingerprint } from '../../versioning/encoded.js';
import { CHECKPOINTED } from './entry.js';
import { DEAD_BATCH_SIZE, DEAD_JOURNALED_MIN, DEAD_JOURNALED_SHARE, DEAD_SCAN_STEPS } from './limits.js';
import type { ObjectCache } from './object-cache.js';
import { DEAD } from './record.js';

/** A deleted, evicted or expired key, and the fingerprint of its tombstone. */
export interface TombstoneVersion {
  readonly address: Address;
  readonly fingerprint: number;
}

/** Scans the cache in repeated passes for tombstones that are unchanged since the previous pass. */
export class CachedTombstones {
  readonly #cache: ObjectCache;
  /** Next entry id to check; 0 at the start of a pass. */
  #next = 0;
  /** Number of tombstones that the journal pins in memory, as counted by the current or most recent pass. */
  #journaled = 0;
  /** Tombstones found by the current or most recent `scanStep` pass, by partition. */
  readonly #found = new Map<Partition, number>();

  constructor(cache: ObjectCache) {
    this.#cache = cache;
  }

  /** Whether the last pass found that a journal checkpoint would free a significant amount of memory. */
  get needsCheckpoint(): boolean {
    return this.#journaled >= Math.max(DEAD_JOURNALED_MIN, this.#cache.entries * DEAD_JOURNALED_SHARE);
  }

  /** Number of the partition's tombstones found by the last `scanStep` pass. */
  foundIn(partition: Partition): number {
    return this.#found.get(partition) ?? 0;
  }

  /**
   * Advances the scan and drops persisted tombstones from the cache if they were unused since the previous pass.
   * Element tombstones are rarely read, so they are dropped immediately. Returns true at the end of a pass.
   */
  dropUnused(): boolean {
    const { table } = this.#cache;
    const entry = table.walker();
    const end = Math.min(table.end, this.#next + DEAD_SCAN_STEPS);
    if (this.#next === 0) this.#journaled = 0;
    for (; this.#next < end; this.#next++) {
      if (!table.isUsed(this.#next)) continue;
      table.moveTo(this.#next, entry);
      if (entry.liveness !== DEAD) continue;
      if (entry.generation !== CHECKPOINTED) this.#journaled++;
      if (!entry.hasRecord) continue;
      const isUnused = isElement(entry) || (entry.wasDead && !entry.referenced);
      if (isUnused && entry.isEvictable()) this.#cache.remove(entry);
      else {
        entry.wasDead = true;
        entry.referenced = false;
      }
    }
    // Slabs are otherwise compacted on allocation, which never happens on an idle node.
    table.memory.compactSparse();
    if (this.#next < table.end) return false;
    this.#next = 0;
    return true;
  }

  /**
   * Advances the scan and returns the unchanged tombstones found, or undefined at the end of a pass. Those that
   * `mustStay` are neither returned nor counted.
   */
  scanStep(
    isWanted: (partition: Partition) => boolean,
    mustStay: (address: Address) => boolean,
  ): TombstoneVersion[] | undefined {
    const { table, usage } = this.#cache;
    if (this.#next >= table.end) {
      this.#next = 0;
      return undefined;
    }
    if (this.#next === 0) {
      this.#journaled = 0;
      this.#found.clear();
    }
    const dead: TombstoneVersion[] = [];
    const entry = table.walker();
    const end = Math.min(table.end, this.#next + DEAD_SCAN_STEPS);
    while (this.#next < end && dead.length < DEAD_BATCH_SIZE) {
      const id = this.#next++;
      if (!table.isUsed(id)) continue;
      table.moveTo(id, entry);
      entry.usage = usage.aged(entry.usage);
      if (entry.liveness !== DEAD) continue;
      if (entry.generation !== CHECKPOINTED) this.#journaled++;
      if (!entry.hasRecord || !isWanted(entry.partition)) continue;
      const { address } = entry;
      if (mustStay(address)) continue;
      this.#found.set(entry.partition, this.foundIn(entry.partition) + 1);
      if (!entry.wasDead) {
        entry.wasDead = true;
        continue;
      }
      const { record } = entry;
      if (record === undefined) continue;
      const fingerprint = entry.fingerprint >>> 0 || versionFingerprint(record);
      dead.push({ address, fingerprint });
    }
    return dead;
  }
}
