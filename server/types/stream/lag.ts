/** Computes a consumer group's `entries-read` and `lag` as Redis 8.8 does. Undefined means unknown. */

import type { Group } from './group.js';
import { LOWEST_ID } from './id.js';
import type { Stream } from './stream.js';

/** Returns the number of entries ever added up to `id`, including those since removed. */
export function countedUpTo(stream: Stream, id: string): number | undefined {
  const { added, length, lastId, firstId, deletedId } = stream;
  if (added === 0) return 0;
  if (length === 0 && id <= lastId) return added;
  if (id !== LOWEST_ID && id < deletedId) return undefined;
  if (id === lastId) return added;
  if (id > lastId) return undefined;
  if (deletedId !== LOWEST_ID && deletedId >= firstId) return undefined;
  return id > firstId ? undefined : added - length + (id === firstId ? 1 : 0);
}

/** Whether `XDEL` may have removed an entry at or after `id`. */
function hasGapFrom({ length, deletedId }: Stream, id: string): boolean {
  return length > 0 && deletedId !== LOWEST_ID && deletedId >= id;
}

/** Returns the group's `entries-read` after it has read entry `id`. */
export function entriesReadAt(stream: Stream, { entriesRead, lastId }: Group, id: string): number | undefined {
  if (entriesRead !== undefined && lastId >= stream.firstId && !hasGapFrom(stream, lastId)) return entriesRead + 1;
  return stream.added === 0 ? entriesRead : countedUpTo(stream, id);
}

/** Returns the number of entries that the group has not read yet. */
export function lagOf(stream: Stream, { entriesRead, lastId }: Group): number | undefined {
  const { added, length, firstId, deletedId } = stream;
  if (added === 0 || length === 0) return 0;
  if (lastId < firstId && deletedId < firstId) return length;
  const read = entriesRead !== undefined && !hasGapFrom(stream, lastId) ? entriesRead : countedUpTo(stream, lastId);
  return read === undefined ? undefined : added - read;
}
