/**
 * A record is a replica's stored form of a key: the object followed by a trailer. The trailer is never replicated or
 * hashed.
 *
 * ```
 *   0                 length - 8         length
 *   +-----------------+------------------+
 *   | object          | actor, 8 bytes   |     the actor under which this node has held the key without a gap
 *   +-----------------+------------------+
 * ```
 */

import { copyShort, readWord } from '../../bytes/words.js';
import { ACTOR_BYTES } from '../../versioning/actor.js';
import { objectError, siblingExpiryMs, siblingsIn } from '../../versioning/codec.js';
import { hasKind, newestLiveSibling, siblingCount, someHistory } from '../../versioning/encoded.js';
import { firstExpiryMs } from '../../versioning/expired.js';
import { foldedObject } from '../../versioning/folded.js';
import { SUMMED } from '../../versioning/kinds.js';
import { ANY_TYPE } from '../../versioning/merging/element-entries.js';
import { isData } from '../../versioning/merging/entries.js';
import { isRowHistory } from '../../versioning/merging/history.js';
import { entriesOfRow } from '../../versioning/merging/row-entries.js';

export const RECORD_TRAILER_BYTES = ACTOR_BYTES;

/** An actor id is a six-byte incarnation followed by a two-byte epoch. */
const HIGH_OFFSET = 4;

/** Whether the trailer has the same incarnation as `actor`, meaning that the current process wrote it. */
export function trailerHasIncarnation(record: Buffer, actor: Buffer): boolean {
  const at = record.length - RECORD_TRAILER_BYTES;
  return (
    readWord(record, at) === readWord(actor, 0) &&
    record[at + HIGH_OFFSET] === actor[HIGH_OFFSET] &&
    record[at + HIGH_OFFSET + 1] === actor[HIGH_OFFSET + 1]
  );
}

export function trailerIsActor(record: Buffer, actor: Buffer): boolean {
  const at = record.length - RECORD_TRAILER_BYTES;
  return (
    readWord(record, at) === readWord(actor, 0) && readWord(record, at + HIGH_OFFSET) === readWord(actor, HIGH_OFFSET)
  );
}

/** Returns the trailer without copying. */
export function trailerOf(record: Buffer): Buffer {
  return record.subarray(record.length - RECORD_TRAILER_BYTES);
}

/**
 * Writes the trailer of `record`. Keeps the trailer of `replaced`, which may share its memory, if that has the
 * incarnation of `actor`. Otherwise writes `actor`.
 */
export function fillTrailer(record: Buffer, replaced: Buffer | undefined, actor: Buffer): void {
  const at = record.length - RECORD_TRAILER_BYTES;
  const kept = replaced !== undefined && trailerHasIncarnation(replaced, actor);
  const trailer = kept ? replaced : actor;
  const from = kept ? replaced.length - RECORD_TRAILER_BYTES : 0;
  copyShort(trailer, from, record, at, RECORD_TRAILER_BYTES);
}

/** Overwrites the trailer with `actor` unconditionally. */
export function resetTrailer(record: Buffer, actor: Buffer): void {
  copyShort(actor, 0, record, record.length - RECORD_TRAILER_BYTES, RECORD_TRAILER_BYTES);
}

/**
 * The state of a key for counting: deleted, live, or live with an expiry. Reads and the reaper check whether it has
 * expired.
 */
export type Liveness = typeof DEAD | typeof LIVE | typeof EXPIRING;
export const DEAD = 0;
export const LIVE = 1;
export const EXPIRING = 2;

export function livenessOf(record: Buffer): Liveness {
  const at = newestLiveSibling(record, 0);
  if (at < 0) return DEAD;
  const expiryMs = siblingCount(record) === 1 ? siblingExpiryMs(record, at) : recordExpiryMs(record);
  return expiryMs === 0 ? LIVE : EXPIRING;
}

/** The expiry of the newest merged value, even if it has passed; 0 if it has none. */
export function recordExpiryMs(record: Buffer): number {
  if (firstExpiryMs(record) === 0) return 0;
  // The entries of an element are not merged by folding, and its newest sibling sets its expiry.
  const isAsStored = siblingCount(record) === 1 || hasKind(record, SUMMED) || hasRowHistory(record);
  const merged = isAsStored ? record : foldedObject(record, 0);
  const at = newestLiveSibling(merged, 0);
  return at < 0 ? 0 : siblingExpiryMs(merged, at);
}

/**
 * Whether the row counts as live: some sibling is not a tombstone. A field does not, if that sibling has only changed
 * the TTL of a value that another has removed.
 */
export function isLiveRecord(record: Buffer): boolean {
  if (newestLiveSibling(record, 0) < 0) return false;
  if (siblingCount(record) === 1 || !hasRowHistory(record)) return true;
  return entriesOfRow(ANY_TYPE, siblingsIn(record)).entries.some(isData);
}

function hasRowHistory(record: Buffer): boolean {
  return someHistory(record, isRowHistory);
}

/** Returns why a stored record is invalid, or undefined if it is valid. */
export function recordError(record: Buffer): string | undefined {
  if (record.length < RECORD_TRAILER_BYTES) return 'shorter than the record trailer';
  return objectError(record, record.length - RECORD_TRAILER_BYTES);
}
