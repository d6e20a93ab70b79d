/**
 * HOT PATH. Turns rows into documents. The local read and the quorum read share these functions, and so give equal
 * versions for equal writes. Pure.
 */

import type { KeyState } from '../../../cluster/collections/data-type.js';
import { rowOf } from '../../../cluster/types/table.js';
import type { ObjectBytes } from '../../../cluster/versioning/codec.js';
import {
  CollectionReader,
  collectionTypeOf,
  type Element,
  elementCount,
} from '../../../cluster/versioning/collection.js';
import { highestCounter, versionFingerprint } from '../../../cluster/versioning/encoded.js';
import { COLLECTION, LARGE } from '../../../cluster/versioning/kinds.js';
import type { Sibling } from '../../../cluster/versioning/object.js';
import type { IndexDefinition } from '../definition/definition.js';
import type { StoredDocument } from '../documents/stored-document.js';
import type { Deadlines } from './deadlines.js';
import { mixed, mixedBytes, mixedWide } from './hashing.js';

export function isOfType({ type }: IndexDefinition, { kind, tombstone, value }: Sibling): boolean {
  return !tombstone && (kind === COLLECTION || kind === LARGE) && collectionTypeOf(value) === type;
}

/** Whether a large value of the type has a row for each element. Its identifiers are then the names of elements. */
export function mayBeLarge({ type }: IndexDefinition): boolean {
  return rowOf(type).layout !== 'one row';
}

export function indexedNames({ fields }: IndexDefinition): string[] {
  return [...new Set(fields.map(({ selector }) => selector.identifier))];
}

/** Identifies the writes to a key's own row, and which of its deadlines have passed. */
export function rowVersion(object: ObjectBytes, { lastMs }: Deadlines): number {
  const fingerprint = versionFingerprint(object) | 0;
  return lastMs === 0 ? fingerprint : mixedWide(fingerprint, lastMs);
}

/** `collection` is the visible value of `object`. The content shares its memory. */
export function smallDocument(
  definition: IndexDefinition,
  key: string,
  object: ObjectBytes,
  collection: Buffer,
  { nowMs, flushedUpTo }: Pick<KeyState, 'nowMs' | 'flushedUpTo'>,
  deadlines: Deadlines,
): StoredDocument | undefined {
  const reader = new CollectionReader(collection);
  const elements: Element[] = [];
  for (let left = elementCount(collection); left > 0; left--) {
    const element = reader.element();
    if ((element.expiryMs === 0 || element.expiryMs > nowMs) && element.dot.counter > flushedUpTo)
      elements.push(element);
  }
  const content = elements.length === 0 ? undefined : definition.searchable.contentOf(elements);
  if (content === undefined) return undefined;
  const version = mixed(rowVersion(object, deadlines), elements.length) >>> 0;
  return { key, version, writtenAt: highestCounter(object), validUntilMs: deadlines.nextMs, content };
}

/**
 * `elements` are live, and include those of the indexed fields. Only those determine the version and the time of the
 * write: the header changes only every second, and the other fields may be millions.
 */
export function largeDocument(
  definition: IndexDefinition,
  key: string,
  elements: readonly Element[],
  validUntilMs: number,
): StoredDocument | undefined {
  const byName = new Map(elements.map((element) => [element.name, element]));
  let [version, writtenAt] = [0, 0];
  for (const { selector, position } of definition.fields) {
    const element = byName.get(selector.identifier);
    if (element === undefined) continue;
    // A merge can change the value without changing its dot, as with concurrent increments.
    version = mixedBytes(mixedWide(mixed(version, position), element.dot.counter), element.value);
    writtenAt = Math.max(writtenAt, element.dot.counter);
  }
  const content = definition.searchable.contentOf(elements);
  return content && { key, version: version >>> 0, writtenAt, validUntilMs, content };
}
