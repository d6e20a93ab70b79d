/** HOT PATH. Finds the times at which the value of a row changes without a write. Pure. */

import {
  type ObjectBytes,
  SIBLING_HEADER_BYTES,
  siblingExpiryMs,
  siblingKind,
  siblingsIn,
} from '../../../cluster/versioning/codec.js';
import { collectionTypeOf, decodeCollection, lastFieldExpiryMs } from '../../../cluster/versioning/collection.js';
import { siblingCount, siblingsOffset, storedValue } from '../../../cluster/versioning/encoded.js';
import { COLLECTION } from '../../../cluster/versioning/kinds.js';
import { entriesOf } from '../../../cluster/versioning/merging/element-sets.js';
import { type Entry, isTtl } from '../../../cluster/versioning/merging/entries.js';
import { isRowHistory, rowHistoryOf } from '../../../cluster/versioning/merging/history.js';
import { asPart } from '../../../cluster/versioning/merging/parts.js';
import type { Sibling } from '../../../cluster/versioning/object.js';

const NEVER = Number.POSITIVE_INFINITY;

/** The deadlines on either side of a moment. */
export class Deadlines {
  /** The latest one that has passed, or 0. */
  lastMs = 0;
  nextMs = NEVER;

  constructor(private readonly nowMs: number) {}

  /** 0 stands for none. */
  addDeadline(deadlineMs: number): this {
    if (deadlineMs > this.nowMs) this.nextMs = Math.min(this.nextMs, deadlineMs);
    else this.lastMs = Math.max(this.lastMs, deadlineMs);
    return this;
  }

  /** Takes the row of a key or of an element. */
  add(row: ObjectBytes): this {
    if (siblingCount(row) !== 1) {
      for (const sibling of siblingsIn(row)) this.#addConcurrent(sibling);
      return this;
    }
    const at = siblingsOffset(row);
    if (siblingKind(row, at) === COLLECTION && lastFieldExpiryMs(row, at + SIBLING_HEADER_BYTES, NEVER) !== 0)
      for (const { expiryMs } of decodeCollection(storedValue(row, at)).elements) this.addDeadline(expiryMs);
    return this.addDeadline(siblingExpiryMs(row, at));
  }

  /** In a merge, even a TTL that has lost can hide older writes when it passes (`versioning/merging/lifetime.ts`). */
  #addConcurrent(stored: Sibling): void {
    this.addDeadline(stored.expiryMs);
    if (stored.history !== undefined && isRowHistory(stored.history)) {
      this.#addEntries(rowHistoryOf(stored)?.entries ?? []);
      return;
    }
    const { sibling, history } = asPart(stored);
    this.#addEntries(history.own.entries);
    if (sibling.kind !== COLLECTION || sibling.tombstone) return;
    const { elements, keyExpiryMs = 0 } = decodeCollection(sibling.value);
    this.addDeadline(keyExpiryMs);
    for (const { expiryMs } of elements) this.addDeadline(expiryMs);
    for (const ofElement of history.elements?.values() ?? [])
      this.#addEntries(entriesOf(collectionTypeOf(sibling.value), undefined, ofElement));
  }

  #addEntries(entries: readonly Entry[]): void {
    for (const entry of entries) if (isTtl(entry)) this.addDeadline(entry.deadlineMs);
  }
}
