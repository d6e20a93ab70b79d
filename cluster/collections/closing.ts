/** HOT PATH. Encodes a decoded value that commands have changed. */
import type { Written } from '../versioning/codec.js';
import type { CollectionType } from '../versioning/collection.js';
import type { Elements } from '../versioning/element-list.js';
import { type CollectionWrite, writeCollection } from '../versioning/merging/collection-write.js';
import { writeString } from '../versioning/merging/string-write.js';
import type { KeyState } from './data-type.js';
import type { RollbackLog } from './rollback-log.js';

/** `replacement` is given if the elements replace the key's value, with its expiry. */
export function closeCollection(
  type: CollectionType,
  elements: Elements,
  held: KeyState,
  log: RollbackLog,
  replacement?: { readonly expiryMs: number },
): Written {
  const { source } = log;
  const dot = log.lastDot ?? log.dot;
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
  return writeString(stored, { before: newest ?? values[0], value }, source.revision(log.lastDot ?? log.dot, nowMs));
}
