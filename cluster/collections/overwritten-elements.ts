/**
 * A header's base removes the committed entries that it lacks. An element that the converting batch has overwritten
 * therefore vanishes wherever the header arrives before its row. A Bloom filter or a sketch must not forget, so its
 * base keeps the old entries of these elements:
 *
 * - A count. Its row commits with the header, and replaces them.
 * - A page that includes its old bits. Its staged row replaces nothing, and need not.
 *
 * Other types cannot do this. Removing an old element could empty the key, which deletes the counters in flight. An old
 * value beside a staged one could return after a removal, and so could a row that is visible without its header.
 */

import { chunksOf } from '../bytes/chunks.js';
import { rowOf } from '../types/table.js';
import { type CollectionType, collectionTypeOf, decodeCollection, type Element } from '../versioning/collection.js';
import { COLLECTION } from '../versioning/kinds.js';
import { continued } from '../versioning/merging/collection-start.js';
import { entriesOf } from '../versioning/merging/element-sets.js';
import type { Entry } from '../versioning/merging/entries.js';
import type { History } from '../versioning/merging/history.js';
import type { Revision } from '../versioning/merging/revision.js';
import { hasSeen } from '../versioning/object.js';
import type { KeyState } from './data-type.js';
import { LOAD_BATCH_SIZE } from './limits.js';

export interface Converting {
  readonly type: CollectionType;
  /** The key before the batch. */
  readonly before: KeyState;
  /** The history after the batch. */
  readonly history: History;
  readonly revision: Revision;
  readonly elements: Iterable<Element>;
}

/** Resolves to the old entries that the base keeps, by element name. */
export async function overwrittenEntries(
  { type, before: { newest, stored, flushedUpTo }, history, revision, elements }: Converting,
  pause: () => Promise<void>,
): Promise<Map<string, readonly Entry[]>> {
  const found = new Map<string, readonly Entry[]>();
  const { hasLastingElements, join } = rowOf(type);
  if (!hasLastingElements || newest?.kind !== COLLECTION || collectionTypeOf(newest.value) !== type) return found;
  const { clock, elements: committed } = decodeCollection(newest.value);
  // The batch has replaced the whole collection.
  if (history.born > Math.max(...clock.values())) return found;
  const byName = new Map(committed.filter(({ dot }) => dot.counter > flushedUpTo).map((each) => [each.name, each]));
  const { histories } = continued(type, stored, revision);
  for (const chunk of chunksOf(elements, LOAD_BATCH_SIZE)) {
    for (const { name, value, dot } of chunk) {
      const old = byName.get(name);
      if (old === undefined || hasSeen(clock, dot)) continue;
      if (history.elements?.has(name) || join?.(value, [old.value], name).equals(value))
        found.set(name, entriesOf(type, old, histories.get(name)));
    }
    if (chunk.length === LOAD_BATCH_SIZE) await pause();
  }
  return found;
}
