/** Writes stream entries to replies. */

import type { Work } from '../../../../cluster/collections/key-command.js';
import type { Element } from '../../../../cluster/versioning/collection.js';
import { eachOf, ITEMS_PER_STEP } from '../../../datatypes/work.js';
import type { ReplyBuffer } from '../../../protocol/resp/reply-buffer.js';
import { idText } from '../id.js';
import { entryFields, entryId } from '../parts.js';

/** Writes `[id, fields, ...numbers]`. */
export function writeEntry(out: ReplyBuffer, entry: Element, numbers: readonly (number | bigint)[] = []): void {
  out.array(2 + numbers.length);
  out.bulkText(idText(entryId(entry)));
  out.raw(entryFields(entry));
  for (const number of numbers) out.integer(number);
}

export function writeEntries(out: ReplyBuffer, entries: readonly Element[]): void {
  out.array(entries.length);
  for (const entry of entries) writeEntry(out, entry);
}

/** Writes up to `count` entries, yielding periodically. `ifNone` writes the reply for no entries. */
export function* writeFirst(
  out: ReplyBuffer,
  entries: Iterable<Element>,
  count: number,
  ifNone?: () => void,
): Work<undefined> {
  const found: Element[] = [];
  for (const entry of entries) {
    if (found.push(entry) >= count) break;
    if (found.length % ITEMS_PER_STEP === 0) yield;
  }
  if (found.length === 0 && ifNone !== undefined) return void ifNone();
  out.array(found.length);
  yield* eachOf(found, (entry) => writeEntry(out, entry));
}

/** Returns the first `count` items. */
export function firstOf<T>(items: Iterable<T>, count: number): T[] {
  const first: T[] = [];
  if (count <= 0) return first;
  for (const item of items) {
    first.push(item);
    if (first.length >= count) break;
  }
  return first;
}
