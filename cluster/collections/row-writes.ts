/** HOT PATH. Adds the history that a changed element row needs, given the row that it replaces. Pure. */

import { rowOf } from '../types/table.js';
import { type ObjectBytes, siblingHasHistory, siblingsIn, type Written } from '../versioning/codec.js';
import { dotAt, siblingCount, siblingsOffset } from '../versioning/encoded.js';
import type { LargeHeader } from '../versioning/large-collection.js';
import { applyWrites } from '../versioning/merging/element-entries.js';
import { encodeHistory, NO_HISTORY } from '../versioning/merging/history.js';
import { entriesOfRow, SWEEPER, writtenRow } from '../versioning/merging/row-entries.js';
import { keepOnly } from '../versioning/merging/subtotals.js';
import type { Dot } from '../versioning/object.js';
import { isHidden } from '../versioning/staged-rows.js';
import { runIn } from './element-rows.js';
import type { DirtyRow } from './many-rows.js';
import type { DotSource } from './rollback-log.js';

/** `dot` is the dot of the new sibling. */
export function writtenOver(
  stored: ObjectBytes | null,
  row: DirtyRow,
  header: LargeHeader,
  dot: Dot,
  source: DotSource,
): Written {
  const { name, element, written, writes, changes } = row;
  if (changes !== undefined)
    return stored === null || isSingle(stored) ? written : withLosers(stored, row, header, dot);
  const { type, hidden } = header;
  const isPlain = writes === undefined || writes[writes.length - 1].intent === undefined;
  if (!rowOf(type).carriesEntries || (isPlain && (stored === null || isImplied(stored, header, dot)))) return written;
  const revision = source.revision(dot);
  const before = entriesOfRow(type, stored === null ? [] : siblingsIn(stored), hidden);
  const visible = keepOnly(before.entries, (entry) => !isHidden(hidden, entry.dot), dot);
  const entries = applyWrites(
    type,
    visible,
    writes ?? [{ name, dot, before: undefined, after: element, intent: undefined }],
    revision,
  );
  return writtenRow(type, before, entries, element, revision);
}

function isSingle(stored: ObjectBytes): boolean {
  return siblingCount(stored) === 1 && !siblingHasHistory(stored, siblingsOffset(stored));
}

/** Whether the new dot or the header already says that the stored version is removed. */
function isImplied(stored: ObjectBytes, { hidden }: LargeHeader, { actor }: Dot): boolean {
  if (!isSingle(stored)) return false;
  const dot = dotAt(stored, siblingsOffset(stored));
  return dot.actor === actor || dot.actor === SWEEPER || isHidden(hidden, dot);
}

/** A run keeps the assignments that lost to a concurrent one, in case a removal has seen only the winner. */
function withLosers(stored: ObjectBytes, { written, changes }: DirtyRow, header: LargeHeader, dot: Dot): Written {
  const { histories } = runIn(siblingsIn(stored), header, 0);
  const elements = new Map([...histories].filter(([name, { isAbsent }]) => !isAbsent && changes?.has(name) !== true));
  return written.tombstone || elements.size === 0
    ? written
    : { ...written, history: encodeHistory({ ...NO_HISTORY, elements }, dot) };
}
