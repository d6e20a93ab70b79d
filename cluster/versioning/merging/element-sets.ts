/**
 * HOT PATH. Merges the elements of small collections. Only elements that are more than one assignment store their
 * entries. Pure.
 */

import { FieldReader, FieldWriter, tryDecode } from '../../bytes/byte-fields.js';
import { rowOf } from '../../types/table.js';
import { type CollectionType, decodeCollection, decodeSeen, type Element } from '../collection.js';
import { hasSeen, isSameDot, joinClocks, type Sibling, type VersionVector } from '../object.js';
import { arePlain, plainEntries, readElement, survivingValueEntries } from './element-entries.js';
import { areSameEntries, type Entry, isMarker } from './entries.js';
import { readEntries, writeEntries } from './entry-codec.js';
import type { ElementHistories, ElementHistory } from './history.js';
import { keepOnly } from './subtotals.js';

const EMPTY = Buffer.alloc(0);
const EXPECTED_BYTES = 96;

export const NO_HISTORIES: ElementHistories = new Map();

export interface ElementSet {
  readonly clock: VersionVector;
  readonly elements: readonly Element[];
  readonly histories: ElementHistories;
}

/** `sibling` is a small collection or its tombstone. */
export function elementSetOf({ tombstone, value }: Sibling, histories = NO_HISTORIES): ElementSet {
  const { clock, elements } = tombstone ? { clock: decodeSeen(value), elements: [] } : decodeCollection(value);
  return { clock, elements, histories };
}

export function entriesOf(
  type: CollectionType,
  element: Element | undefined,
  history: ElementHistory | undefined,
): readonly Entry[] {
  const stored = history && tryDecode(() => readEntries(new FieldReader(history.entries), element?.value ?? EMPTY));
  if (element === undefined) return stored ?? [];
  if (stored === undefined) return plainEntries(type, element);
  // A command that copies a whole collection assigns its elements without recording each write.
  return history?.isAbsent ? [...keepOnly(stored, () => false, element.dot), ...plainEntries(type, element)] : stored;
}

/** Returns undefined if the entries need not be stored. */
export function historyFor(
  type: CollectionType,
  entries: readonly Entry[],
  element: Element | undefined,
): ElementHistory | undefined {
  if (element === undefined ? entries.length === 0 : arePlain(type, entries, element)) return undefined;
  return {
    entries: writeEntries(new FieldWriter(EXPECTED_BYTES), entries, element?.value).finish(),
    isAbsent: element === undefined,
  };
}

/** Looks up the entries of each name in several versions of a collection. */
export class ElementVersions {
  readonly clock: VersionVector;
  /** In the order of the first version that has them. */
  readonly names = new Set<string>();
  readonly #byName: readonly ReadonlyMap<string, Element>[];
  /** At each index, the joined clocks of the versions before it. */
  readonly #clocksBefore: VersionVector[] = [];

  constructor(
    private readonly type: CollectionType,
    private readonly sets: readonly ElementSet[],
  ) {
    let clock: VersionVector = new Map();
    this.#byName = sets.map(({ elements }) => new Map(elements.map((element) => [element.name, element])));
    for (const set of sets) {
      this.#clocksBefore.push(clock);
      clock = joinClocks(clock, set.clock);
      for (const { name } of set.elements) this.names.add(name);
      for (const name of set.histories.keys()) this.names.add(name);
    }
    this.clock = clock;
  }

  /** The entries of a name in each version. */
  entriesIn(name: string): (readonly Entry[])[] {
    return this.sets.map(({ histories }, at) => entriesOf(this.type, this.#byName[at].get(name), histories.get(name)));
  }

  /** `versions` is the result of `entriesIn`. */
  merged(versions: readonly (readonly Entry[])[]): readonly Entry[] {
    return versions.reduce((entries, theirs, at) =>
      survivingValueEntries(
        this.type,
        { clock: this.#clocksBefore[at], entries },
        { clock: this.sets[at].clock, entries: theirs },
      ),
    );
  }

  /** Entries from before the counter `cutoff` are not visible, but stay until a write removes them. */
  merge(cutoff: number, nowMs: number): ElementSet {
    const [elements, histories] = [[] as Element[], new Map<string, ElementHistory>()];
    for (const name of this.names) {
      const plain = this.#plainElement(name);
      if (plain === 'removed') continue;
      if (plain !== undefined) {
        if (plain.dot.counter >= cutoff) elements.push(plain);
        continue;
      }
      const versions = this.entriesIn(name);
      const entries = this.merged(versions);
      const current =
        cutoff === 0 ? entries : entries.filter((entry) => isMarker(entry) || entry.dot.counter >= cutoff);
      const element =
        this.#storedElement(name, versions, current, nowMs) ?? readElement(this.type, name, current, nowMs);
      const history = historyFor(this.type, entries, element);
      if (element !== undefined) elements.push(element);
      if (history !== undefined) histories.set(name, history);
    }
    if (rowOf(this.type).isSortedByName) elements.sort((a, b) => (a.name < b.name ? -1 : 1));
    return { clock: this.clock, elements, histories };
  }

  /** Fast path for a name that only one assignment has ever had. Returns undefined for any other. */
  #plainElement(name: string): Element | 'removed' | undefined {
    let found: Element | undefined;
    for (const [at, { histories }] of this.sets.entries()) {
      const element = this.#byName[at].get(name);
      if (histories.has(name) || element?.sums !== undefined) return undefined;
      if (found !== undefined && element !== undefined && !isSameDot(found.dot, element.dot)) return undefined;
      found ??= element;
    }
    if (found === undefined) return 'removed';
    const { dot } = found;
    return this.sets.some(({ clock }, at) => !this.#byName[at].has(name) && hasSeen(clock, dot)) ? 'removed' : found;
  }

  /** A value that the merge has not changed keeps the rounding of the increments in their original order. */
  #storedElement(
    name: string,
    versions: readonly (readonly Entry[])[],
    entries: readonly Entry[],
    nowMs: number,
  ): Element | undefined {
    const element = this.#byName[versions.findIndex((version) => areSameEntries(version, entries))]?.get(name);
    if (element === undefined || (element.expiryMs !== 0 && element.expiryMs <= nowMs)) return undefined;
    return { name, value: element.value, dot: element.dot, expiryMs: element.expiryMs };
  }
}
