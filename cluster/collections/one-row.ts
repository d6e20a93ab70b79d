/** HOT PATH. A value that is stored in the key's own row, and the cache that keeps such values decoded between batches. */

import { inParts } from '../in-parts.js';
import type { Address } from '../ring/address.js';
import type { ObjectBytes } from '../version/codec.js';
import type { Element } from '../version/collection.js';
import type { Written } from '../version/encoded.js';
import { siblingCount } from '../version/encoded.js';
import type { Dot } from '../version/object.js';
import type { DataType, KeyHeld } from './data-type.js';
import type { DotSource } from './element-log.js';
import { ElementLog, NO_DOTS } from './element-log.js';
import {
  CACHE_TRIMMED_SHARE,
  CACHED_ROW_BYTES_MIN,
  CACHED_ROW_COMMITS_MAX,
  CACHED_ROW_OVERHEAD_BYTES,
  OPEN_ELEMENT_BYTES,
  OPENED_AT_ONCE,
} from './limits.js';
import { LiveValue } from './live-value.js';

export class OneRow extends LiveValue {
  /** The stored state that the log builds on. */
  held: KeyHeld;
  /** Elements that belong to the collection, but are only copied into it if a command looks at it before the commit. */
  deferred: Iterable<Element> | undefined;
  /** How many commits have changed it since it was decoded. */
  commits = 0;

  private constructor(type: DataType, value: unknown, log: ElementLog, held: KeyHeld) {
    super(type, value, log);
    this.held = held;
  }

  /** Undefined: the key holds another type. */
  static open(type: DataType, held: KeyHeld, dots: DotSource): OneRow | undefined {
    const { newest } = held;
    const isCached = type.name !== undefined && newest !== undefined && newest.value.length >= CACHED_ROW_BYTES_MIN;
    const log = new ElementLog(dots, isCached);
    const value = type.open(held, log);
    if (value === undefined) return undefined;
    const live = new OneRow(type, value, log, held);
    if (isCached) for (const { expiryMs } of live.each()) log.hasExpiries ||= expiryMs !== 0;
    return live;
  }

  get isChanged(): boolean {
    return this.log.length > 0;
  }

  /** Only for a changed value. */
  get lastDot(): Dot {
    return this.log.lastDot ?? this.log.dot;
  }

  encode(): Written {
    return this.type.close(this.value, this.held, this.lastDot);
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
    for (const some of inParts(deferred, OPENED_AT_ONCE)) this.type.copy?.(this.value, some);
  }
}

interface CachedRow {
  readonly live: OneRow;
  /** The key's object, of which `live` is the decoded form. */
  readonly object: ObjectBytes;
  readonly bytes: number;
}

/** An entry is used only if the key's object is still the same, so other writes to the replica need not invalidate it. */
export class OneRowCache {
  readonly #bytesMax: () => number;
  /** By address name, the least recently used first. */
  readonly #entries = new Map<string, CachedRow>();
  #bytes = 0;

  constructor(bytesMax: () => number) {
    this.#bytesMax = bytesMax;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Removes the entry, and returns its value if that is still what `object` decodes to. */
  checkOut({ name }: Address, object: ObjectBytes, held: KeyHeld, dots: DotSource): OneRow | undefined {
    const entry = this.#entries.get(name);
    if (entry === undefined) return undefined;
    this.#remove(name, entry);
    const { live } = entry;
    if (live.held.flushedUpTo !== held.flushedUpTo || !entry.object.equals(object)) return undefined;
    live.held = held;
    live.log.source = dots;
    return live;
  }

  /** `object` must be the encoding of `live`, with its logged writes. */
  checkIn({ name }: Address, object: ObjectBytes, live: OneRow): void {
    const { log } = live;
    if (live.isChanged) live.commits++;
    // Written values are scattered over shared buffers. Decoding again from time to time releases those.
    if (!log.copiesValues || log.hasExpiries || live.commits > CACHED_ROW_COMMITS_MAX) return;
    if (siblingCount(object) !== 1 || this.#entries.has(name)) return;
    log.clear();
    log.source = NO_DOTS;
    const bytes = CACHED_ROW_OVERHEAD_BYTES + 3 * object.length + live.size * OPEN_ELEMENT_BYTES;
    this.#entries.set(name, { live, object, bytes });
    this.#bytes += bytes;
    if (this.#bytes <= this.#bytesMax()) return;
    for (const [oldest, entry] of this.#entries) {
      this.#remove(oldest, entry);
      if (this.#bytes <= this.#bytesMax() * CACHE_TRIMMED_SHARE) return;
    }
  }

  #remove(name: string, { bytes }: CachedRow): void {
    this.#entries.delete(name);
    this.#bytes -= bytes;
  }
}
