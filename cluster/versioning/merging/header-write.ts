/** Encodes the header of a large collection after a write, together with its history. Pure. */

import type { Written } from '../codec.js';
import { type CollectionType, collectionClock } from '../collection.js';
import { withFloor } from '../deletion-floor.js';
import { LARGE } from '../kinds.js';
import { encodeHeader, type LargeHeader } from '../large-collection.js';
import { type Dot, joinClocks, observeDot, type Sibling, type VersionVector } from '../object.js';
import { EVERY_ACTOR, isStagingActor, stagedDots, withoutCutoff } from '../staged-rows.js';
import { BaseVersions, encodeBase } from './base.js';
import { isHeader, MergedCollection } from './collection-parts.js';
import type { RevisedCollection } from './collection-write.js';
import { type Base, encodeHistory, type History, holdsOnlyTtls, NO_HISTORY } from './history.js';
import { NO_MARKS, withEntries } from './idle-actors.js';
import { storedExpiryMs, type TtlsAfterWrite, ttlsAfterWrite } from './lifetime.js';
import { asPart, type Part } from './parts.js';
import type { Revision } from './revision.js';

/** HOT PATH. The header that accompanies a write of rows. */
export function refreshHeader(type: CollectionType, siblings: readonly Sibling[], revision: Revision): Written {
  const [first] = siblings;
  if (siblings.length === 1 && first.history !== undefined && holdsOnlyTtls(first.history)) return first;
  return writeHeader(new MergedCollection(type, siblings.map(asPart), revision.nowMs), revision, undefined);
}

/** Sets the TTL. The result keeps its place among other values. */
export function expireHeader(
  type: CollectionType,
  siblings: readonly Sibling[],
  expiryMs: number,
  revision: Revision,
): Written {
  const merged = new MergedCollection(type, siblings.map(asPart), revision.nowMs);
  return writeHeader(merged, revision, merged.dot, expiryMs);
}

/** The header of a collection that has just been converted. */
export function grownHeader(
  header: LargeHeader,
  { expiryMs, history }: RevisedCollection,
  base: Base | undefined,
  dot: Dot,
): Written {
  const { born, aheadMs, own } = history;
  return {
    tombstone: false,
    kind: LARGE,
    expiryMs,
    value: encodeHeader(header),
    history: encodeHistory({ born, aheadMs, own, base }, dot),
  };
}

/**
 * If a deletion still awaits rows that it has not seen, returns the key as it would be if their header had arrived
 * too.
 */
export function withAwaitedHeader(parts: readonly Part[], nowMs: number): MergedCollection | undefined {
  const awaiting = parts.find(({ form, history }) => form === 'stored' && history.replaced?.isAwaiting);
  // A concurrent header, even an expired one, already decides about the rows.
  if (awaiting?.history.replaced === undefined || parts.some(isHeader)) return undefined;
  const { at, header, expiryMs } = awaiting.history.replaced;
  const sibling = { dot: awaiting.sibling.dot, tombstone: false, kind: LARGE, expiryMs, value: encodeHeader(header) };
  const base: Base = { at, kind: 'converted', bytes: encodeBase(header.type, NO_MARKS, [], []) };
  const history = { ...NO_HISTORY, born: at, base };
  return new MergedCollection(header.type, [...parts, { ...awaiting, sibling, history }], nowMs);
}

/** `origin` is given if the write does not change the elements. The rows must already have absorbed the small parts. */
export function writeHeader(
  merged: MergedCollection,
  revision: Revision,
  origin: Dot | undefined,
  expiryMs?: number,
): Written {
  const ttls = ttlsAfterWrite(merged.lifetime, revision.dot, revision.aheadMs, expiryMs);
  return headerWith(merged, ttls, { origin }, revision);
}

/** Rule 1, for an empty collection that cannot be deleted: removes the key's TTLs. */
export function vacantHeader(type: CollectionType, siblings: readonly Sibling[], revision: Revision): Written {
  const merged = new MergedCollection(type, siblings.map(asPart), revision.nowMs);
  return headerWith(merged, ttlsAfterWrite(undefined, revision.dot, revision.aheadMs), { isVacant: true }, revision);
}

function headerWith(
  merged: MergedCollection,
  { inherited, set }: TtlsAfterWrite,
  marks: Pick<History, 'isVacant' | 'origin'>,
  revision: Revision,
): Written {
  const header = merged.header();
  const clocks = merged.smallParts.flatMap(({ sibling }) =>
    sibling.tombstone ? [] : [collectionClock(sibling.value)],
  );
  const value = encodeHeader({
    ...header,
    hidden: withoutExpiredRows(header.hidden, revision),
    grownFrom: clocks.reduce<VersionVector>(joinClocks, header.grownFrom),
  });
  const { born, aheadMs } = inherited;
  const [own, base] = [withEntries(merged.own, set, revision), new BaseVersions(merged).joined(revision.settled)];
  const history = encodeHistory({ ...marks, born, aheadMs, own, base }, revision.dot);
  return { tombstone: false, kind: LARGE, expiryMs: storedExpiryMs(inherited), value, history };
}

/** Rule 4: a write removes the rows that a passed deadline hides, as far as it has seen them. */
function withoutExpiredRows(hidden: VersionVector, { key }: Revision): VersionVector {
  const upTo = hidden.get(EVERY_ACTOR);
  if (upTo === undefined) return hidden;
  const purged = new Map(withoutCutoff(hidden));
  for (const [actor, counter] of joinClocks(key.hiddenRows.clock, stagedDots(hidden))) {
    if (counter <= upTo || !isStagingActor(actor)) observeDot(purged, { actor, counter: Math.min(counter, upTo) });
  }
  return withFloor(purged, upTo + 1);
}
