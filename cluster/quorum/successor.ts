/** The object that a put leaves, and whether it may stay. */

import type { Failure } from '../failure.js';
import type { Address } from '../ring/address.js';
import { readActor } from '../versioning/actor.js';
import { decodeObject, encodeObject, type ObjectBytes } from '../versioning/codec.js';
import {
  clockEntryCount,
  clockHasActor,
  encodeReplacing,
  highestCounter,
  joinBytes,
  objectLength,
  siblingCount,
  type Written,
} from '../versioning/encoded.js';
import { put, truncateClock, type VersionedObject, type VersionVector } from '../versioning/object.js';
import type { VersioningDependencies } from './dependencies.js';
import { CLOCK_ENTRIES_LEFT_MAX, SIBLINGS_MAX } from './limits.js';
import { TOO_LARGE, TOO_MANY_SIBLINGS } from './put-refusals.js';

const SEEN_NOTHING: VersionVector = new Map();

/** Whether `encodeReplacing` can replace everything seen by one value. It can if no clock has to be truncated. */
export function isPlainReplacement(current: ObjectBytes | null, actor: Buffer, clockEntriesMax: number): boolean {
  if (current === null) return true;
  const entries = clockEntryCount(current);
  // After merges the clock may be too long. Then it has to be truncated, whichever actors are in it.
  return entries < clockEntriesMax || (entries === clockEntriesMax && clockHasActor(current, actor));
}

/**
 * HOT PATH. The record after a put on `current`, with dots from this node's clock. Undefined: the put must be refused.
 * Siblings that `context` has seen are removed (undefined: all). The clock is truncated to `clockEntriesMax` (Dynamo §4.4).
 * `memory`, if given, is large enough for the case that the first value replaces everything; the record may then be in it. `counter`: that of the
 * only value that is written, if it is not to be the next one.
 */
export function successorOf(
  node: VersioningDependencies,
  current: ObjectBytes | null,
  context: VersionVector | undefined,
  written: readonly Written[],
  actor: Buffer,
  memory?: Buffer,
  counter?: number,
): Buffer | undefined {
  const { hybridClock, clockEntriesMax } = node;
  if (context === undefined && written.length === 1 && isPlainReplacement(current, actor, clockEntriesMax)) {
    return encodeReplacing(current ?? undefined, actor, counter ?? hybridClock.next(), written[0], memory);
  }
  const actorId = readActor(actor, 0);
  let object: VersionedObject | undefined = current === null ? undefined : decodeObject(current);
  let seen = context;
  for (const one of written) {
    const dot = { actor: actorId, counter: counter ?? hybridClock.next() };
    object = put(object, seen, { ...one, dot, value: Buffer.from(one.value) });
    // Further values are added as siblings of the first.
    seen = SEEN_NOTHING;
  }
  if (object === undefined) throw new Error('a put must write something');
  const capped = truncateClock(object, clockEntriesMax, node.isMember.bind(node));
  const entries = capped.clock.size;
  const entriesBefore = current === null ? 0 : clockEntryCount(current);
  if (entries > CLOCK_ENTRIES_LEFT_MAX && entries > entriesBefore) return undefined;
  if (entries < object.clock.size) node.counters.clock_truncations++;
  return encodeObject(capped);
}

/** The counter of a value that counts as written `us` µs ago, but after `current`. Only primaries backdate. */
export function counterDatedBack(
  { hybridClock, replica }: VersioningDependencies,
  { db }: Address,
  current: ObjectBytes | null,
  us: number,
): number {
  // The counter after the current one is left free for this (`hybrid-clock.ts`).
  const before = current === null ? replica.flushedUpTo(db) : highestCounter(current);
  return Math.max(before + 1, hybridClock.next() - us);
}

/** The highest counter that a context has seen; 0 if there is none. */
export function highestSeen(context: VersionVector): number {
  let highest = 0;
  for (const counter of context.values()) if (counter > highest) highest = counter;
  return highest;
}

/** What is held, merged with an object that is final. Undefined: the object was flushed since it was made. */
export function joinMade(
  { replica, hybridClock }: VersioningDependencies,
  address: Address,
  current: ObjectBytes | null,
  made: ObjectBytes,
): ObjectBytes | undefined {
  const left = replica.survivorsOf(address.db, made);
  if (left === undefined) return undefined;
  hybridClock.observe(highestCounter(left));
  const joined = current === null ? left : joinBytes(current, left);
  // What is held may be overwritten, and is followed by its note.
  return joined === current ? Buffer.from(joined.subarray(0, objectLength(joined))) : joined;
}

/**
 * Why a put must not leave the siblings in `record` in place of `current`. A put that does not increase their number is
 * always allowed. `objectBytesMax`: the limit for several siblings together.
 */
export function siblingsRefusal(
  record: Buffer,
  current: ObjectBytes | null,
  objectBytesMax: number,
): Failure | undefined {
  const siblings = siblingCount(record);
  if (siblings <= 1 || (current !== null && siblings <= siblingCount(current))) return undefined;
  if (siblings > SIBLINGS_MAX) return TOO_MANY_SIBLINGS;
  return record.length > objectBytesMax ? TOO_LARGE : undefined;
}
