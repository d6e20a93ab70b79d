/** HOT PATH. Encodes a decoded value that commands have changed. */
import type { Written } from '../versioning/codec.js';
import { type CollectionType, collectionClock, type Element, encodeSeen } from '../versioning/collection.js';
import { encodeWithExpiry } from '../versioning/collection-expiry.js';
import { keyExpiryMs } from '../versioning/key-expiry.js';
import { COLLECTION } from '../versioning/kinds.js';
import { type CollectionWrite, writeCollection } from '../versioning/merging/collection-write.js';
import { writeString } from '../versioning/merging/string-write.js';
import type { Dot, VersionVector } from '../versioning/object.js';
import type { KeyState } from './data-type.js';
import type { RollbackLog } from './rollback-log.js';

/** `replacement` is given if the elements replace the key's value, with its expiry. */
export function closeCollection(
  type: CollectionType,
  elements: readonly Element[],
  held: KeyState,
  log: RollbackLog,
  replacement?: { readonly expiryMs: number },
): Written {
  const { source } = log;
  const dot = log.lastDot ?? log.dot;
  if (!source.writesHistories) return closeFormat10(type, elements, held, dot, replacement?.expiryMs);
  const write = loggedWrite(type, held, log);
  const revised = replacement ? { ...write, isNew: true, expiryMs: replacement.expiryMs || undefined } : write;
  return writeCollection(held.stored, revised, elements, source.revision(dot, held.nowMs));
}

export function loggedWrite(
  type: CollectionType,
  { newest, seen }: KeyState,
  { writes, lapsed }: RollbackLog,
): CollectionWrite {
  return { type, isNew: newest === undefined, writes, lapsed, seen: newest === undefined ? seen : undefined };
}

/** Encodes a string that was computed from the old one, and merges with it: a HyperLogLog. */
export function closeString(value: Buffer, { newest, values, stored, nowMs }: KeyState, log: RollbackLog): Written {
  const { source } = log;
  if (!source.writesHistories) return { tombstone: false, expiryMs: newest?.expiryMs ?? 0, value };
  return writeString(stored, { before: newest ?? values[0], value }, source.revision(log.lastDot ?? log.dot, nowMs));
}

/** The clock of a one-row collection of format 10 after a write with `dot`. */
export function clockAfter({ newest, seen }: KeyState, dot: Dot): VersionVector {
  return (newest?.kind === COLLECTION ? collectionClock(newest.value) : new Map(seen)).set(dot.actor, dot.counter);
}

function closeFormat10(
  type: CollectionType,
  elements: readonly Element[],
  held: KeyState,
  dot: Dot,
  expiryMs?: number,
): Written {
  const clock = clockAfter(held, dot);
  if (elements.length === 0) return { tombstone: true, expiryMs: 0, value: encodeSeen(clock) };
  const keptMs = held.newest === undefined ? 0 : keyExpiryMs(held.newest);
  return { tombstone: false, kind: COLLECTION, ...encodeWithExpiry({ type, clock, elements }, expiryMs ?? keptMs) };
}
