/** HOT PATH. What the rows of one replica say about a key. Pure. */

import type { KeyState } from '../../../cluster/collections/data-type.js';
import { elementsIn } from '../../../cluster/collections/element-rows.js';
import { awaitingIn } from '../../../cluster/collections/key-state.js';
import type { ObjectBytes } from '../../../cluster/versioning/codec.js';
import { collectionTypeOf, type Element } from '../../../cluster/versioning/collection.js';
import { newestLiveSibling, soleValue, someHistory, versionFingerprint } from '../../../cluster/versioning/encoded.js';
import { COLLECTION, LARGE } from '../../../cluster/versioning/kinds.js';
import { decodeHeader, type LargeHeader } from '../../../cluster/versioning/large-collection.js';
import { BaseVersions } from '../../../cluster/versioning/merging/base.js';
import { MergedCollection } from '../../../cluster/versioning/merging/collection-parts.js';
import { refersToRows } from '../../../cluster/versioning/merging/history.js';
import { asPart } from '../../../cluster/versioning/merging/parts.js';
import { isLive, type Sibling } from '../../../cluster/versioning/object.js';
import type { IndexDefinition } from '../definition/definition.js';
import type { StoredDocument } from '../documents/stored-document.js';
import { Deadlines } from './deadlines.js';
import { hashOfKey, mixed, mixedWide } from './hashing.js';
import { indexedNames, isOfType, largeDocument, mayBeLarge, rowVersion, smallDocument } from './key-documents.js';

export interface KeyReading {
  /** See `VersionEntry.version`, but signed. Undefined if the key has no value of the index's type. */
  readonly version: number | undefined;
  readonly document: StoredDocument | undefined;
  /** Whether only a read through the key's leader can tell its value, even if all replicas agree. */
  readonly isUnsure: boolean;
  /** Whether the version covers element rows, of which it omits the deleted ones. */
  readonly isLarge?: true;
  /** The reading holds between these deadlines. */
  readonly deadlines: Pick<Deadlines, 'lastMs' | 'nextMs'>;
}

export interface NamedRow {
  readonly name: string;
  readonly row: ObjectBytes;
}

/** The element rows of one key. A method returns undefined if it would have to wait. */
export interface ElementRows {
  /** One for each name. Null if there is no such row. */
  named(names: readonly string[]): readonly (ObjectBytes | null)[] | undefined;
  /** The first row in which `visibleElement` finds an element. Null if there is none. */
  firstVisible(header: LargeHeader, held: KeyState): NamedRow | null | undefined;
}

export const NO_VALUE: KeyReading = {
  version: undefined,
  document: undefined,
  isUnsure: false,
  deadlines: new Deadlines(0),
};

/** Like `readKey`, but faster. Returns undefined unless the key is a live small document without siblings or rows. */
export function readPlainKey(
  definition: IndexDefinition,
  key: string,
  object: ObjectBytes,
  moment: Pick<KeyState, 'nowMs' | 'flushedUpTo'>,
): KeyReading | undefined {
  const value = soleValue(object, COLLECTION);
  if (value === undefined || newestLiveSibling(object, moment.nowMs) < 0) return undefined;
  if (collectionTypeOf(value) !== definition.type || someHistory(object, refersToRows)) return undefined;
  const deadlines = new Deadlines(moment.nowMs).add(object);
  const document = smallDocument(definition, key, object, value, moment, deadlines);
  return document && { version: document.version | 0, document, isUnsure: false, deadlines };
}

/** `held` is the state of `object`. Returns undefined if `rows` lacks something. */
export function readKey(
  definition: IndexDefinition,
  key: string,
  object: ObjectBytes,
  held: KeyState,
  rows: ElementRows,
): KeyReading | undefined {
  const { newest, nowMs } = held;
  const deadlines = new Deadlines(nowMs).add(object);
  const isVisible = newest !== undefined && isOfType(definition, newest);
  if (isVisible && newest.kind === LARGE) return readLarge(definition, key, object, newest, held, rows, deadlines);
  // The leader restores a deleted header if rows have arrived that the deletion had not seen.
  const awaiting = mayBeLarge(definition) && someHistory(object, refersToRows) ? awaitingIn(held) : undefined;
  const lateRow = awaiting?.type === definition.type ? rows.firstVisible(awaiting.header(), held) : null;
  if (lateRow === undefined) return undefined;
  const isUnsure = lateRow !== null;
  if (isUnsure) deadlines.add(lateRow.row).addDeadline(awaiting?.fold().expiryMs ?? 0);
  const document = isVisible ? smallDocument(definition, key, object, newest.value, held, deadlines) : undefined;
  if (document !== undefined) return { version: document.version | 0, document, isUnsure, deadlines };
  const hasValue =
    isUnsure || [...held.values, ...held.stored].some((each) => isLive(each, nowMs) && isOfType(definition, each));
  return { version: hasValue ? rowVersion(object, deadlines) : undefined, document, isUnsure, deadlines };
}

function readLarge(
  definition: IndexDefinition,
  key: string,
  object: ObjectBytes,
  newest: Sibling,
  held: KeyState,
  rows: ElementRows,
  deadlines: Deadlines,
): KeyReading | undefined {
  const [header, names] = [decodeHeader(newest.value), indexedNames(definition)];
  const named = rows.named(names);
  if (named === undefined) return undefined;
  const elements: Element[] = [];
  let version = rowVersion(object, deadlines);
  for (const [at, row] of named.entries()) {
    if (row === null) continue;
    deadlines.add(row);
    const element = visibleElement(names[at], row, header, held);
    // Invisible rows must not count, because replicas sweep and reap them at different times.
    if (element === undefined) continue;
    elements.push(element);
    version = mixedWide(mixed(mixed(version, at), versionFingerprint(row)), element.dot.counter);
  }
  // A hash without any indexed field is still a document, as long as it has another one.
  const other = elements.length === 0 ? rows.firstVisible(header, held) : null;
  if (other === undefined) return undefined;
  if (other !== null) {
    deadlines.add(other.row);
    version = mixed(mixed(version, hashOfKey(other.name)), versionFingerprint(other.row));
  }
  const exists = elements.length > 0 || other !== null;
  const document = exists ? largeDocument(definition, key, elements, deadlines.nextMs) : undefined;
  const isUnsure = mustBeAbsorbed(header, held);
  return { version: mixed(version, document?.version ?? 1), document, isUnsure, isLarge: true, deadlines };
}

export function visibleElement(
  name: string,
  row: ObjectBytes,
  header: LargeHeader,
  { nowMs, flushedUpTo }: Pick<KeyState, 'nowMs' | 'flushedUpTo'>,
): Element | undefined {
  return elementsIn(name, row, header, nowMs).elements.find(({ dot }) => dot.counter > flushedUpTo);
}

/** Whether the header has a concurrent version that the leader may not have merged into the rows (`absorber.ts`). */
function mustBeAbsorbed({ type }: LargeHeader, { stored, nowMs }: KeyState): boolean {
  return stored.length > 1 && new BaseVersions(new MergedCollection(type, stored.map(asPart), nowMs)).areConcurrent;
}
