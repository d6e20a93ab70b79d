/**
 * HOT PATH. A large hash without any indexed field is a document as long as it has another one. Its version covers the
 * first visible field, on which equal replicas agree. This class remembers where to look for that field, so that each
 * invisible row is passed once, and a long scan can be resumed.
 */

import type { Clock } from '../../../cluster/ports/clock.js';
import { newestLiveSibling } from '../../../cluster/versioning/encoded.js';
import type { LargeHeader } from '../../../cluster/versioning/large-collection.js';
import { FIRST_FIELD_BYTES } from '../limits.js';
import { hashOfKey, mixed, mixedWide } from './hashing.js';

/** No field before this name is visible. Null if none is visible at all. */
export type Bound = string | null;

interface Cursor {
  bound: Bound;
  /** The first name that was written since the last scan began. */
  written: Bound;
  /** The bound holds only under this header. Another one can show rows without a write to them, such as staged ones. */
  readonly headerHash: number;
  /** Expired fields reappear if the clock goes back before this time. */
  readonly sinceMs: number;
}

export class FirstFields {
  bytes = 0;
  readonly #cursors = new Map<string, Cursor>();

  get isEmpty(): boolean {
    return this.#cursors.size === 0;
  }

  /** Undefined if nothing is known. */
  boundOf(key: string, header: LargeHeader, nowMs: number): Bound | undefined {
    const cursor = this.#cursors.get(key);
    return cursor?.headerHash === hashOf(header) && nowMs >= cursor.sinceMs ? cursor.bound : undefined;
  }

  /** Deletions are ignored, because the sweep of hidden rows would otherwise restart the scan again and again. */
  noteWrite(key: string, name: string, record: Buffer): void {
    const cursor = this.#cursors.get(key);
    if (cursor === undefined || newestLiveSibling(record, 0) < 0) return;
    this.bytes -= bytesOf(cursor);
    cursor.bound = firstOf(cursor.bound, name);
    cursor.written = firstOf(cursor.written, name);
    this.bytes += bytesOf(cursor);
  }

  /** `scan` reads some rows from a name on, and resolves to a new bound. */
  async advance(
    key: string,
    header: LargeHeader,
    clock: Pick<Clock, 'nowMs'>,
    scan: (from: string) => Promise<Bound>,
  ): Promise<void> {
    const nowMs = clock.nowMs();
    const known = this.boundOf(key, header, nowMs);
    if (known === null) return;
    const from = known ?? '';
    const cursor: Cursor = { bound: from, written: null, headerHash: hashOf(header), sinceMs: nowMs };
    this.#set(key, cursor);
    const found = await scan(from);
    if (this.#cursors.get(key) !== cursor) return;
    this.#set(key, { ...cursor, bound: firstOf(found, cursor.written), sinceMs: Math.max(nowMs, clock.nowMs()) });
  }

  forget(key: string): void {
    const cursor = this.isEmpty ? undefined : this.#cursors.get(key);
    if (cursor === undefined) return;
    this.bytes -= bytesOf(cursor);
    this.#cursors.delete(key);
  }

  #set(key: string, cursor: Cursor): void {
    this.forget(key);
    this.#cursors.set(key, cursor);
    this.bytes += bytesOf(cursor);
  }
}

function firstOf(one: Bound, other: Bound): Bound {
  return one === null || (other !== null && other < one) ? other : one;
}

function hashOf({ hidden }: LargeHeader): number {
  let hash = 0;
  for (const [actor, counter] of hidden) hash = mixedWide(mixed(hash, hashOfKey(actor)), counter);
  return hash;
}

function bytesOf({ bound, written }: Cursor): number {
  return FIRST_FIELD_BYTES + (bound?.length ?? 0) + (written?.length ?? 0);
}
