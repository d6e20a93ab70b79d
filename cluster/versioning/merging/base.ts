/**
 * A header keeps its *base*, the small collection from which it has grown, until the conversion is settled. Bases merge
 * with each other and with small siblings as small collections do, and the leader applies the result to the rows
 * (`cluster/collections/absorber.ts`). Pure.
 *
 * ```
 *   base:  collection, as bytes (`../collection.ts`) | element histories (`history.ts`)
 * ```
 */

import { FieldReader, FieldWriter, MalformedFields, tryDecode } from '../../bytes/byte-fields.js';
import type { ObjectBytes } from '../codec.js';
import { decodeObject, encodeObject, siblingsIn } from '../codec.js';
import {
  type CollectionType,
  collectionError,
  decodeCollection,
  type Element,
  encodeCollection,
} from '../collection.js';
import { siblingCount, someHistory } from '../encoded.js';
import { decodeHeader } from '../large-collection.js';
import { hasSeen, joinClocks, type VersionVector } from '../object.js';
import { isObsolete, withoutCutoff } from '../staged-rows.js';
import type { MergedCollection } from './collection-parts.js';
import { readElement } from './element-entries.js';
import { type ElementSet, ElementVersions, elementSetOf, historyFor } from './element-sets.js';
import { areSameEntries, clockWith, type Entry, isMarker } from './entries.js';
import {
  type Base,
  type ElementHistory,
  encodeHistory,
  historyOf,
  readElementHistories,
  refersToRows,
  writeElementHistories,
} from './history.js';
import { NO_MARKS } from './idle-actors.js';
import type { Part } from './parts.js';

/** The entries that one element has in a small collection, to be merged into its row. */
export interface BaseElement {
  readonly name: string;
  readonly entries: readonly Entry[];
  /** Covers the entries, and the element's removed entries that other rows may hold. */
  readonly seen: VersionVector;
  /** The row's clock covers the entries only because of a sweep, so it does not remove them. */
  readonly wasSwept?: boolean;
}

export interface MergedBase {
  readonly clock: VersionVector;
  readonly elements: readonly BaseElement[];
  /** Also for a name that no version has. */
  elementOf(name: string): BaseElement;
}

/** Keeps the entries that `clock` covers. `plain` must all be covered. */
export function encodeBase(
  type: CollectionType,
  clock: VersionVector,
  plain: readonly Element[],
  others: readonly BaseElement[],
): Buffer {
  const [elements, histories] = [[...plain], new Map<string, ElementHistory>()];
  for (const { name, entries } of others) {
    const covered = entries.filter(({ dot }) => hasSeen(clock, dot));
    const element = readElement(type, name, covered, 0);
    const history = historyFor(type, covered, element);
    if (element !== undefined) elements.push(element);
    if (history !== undefined) histories.set(name, history);
  }
  return encodeSet(type, { clock, elements, histories });
}

/** The versions of a large collection that are not rows. */
export class BaseVersions {
  /** The distinct bases of the headers. */
  readonly #bases: Base[] = [];
  readonly #small: readonly Part[];
  /** What the headers without a whole base have converted. Those elements have rows, or were removed. */
  readonly converted: VersionVector | undefined;

  constructor(private readonly merged: MergedCollection) {
    for (const {
      sibling,
      history: { base },
    } of merged.headers) {
      if (base === undefined || base.kind === 'partial')
        this.converted = joinClocks(this.converted ?? NO_MARKS, decodeHeader(sibling.value).grownFrom);
      if (base !== undefined && !this.#bases.some(({ at, bytes }) => at === base.at && bytes.equals(base.bytes)))
        this.#bases.push(base);
    }
    this.#small = merged.smallParts;
  }

  /** The counter of the newest version, or 0. */
  get at(): number {
    return Math.max(0, ...this.#bases.map(({ at }) => at), ...this.#small.map(({ sibling }) => sibling.dot.counter));
  }

  /** The next write replaces the small versions. */
  get hasSmall(): boolean {
    return this.#small.length > 0;
  }

  /** Whether the rows may differ from the merged versions, even if all of them have arrived. */
  get areConcurrent(): boolean {
    const lacksBase = this.merged.headers.some(({ history }) => history.base === undefined);
    return this.hasSmall || this.#bases.length > (lacksBase ? 0 : 1);
  }

  /** Whether the rows may have entries that the versions have removed: some leader may have absorbed older ones. */
  get mayRemove(): boolean {
    return this.areConcurrent || this.#bases.some(isMerged);
  }

  /** Equal for objects with the same versions. */
  get signature(): string {
    return `${this.#bases.map(({ at, bytes }) => `${at}:${bytes.length}`).sort()} ${this.#small.map(({ sibling: { dot } }) => dot.actor + dot.counter)}`;
  }

  /** The base for the next header. */
  joined(settled: number): Base | undefined {
    const { at } = this;
    if (at === 0 || at < settled) return undefined;
    if (!this.areConcurrent) return this.#bases[0];
    const { type } = this.merged;
    const bytes = encodeSet(type, new ElementVersions(type, this.#sets()).merge(0, 0));
    return { at, kind: this.converted === undefined ? 'merged' : 'partial', bytes };
  }

  /** Returns the merged elements that differ from a base, or with `isAll` all of them. */
  elements(isAll: boolean, flushedUpTo: number): MergedBase {
    const hidden = withoutCutoff(this.merged.header().hidden);
    const visible = (entries: readonly Entry[]): Entry[] =>
      entries.filter((entry) => isMarker(entry) || (!isObsolete(hidden, entry.dot) && entry.dot.counter > flushedUpTo));
    const all = new ElementVersions(this.merged.type, this.#sets());
    const elementOf = (name: string): BaseElement => {
      const versions = all.entriesIn(name);
      return { name, entries: visible(all.merged(versions)), seen: clockWith(NO_MARKS, visible(versions.flat())) };
    };
    const isInRows = ({ name, entries }: BaseElement): boolean => {
      if (isAll || this.converted !== undefined) return false;
      const inBases = all.entriesIn(name).slice(0, this.#bases.length);
      return inBases.every((version) => areSameEntries(visible(version), entries));
    };
    const elements = Array.from(all.names, elementOf).filter((each) => each.seen.size > 0 && !isInRows(each));
    return { clock: all.clock, elements, elementOf };
  }

  /** The bases come first. */
  #sets(): ElementSet[] {
    return [
      ...this.#bases.map(decodeSet),
      ...this.#small.map(({ sibling, history }) => elementSetOf(sibling, history.elements)),
    ];
  }
}

function isMerged(base: Base | undefined): boolean {
  return base !== undefined && base.kind !== 'converted';
}

/** Whether a header has a base that must be applied to the rows before it is dropped. */
export function hasMergedBase(object: ObjectBytes): boolean {
  return someHistory(object, refersToRows) && siblingsIn(object).some((each) => isMerged(historyOf(each)?.base));
}

function encodeSet(type: CollectionType, { clock, elements, histories }: ElementSet): Buffer {
  return writeElementHistories(
    new FieldWriter().bytes(encodeCollection({ type, clock, elements })),
    histories,
  ).finish();
}

export function decodeSet({ bytes }: Base): ElementSet {
  const set = tryDecode(() => {
    const from = new FieldReader(bytes);
    const collection = from.bytes();
    const error = collectionError(collection);
    if (error !== undefined) throw new MalformedFields(error);
    return { ...decodeCollection(collection), histories: readElementHistories(from) };
  });
  return set ?? { clock: NO_MARKS, elements: [], histories: new Map() };
}

/**
 * Drops a header's base once it is settled. The version stays the same, so each replica does this by itself, and
 * `WATCH` sees no change. Returns the same buffer if there is nothing to drop.
 */
export function withoutSettledBase(object: ObjectBytes, settled: number): ObjectBytes {
  if (siblingCount(object) !== 1 || !someHistory(object, refersToRows)) return object;
  const { clock, siblings } = decodeObject(object);
  const [header] = siblings;
  const history = header.tombstone ? undefined : historyOf(header);
  if (history?.base === undefined || history.base.at >= settled) return object;
  return encodeObject({
    clock,
    siblings: [{ ...header, history: encodeHistory({ ...history, base: undefined }, header.dot) }],
  });
}
