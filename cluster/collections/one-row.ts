/**
 * HOT PATH. A value that is stored in the key's own row, and the cache that keeps streams, arrays and documents decoded
 * between commands.
 */

import { chunksOf } from '../bytes/chunks.js';
import { copyOf, hasSameBytes } from '../bytes/short-bytes.js';
import type { Address } from '../ring/address.js';
import type { ObjectBytes, Written } from '../versioning/codec.js';
import type { Element } from '../versioning/collection.js';
import { siblingCount, withoutTrailer } from '../versioning/encoded.js';
import { COLLECTION } from '../versioning/kinds.js';
import type { Dot, Sibling } from '../versioning/object.js';
import type { DataType, KeyState } from './data-type.js';
import {
  CACHE_TRIMMED_SHARE,
  CACHED_READ_BYTES_MIN,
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
    return value === undefined ? undefined : new OneRow(type, value, log, held);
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

/** What decoding needs of a state, in memory of its own. A batch replaces it when it checks the value out. */
function detached({ seen, flushedUpTo, nowMs }: KeyState, { history: _, ...sibling }: Sibling): KeyState {
  const newest = { ...sibling, value: copyOf(sibling.value) };
  return { newest, siblings: [], values: [newest], stored: [], seen, flushedUpTo, nowMs };
}

interface CachedRow {
  /** Undefined while a batch has the value checked out. The batch may never check it back in. */
  live: OneRow | undefined;
  /** What `live` is the decoded form of: the key's object without a trailer or, only for reads, the merged value of its siblings. */
  source: Buffer;
  bytes: number;
}

/**
 * An entry is used only if the key's object is still the same, so other writes to the replica need not invalidate it.
 */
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

    if (live.held.flushedUpTo !== held.flushedUpTo || !hasSameBytes(entry.source, object)) return undefined;
    live.held = held;
    live.log.source = dots;
    return live;
  }

  /** `object` must be the encoding of `live`, with its logged writes. */
  checkIn({ name }: Address, object: ObjectBytes, live: OneRow): void {
    const { log } = live;
    if (live.isChanged) live.commits++;
    // Written values keep shared buffers alive. Dropping the entry after a number of commits releases them.
    if (!log.copiesValues || log.hasExpiries || live.commits > CACHED_ROW_COMMITS_MAX || siblingCount(object) !== 1)
      return;
    if (live.isChanged) log.clear();
    log.source = NO_DOTS;
    this.#keep(name, object, live);
  }

  /**
   * Passes the key's decoded value to `read`, or undefined if it has another type. `held` is the state of `object`, and
   * neither has to stay valid afterwards.
   */
  read<T>(
    { name }: Address,
    object: ObjectBytes | undefined,
    held: KeyState,
    type: DataType,
    read: (live: OneRow | undefined) => T,
  ): T {
    const { newest } = held;
    const mayCache = type.wasCostlyToRead !== undefined && newest?.kind === COLLECTION;
    if (object === undefined || !mayCache || newest.value.length < CACHED_READ_BYTES_MIN)
      return read(OneRow.open(type, held, NO_DOTS));
    const source = siblingCount(object) === 1 ? withoutTrailer(object) : newest.value;
    const entry = this.#entries.get(name);
    const cached = entry?.live?.type === type && entry.live.held.flushedUpTo === held.flushedUpTo ? entry : undefined;
    const isHit = cached !== undefined && hasSameBytes(cached.source, source);
    const live = isHit ? cached.live : OneRow.open(type, detached(held, newest), NO_DOTS, true);
    const result = read(live);
    if (live !== undefined && !isHit && type.wasCostlyToRead?.(live.value) === true)
      this.#keep(name, copyOf(source), live);
    return result;
  }

  #keep(name: string, source: Buffer, live: OneRow): void {
    const decodedBytes = Math.max(live.size * LOADED_ELEMENT_BYTES, live.type.bytes?.(live.value) ?? 0);
    const bytes = CACHED_ROW_OVERHEAD_BYTES + 3 * source.length + decodedBytes;
    if (bytes > this.bytesMax()) return;
    const entry = this.#entries.get(name);
    this.#bytes += bytes - (entry?.bytes ?? 0);
    if (entry === undefined) this.#entries.set(name, { live, source, bytes });
    else {
      entry.live = live;
      entry.source = source;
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
