/** Builds the object that results from a put, and checks it against the sibling and clock limits. */

import type { Failure } from '../failure.js';
import type { Address } from '../ring/address.js';
import { readActor } from '../versioning/actor.js';
import { decodeObject, encodeObject, type ObjectBytes, type Written } from '../versioning/codec.js';
import {
  clockEntryCount,
  clockHasActor,
  encodeReplacing,
  highestCounter,
  joinBytes,
  objectLength,
  siblingCount,
} from '../versioning/encoded.js';
import { put, truncateClock, type VersionedObject, type VersionVector } from '../versioning/object.js';
import type { VersioningDependencies } from './dependencies.js';
import { PUT_CLOCK_ENTRIES_MAX, SIBLINGS_MAX } from './limits.js';
import { TOO_LARGE, TOO_MANY_SIBLINGS } from './put-refusals.js';

const EMPTY_CONTEXT: VersionVector = new Map();

/** Whether the fast path `encodeReplacing` applies, which requires that the vector clock needs no truncation. */
export function isPlainReplacement(current: ObjectBytes | null, actor: Buffer, clockEntriesMax: number): boolean {
  if (current === null) return true;
  const entries = clockEntryCount(current);
  // After merges the clock may be too long. Then it has to be truncated, whichever actors are in it.
  return entries < clockEntriesMax || (entries === clockEntriesMax && clockHasActor(current, actor));
}

/**
 * HOT PATH. Returns the record that results from a put on `current`, or undefined if the put must be rejected. Removes
 * the siblings covered by `context` (all, if undefined), and truncates the clock to `clockEntriesMax` (Dynamo §4.4).
 * @param memory optional buffer for the result, large enough for the case that the first value replaces all siblings
 * @param counter for a single value: used instead of the hybrid clock's next counter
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
    seen = EMPTY_CONTEXT;
  }
  if (object === undefined) throw new Error('a put must write something');
  const { clock } = object;
  const spared = node.site.isLinked && clock.size > clockEntriesMax ? node.site.actorsAtHorizon(clock) : undefined;
  const capped = truncateClock(object, clockEntriesMax, (each) => spared?.includes(each) ?? node.isMember(each));
  const entries = capped.clock.size;
  const entriesBefore = current === null ? 0 : clockEntryCount(current);
  if (entries > PUT_CLOCK_ENTRIES_MAX && entries > entriesBefore) return undefined;
  if (entries < object.clock.size) node.counters.clock_truncations++;
  return encodeObject(capped);
}

/**
 * Returns a counter that dates a write `us` µs in the past, but still after `current`. Only primaries backdate writes.
 */
export function backdatedCounter(
  { hybridClock, replica }: VersioningDependencies,
  { db }: Address,
  current: ObjectBytes | null,
  us: number,
): number {
  // The hybrid clock reserves `before + 1` for backdated writes (see `hybrid-clock.ts`).
  const before = current === null ? replica.flushedUpTo(db) : highestCounter(current);
  return Math.max(before + 1, hybridClock.next() - us);
}

/** The highest counter that a context has seen; 0 if there is none. */
export function highestSeen(context: VersionVector): number {
  let highest = 0;
  for (const counter of context.values()) if (counter > highest) highest = counter;
  return highest;
}

/** Merges an already versioned object into `current`. Returns undefined if a flush has since removed that object. */
export function joinFinal(
  { replica, hybridClock }: VersioningDependencies,
  address: Address,
  current: ObjectBytes | null,
  final: ObjectBytes,
): ObjectBytes | undefined {
  const left = replica.survivorsOf(address.db, final);
  if (left === undefined) return undefined;
  hybridClock.observe(highestCounter(left));
  const joined = current === null ? left : joinBytes(current, left);
  // Copy `current`: its buffer may be overwritten, and has trailing metadata.
  return joined === current ? Buffer.from(joined.subarray(0, objectLength(joined))) : joined;
}

/**
 * Returns a failure if `record` has too many siblings, or their total size exceeds `objectBytesMax`. A put that does
 * not increase the sibling count is always allowed.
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
