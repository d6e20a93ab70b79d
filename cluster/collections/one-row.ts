/** HOT PATH. A value that is stored in the key's own row, and the cache that keeps such values decoded between batches. */

import { inParts } from '../bytes/in-parts.js';
import { hasSameBytes } from '../bytes/short-bytes.js';
import type { Address } from '../ring/address.js';
import type { ObjectBytes } from '../versioning/codec.js';
import type { Element } from '../versioning/collection.js';
import type { Written } from '../versioning/encoded.js';
import { siblingCount } from '../versioning/encoded.js';
import type { Dot } from '../versioning/object.js';
import type { DataType, KeyHeld } from './data-type.js';
import type { DotSource } from './element-log.js';
import { ElementLog, NO_DOTS } from './element-log.js';
import {
  CACHE_TRIMMED_SHARE,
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

  /** Undefined: the key holds another type. `isCached`: the value may stay decoded after its batch. */
  static open(type: DataType, held: KeyHeld, dots: DotSource, isCached = false): OneRow | undefined {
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
  /** Undefined from a checkout until the next check-in, which may never come. */
  live: OneRow | undefined;
  /** The key's object, of which `live` is the decoded form. */
  object: ObjectBytes;
  bytes: number;
}

/** An entry is used only if the key's object is still the same, so other writes to the replica need not invalidate it. */
export class OneRowCache {
  /** By address name, the oldest first. A hot entry that is evicted is only decoded once more. */
  readonly #entries = new Map<string, CachedRow>();
  #bytes = 0;

  constructor(private readonly bytesMax: () => number) {}

  get bytes(): number {
    return this.#bytes;
  }

  /** Takes the value out of its entry, and returns it if that is still what `object` decodes to. */
  checkOut({ name }: Address, object: ObjectBytes, held: KeyHeld, dots: DotSource): OneRow | undefined {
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
    // Written values are scattered over shared buffers. Decoding again from time to time releases those.
    if (!log.copiesValues || log.hasExpiries || live.commits > CACHED_ROW_COMMITS_MAX) return;
    if (siblingCount(object) !== 1) return;
    if (live.isChanged) log.clear();
    log.source = NO_DOTS;
    const bytes = CACHED_ROW_OVERHEAD_BYTES + 3 * object.length + live.size * OPEN_ELEMENT_BYTES;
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
