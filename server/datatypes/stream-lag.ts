/** How many entries a group has read, and how many lie before it, as Redis 7.0 tells them. Undefined: it can't tell. */
import type { Stream } from './stream.js';
import type { Group } from './stream-group.js';
import { LOWEST_ID } from './stream-id.js';

/** How many entries there were up to this id, of all that there ever were. */
function countedUpTo(stream: Stream, id: string): number | undefined {
  const { added, length, lastId, firstId, deletedId } = stream;
  if (added === 0) return 0;
  if (length === 0 && id <= lastId) return added;
  if (id === lastId) return added;
  if (id > lastId) return undefined;
  if (deletedId !== LOWEST_ID && deletedId >= firstId) return undefined;
  return id > firstId ? undefined : added - length + (id === firstId ? 1 : 0);
}

/** Whether an entry at this id or behind it may have been deleted by itself. */
function hasGapFrom({ length, firstId, deletedId }: Stream, id: string): boolean {
  return length > 0 && deletedId !== LOWEST_ID && deletedId >= firstId && deletedId >= id;
}

/** What a group has read once it has had the entry `id`. */
export function entriesReadAt(stream: Stream, { entriesRead }: Group, id: string): number | undefined {
  if (entriesRead !== undefined && !hasGapFrom(stream, id)) return entriesRead + 1;
  return stream.added === 0 ? entriesRead : countedUpTo(stream, id);
}

/** How many entries a group has not had yet. */
export function lagOf(stream: Stream, { entriesRead, lastId }: Group): number | undefined {
  const { added } = stream;
  if (added === 0) return 0;
  const read = entriesRead !== undefined && !hasGapFrom(stream, lastId) ? entriesRead : countedUpTo(stream, lastId);
  return read === undefined ? undefined : added - read;
}
