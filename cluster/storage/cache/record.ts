/**
 * A record is what a replica keeps of a key: the object, followed by the note. The note is never replicated or hashed.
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
import { objectFault, siblingExpiryMs } from '../../versioning/codec.js';
import { newestLiveSibling } from '../../versioning/encoded.js';

export const RECORD_NOTE_BYTES = ACTOR_BYTES;

/** The first six bytes of an actor are its life, the last two its epoch. */
const HIGH_OFFSET = 4;

/** Whether the note of `record` has the life of `actor`. Then the node has held the key since its start. */
export function noteIsOfLife(record: Buffer, actor: Buffer): boolean {
  const at = record.length - RECORD_NOTE_BYTES;
  return (
    readWord(record, at) === readWord(actor, 0) &&
    record[at + HIGH_OFFSET] === actor[HIGH_OFFSET] &&
    record[at + HIGH_OFFSET + 1] === actor[HIGH_OFFSET + 1]
  );
}

/** Whether the note of `record` is `actor` itself. */
export function noteIsActor(record: Buffer, actor: Buffer): boolean {
  const at = record.length - RECORD_NOTE_BYTES;
  return (
    readWord(record, at) === readWord(actor, 0) && readWord(record, at + HIGH_OFFSET) === readWord(actor, HIGH_OFFSET)
  );
}

/** The note of `record`: a slice of it. */
export function noteOf(record: Buffer): Buffer {
  return record.subarray(record.length - RECORD_NOTE_BYTES);
}

/**
 * Writes the note of `record`. It keeps the note of the replaced record (perhaps in the same memory) if that has the
 * life of `actor`. Otherwise it writes `actor`.
 */
export function fillNote(record: Buffer, replaced: Buffer | undefined, actor: Buffer): void {
  const at = record.length - RECORD_NOTE_BYTES;
  const kept = replaced !== undefined && noteIsOfLife(replaced, actor);
  const note = kept ? replaced : actor;
  const from = kept ? replaced.length - RECORD_NOTE_BYTES : 0;
  copyShort(note, from, record, at, RECORD_NOTE_BYTES);
}

/** Writes `actor` as the note of `record`, whatever was there. */
export function renewNote(record: Buffer, actor: Buffer): void {
  copyShort(actor, 0, record, record.length - RECORD_NOTE_BYTES, RECORD_NOTE_BYTES);
}

/**
 * The state of a key for counting: deleted, live, or live with an expiry. Reads and the reaper check whether it has
 * expired.
 */
export type Liveness = typeof DEAD | typeof LIVE | typeof EXPIRING;
export const DEAD = 0;
export const LIVE = 1;
export const EXPIRING = 2;

export function standingOf(record: Buffer): Liveness {
  const at = newestLiveSibling(record, 0);
  if (at < 0) return DEAD;
  return siblingExpiryMs(record, at) === 0 ? LIVE : EXPIRING;
}

/** Whether the key counts as live: some sibling is not a tombstone. */
export function isLiveRecord(record: Buffer): boolean {
  return newestLiveSibling(record, 0) >= 0;
}

/** Why `record` from a store is invalid. Undefined if it is valid. */
export function recordFault(record: Buffer): string | undefined {
  if (record.length < RECORD_NOTE_BYTES) return 'shorter than a note';
  return objectFault(record.subarray(0, record.length - RECORD_NOTE_BYTES));
}
