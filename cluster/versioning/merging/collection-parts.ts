/** Merges the siblings of one collection: small versions, headers of large ones, and tombstones. Pure. */

import { type CollectionType, collectionTypeOf, decodeSeen, encodeSeen, isEmptyCollection } from '../collection.js';
import { encodeWithExpiry } from '../collection-expiry.js';
import { foldFormat10 } from '../format-10/fold.js';
import { COLLECTION, LARGE } from '../kinds.js';
import { decodeHeader, encodeHeader, type LargeHeader } from '../large-collection.js';
import { type Dot, isLive, joinClocks, newerDotFirst, type Sibling, type VersionVector } from '../object.js';
import { EVERY_ACTOR } from '../staged-rows.js';
import { type ElementSet, ElementVersions, elementSetOf } from './element-sets.js';
import { NO_ENTRIES } from './entries.js';
import type { MarkedEntries } from './idle-actors.js';
import { expiryMsOf, type Lifetime, NEVER } from './lifetime.js';
import { absentValue, asPart, hasData, keyLifetime, mergeOwnEntries, type Part, wasFoundExpired } from './parts.js';

export function isCollectionPart({ sibling: { kind, tombstone, value } }: Part): boolean {
  return tombstone ? value.length > 0 : kind === COLLECTION || kind === LARGE;
}

export function isHeader({ sibling }: Part): boolean {
  return sibling.kind === LARGE;
}

/** The types among the parts of collections, that of the newest first. */
function typesIn(parts: readonly Part[]): CollectionType[] {
  return [...new Set(parts.flatMap(({ sibling }) => (sibling.tombstone ? [] : [collectionTypeOf(sibling.value)])))];
}

export class MergedCollection {
  /** The parts of this type, and all tombstones. */
  readonly parts: readonly Part[];
  readonly own: MarkedEntries;
  readonly lifetime: Lifetime;
  /** Whether the key has a concurrent value of another type, even an expired one. */
  readonly #isMixed: boolean;

  /** `all` are all parts of the key, newest first. */
  constructor(
    readonly type: CollectionType,
    all: readonly Part[],
    readonly nowMs: number,
  ) {
    const isOwn = (part: Part): boolean =>
      isCollectionPart(part) && (part.sibling.tombstone || collectionTypeOf(part.sibling.value) === type);
    this.parts = all.filter(isOwn);
    this.own = mergeOwnEntries(this.parts);
    this.lifetime = format10Lifetime(this.parts, nowMs) ?? keyLifetime(this.parts, this.own, nowMs);
    // A string or a small collection may have replaced a large one whose rows are not yet swept.
    this.#isMixed = all.some((part) => !isOwn(part) && !part.sibling.tombstone);
  }

  /** The write by which the value is ordered among those of other types. */
  get dot(): Dot {
    const dots = this.parts.map(({ history, sibling }) => history.origin ?? sibling.dot);
    return dots.reduce((a, b) => (newerDotFirst(a, b) <= 0 ? a : b));
  }

  get headers(): Part[] {
    return this.parts.filter((part) => isHeader(part) && hasData(part));
  }

  /** The small versions and the tombstones. A stripped part has lost its elements, but has not removed them. */
  get smallParts(): Part[] {
    return this.parts.filter((part) => !isHeader(part) && hasData(part));
  }

  /** A header wins over a concurrent deletion or small version, because those have not seen all elements. */
  fold(): Sibling {
    const { dot, lifetime, type } = this;
    if (lifetime.cutoff === NEVER || wasFoundExpired(this.parts)) return absentValue(dot, this.#endedMs);
    const expiryMs = expiryMsOf(lifetime);
    if (this.headers.length > 0)
      return { dot, tombstone: false, kind: LARGE, expiryMs, value: encodeHeader(this.header()) };
    const { clock, elements } = this.elements();
    if (isEmptyCollection({ type, elements })) return { dot, tombstone: true, expiryMs: 0, value: encodeSeen(clock) };
    return { dot, tombstone: false, kind: COLLECTION, ...encodeWithExpiry({ type, clock, elements }, expiryMs) };
  }

  elements(): ElementSet {
    const sets = this.smallParts.map(({ sibling, history }) => elementSetOf(sibling, history.elements));
    return new ElementVersions(this.type, sets).merge(this.lifetime.cutoff, this.nowMs);
  }

  /** Hides every row that any part hides. */
  header(): LargeHeader {
    let [hidden, grownFrom]: VersionVector[] = [new Map(), new Map()];
    let isMixed = this.#isMixed;
    for (const part of this.parts) {
      const { sibling, history } = part;
      if (sibling.tombstone) hidden = joinClocks(hidden, decodeSeen(sibling.value));
      if (history.replaced !== undefined) hidden = joinClocks(hidden, history.replaced.header.hidden);
      if (!isHeader(part)) continue;
      const header = decodeHeader(sibling.value);
      hidden = joinClocks(hidden, header.hidden);
      grownFrom = joinClocks(grownFrom, header.grownFrom);
      isMixed ||= header.isMixed === true;
    }
    const { cutoff } = this.lifetime;
    if (cutoff > 0 && cutoff < NEVER) hidden = new Map(hidden).set(EVERY_ACTOR, cutoff - 1);
    return { type: this.type, hidden, grownFrom, isMixed };
  }

  /** Also covers a hash whose fields have all expired. */
  get #endedMs(): number {
    return this.lifetime.endedMs || Math.max(...this.parts.map(({ sibling }) => sibling.expiryMs));
  }
}

/** If no sibling has a history, a write continues the TTL that readers have seen (`../folded.ts`). */
function format10Lifetime(parts: readonly Part[], nowMs: number): Lifetime | undefined {
  if (parts.length < 2 || parts.some(({ sibling }) => sibling.history !== undefined)) return undefined;
  const values = foldFormat10(
    parts.map(({ sibling }) => sibling),
    nowMs,
  );
  const live = values.find((value) => isLive(value, nowMs));
  return live && keyLifetime([asPart(live)], NO_ENTRIES, nowMs);
}

/** Returns one value for each type. Deleted and expired collections are returned only if there is no other. */
export function foldCollectionParts(all: readonly Part[], nowMs: number): Sibling[] {
  const parts = all.filter(isCollectionPart);
  const values = typesIn(parts).map((type) => new MergedCollection(type, all, nowMs).fold());
  values.sort((a, b) => newerDotFirst(a.dot, b.dot));
  const live = values.filter((value) => isLive(value, nowMs));
  // Rows do not record their type, so only one large collection can be read.
  const header = live.find(({ kind }) => kind === LARGE);
  if (live.length > 0) return live.filter((value) => value.kind !== LARGE || value === header);
  const tombstones = parts.flatMap(({ sibling }) => (sibling.tombstone ? [{ ...sibling, history: undefined }] : []));
  return [...tombstones, ...values].sort((a, b) => newerDotFirst(a.dot, b.dot));
}
