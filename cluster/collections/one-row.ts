/** HOT PATH. A value that is stored in the key's own row, and the cache that keeps such values decoded between batches. */

import { chunksOf } from '../bytes/chunks.js';
import { hasSameBytes } from '../bytes/short-bytes.js';
import type { Address } from '../ring/address.js';
import type { ObjectBytes, Written } from '../versioning/codec.js';
import type { Element } from '../versioning/collection.js';
import { siblingCount } from '../versioning/encoded.js';
import type { Dot } from '../versioning/object.js';
import type { DataType, KeyState } from './data-type.js';
import {
  CACHE_TRIMMED_SHARE,
  CACHED_ROW_COMMITS_MAX,
  CACHED_ROW_OVERHEAD_BYTES,
  LOAD_BATCH_SIZE,
  LOADED_ELEMENT_BYTES,
} from './limits.js';
import { LiveValue } from './live-value.js';
import type { DotSource } from './rollback-log.js';
import { NO_DOTS, RollbackLog } from './rollback-log.js';

export class OneRow extends LiveValue {
  /** The stored state to which the logged writes apply. */
  held: KeyState;
  /** Added elements that are copied into the decoded value only if a command accesses it before the commit. */
  deferred: Iterable<Element> | undefined;
  /** The number of commits that changed the value since it was decoded. */
  commits = 0;

  private constructor(type: DataType, value: unknown, log: RollbackLog, held: KeyState) {
    super(type, value, log);
    this.held = held;
  }

  /** Returns undefined if the key holds another type. With `isCached`, the value may stay decoded after its batch. */
  static open(type: DataType, held: KeyState, dots: DotSource, isCached = false): OneRow | undefined {
    const log = new RollbackLog(dots, isCached);
    const value = type.open(held, log);
    if (value === undefined) return undefined;
    const live = new OneRow(type, value, log, held);
    if (isCached) for (const { expiryMs } of live.each()) log.hasExpiries ||= expiryMs !== 0;
    return live;
  }

  get isChanged(): boolean {
    return this.log.length > 0;
  }

  /** The dot of the latest write. Valid only if `isChanged`. */
  get lastDot(): Dot {
    return this.log.lastDot ?? this.log.dot;
  }

  encode(): Written {
    return this.type.close(this.value, this.held, this.log);
  }

  /** Adds elements without decoding them into the value. Their source must not change until the commit. */
  defer(elements: Iterable<Element>): void {
    this.log.lastDot = this.log.dot;
    this.deferred = this.type.named?.(this.value, elements) ?? elements;
  }

  copyDeferred(): void {
    const { deferred } = this;
    if (deferred === undefined) return;
    this.deferred = undefined;
    this.log.beginCommand();
    for (const chunk of chunksOf(deferred, LOAD_BATCH_SIZE)) this.type.copy?.(this.value, chunk);
  }
}

interface CachedRow {
  /** Undefined while a batch has the value checked out. The batch may never check it back in. */
  live: OneRow | undefined;
  /** The key's object, of which `live` is the decoded form. */
  object: ObjectBytes;
  bytes: number;
}

/** An entry is used only if the key's object is still the same, so other writes to the replica need not invalidate it. */
export class OneRowCache {
  /** Keyed by address name, oldest first. FIFO is enough, because evicting a hot entry costs only one decode. */
  readonly #entries = new Map<string, CachedRow>();
  #bytes = 0;

  constructor(private readonly bytesMax: () => number) {}

  get bytes(): number {
    return this.#bytes;
  }

  /** Removes the decoded value from its entry, and returns it if it still matches `object`. */
  checkOut({ name }: Address, object: ObjectBytes, held: KeyState, dots: DotSource): OneRow | undefined {
    const entry = this.#entries.get(name);
    if (entry?.live === undefined) return undefined;
    const { live } = entry;
    entry.live = undefined;

    if (live.held.flushedUpTo !== held.flushedUpTo || !hasSameBytes(entry.object, object)) return undefined;
    live.held = held;
    live.log.source = dots;
    return live;
  }

  /** `object` must be the encoding of `live`, with its logged writes. */
  checkIn({ name }: Address, object: ObjectBytes, live: OneRow): void {
    const { log } = live;
    if (live.isChanged) live.commits++;
    // Written values keep shared buffers alive. Dropping the entry after a number of commits releases them.
    if (!log.copiesValues || log.hasExpiries || live.commits > CACHED_ROW_COMMITS_MAX) return;
    if (siblingCount(object) !== 1) return;
    if (live.isChanged) log.clear();
    log.source = NO_DOTS;
    const decodedBytes = Math.max(live.size * LOADED_ELEMENT_BYTES, live.type.bytes?.(live.value) ?? 0);
    const bytes = CACHED_ROW_OVERHEAD_BYTES + 3 * object.length + decodedBytes;
    const entry = this.#entries.get(name);
    this.#bytes += bytes - (entry?.bytes ?? 0);
    if (entry === undefined) this.#entries.set(name, { live, object, bytes });
    else {
      entry.live = live;
      entry.object = object;
      entry.bytes = bytes;
    }
    if (this.#bytes > this.bytesMax()) this.#trim();
  }

  #trim(): void {
    for (const [oldest, { bytes }] of this.#entries) {
      this.#entries.delete(oldest);
      this.#bytes -= bytes;
      if (this.#bytes <= this.bytesMax() * CACHE_TRIMMED_SHARE) return;
    }
  }
}
