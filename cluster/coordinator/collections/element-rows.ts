/** The rows of a large collection's elements: `cluster/version/large-collection.ts`. */

import type { RowPut } from '../../quorum/row-put.js';
import type { Address } from '../../ring/address.js';
import {
  decodeObject,
  encodeObject,
  type ObjectBytes,
  siblingExpiryMs,
  siblingKind,
  siblingValueBytes,
} from '../../version/codec.js';
import {
  type Collection,
  decodeCollection,
  type Element,
  encodeCollection,
  hasRows,
  mergeElements,
} from '../../version/collection.js';
import {
  dotAt,
  newestKind,
  newestLiveSibling,
  siblingCount,
  siblingsOffset,
  storedValue,
  type Written,
} from '../../version/encoded.js';
import { foldSiblings } from '../../version/folded.js';
import { COLLECTION, LARGE, SUMMED } from '../../version/kinds.js';
import { decodeHead, type LargeHead } from '../../version/large-collection.js';
import { isLive, joinClocks, type Sibling, type VersionVector } from '../../version/object.js';
import { isHidden } from '../../version/rows-ahead.js';
import { decodeSummed, encodeSummed } from '../../version/sums.js';
import type { ChangedKey } from '../transaction/taken.js';
import { type ElementRuns, type RowRead, writtenRun } from './element-runs.js';

const NOTHING = Buffer.alloc(0);
const NO_ELEMENTS: RowRead = { elements: [] };

/** The elements of a row that readers see. */
export function elementsIn(name: string, row: ObjectBytes, head: LargeHead, nowMs: number): RowRead {
  const { type, hidden } = head;
  const at = siblingsOffset(row);
  // Of a million rows nearly all are so.
  if (siblingCount(row) === 1 && siblingKind(row, at) === undefined) {
    const dot = dotAt(row, at);
    if (newestLiveSibling(row, nowMs) < 0 || isHidden(hidden, dot)) return NO_ELEMENTS;
    const value = siblingValueBytes(row, at) === 0 ? NOTHING : storedValue(row, at);
    return { elements: [{ name, dot, expiryMs: siblingExpiryMs(row, at), value }] };
  }
  const { siblings } = decodeObject(row);
  if (siblings.some(({ kind }) => kind === COLLECTION)) return runIn(siblings, head, nowMs);
  const shown = siblings
    .filter((sibling) => isLive(sibling, nowMs) && !isHidden(hidden, sibling.dot))
    .map(({ kind, value, dot, expiryMs }): Element => {
      if (kind === SUMMED) return { name, dot, expiryMs, ...decodeSummed(value) };
      // A slice of nothing would keep the whole row in memory.
      return { name, dot, expiryMs, value: value.length === 0 ? NOTHING : value };
    });
  return { elements: shown.length <= 1 ? shown : [shown.reduce((a, b) => mergeElements(type, a, b))] };
}

function runIn(siblings: readonly Sibling[], { hidden }: LargeHead, nowMs: number): RowRead {
  const seen = siblings.filter(({ dot, tombstone }) => tombstone || !isHidden(hidden, dot));
  const run = foldSiblings(seen, nowMs).find(({ kind }) => kind === COLLECTION);
  if (run === undefined) return { elements: [] };
  const { clock, elements } = decodeCollection(run.value);
  return { clock, elements: elements.filter(({ dot }) => !isHidden(hidden, dot)) };
}

/** What the key's own row hides of the elements' rows. Undefined: the key has no large collection. */
export function hiddenBy(object: ObjectBytes | null, nowMs: number): VersionVector | undefined {
  const [newest] = object === null ? [] : foldSiblings(decodeObject(object).siblings, nowMs);
  return newest?.kind === LARGE ? decodeHead(newest.value).hidden : undefined;
}

/** Writes elements, by name. Undefined ones are deleted. */
export function rowsOf(owner: Address, changes: Iterable<readonly [string, Element | undefined]>): RowPut[] {
  return Array.from(changes, ([name, element]) => rowPut(owner, name, writtenAlone(element)));
}

/** As `rowsOf`, for an open collection of which elements may share rows. */
export function rowsOfRuns(
  owner: Address,
  runs: ElementRuns,
  changes: ReadonlyMap<string, Element | undefined>,
  joins: boolean,
): RowPut[] {
  return runs.changed(changes, joins, writtenAlone).map(([row, written]) => rowPut(owner, row, written));
}

function rowPut(owner: Address, name: string, written: Written): RowPut {
  return { address: owner.element(name), context: undefined, written: [written] };
}

function writtenAlone(element: Element | undefined): Written {
  return element === undefined ? DELETED : writtenOf(element);
}

export const DELETED: Written = { tombstone: true, expiryMs: 0, value: Buffer.alloc(0) };

export function writtenOf({ value, expiryMs, sums }: Element): Written & { readonly value: Buffer } {
  // The length of a number with sums has to fit a byte. A longer one counts as set.
  if (sums === undefined || value.length > 255) return { tombstone: false, expiryMs, value };
  return { tombstone: false, kind: SUMMED, expiryMs, value: encodeSummed(value, sums) };
}

/**
 * What a transaction has written of a large collection, as rows. It has seen the collection whole, in `before`, and leaves it whole in
 * `after`. Undefined: it has made something else of the key, and only that is written.
 */
export function changedRows(owner: Address, before: ObjectBytes | null, after: ObjectBytes): ChangedKey[] | undefined {
  const copied = before === null ? undefined : collectionIn(before);
  if (before === null || copied === undefined || !hasRows(copied)) return undefined;
  const value = collectionIn(after);
  const [old, made] = [decodeCollection(copied), value && decodeCollection(value)];
  if (made === undefined || made.type !== old.type) return undefined;
  const [sibling] = decodeObject(after).siblings;
  // An expiry belongs to the key's own row.
  if (sibling === undefined || sibling.expiryMs !== decodeObject(before).siblings[0]?.expiryMs) return undefined;
  const clock = joinClocks(old.clock, made.clock);
  const left = new Map(old.elements.map((element) => [element.name, element]));
  const runs = new Set<string>();
  const rows: ChangedKey[] = [];
  const write = (name: string, sibling: Sibling): void => {
    const seen = joinClocks(clock, new Map([[sibling.dot.actor, sibling.dot.counter]]));
    rows.push({ address: owner.element(name), object: encodeObject({ clock: seen, siblings: [sibling] }) });
  };
  for (const element of made.elements) {
    const { name, dot } = element;
    const held = left.get(name);
    left.delete(name);
    const isSame = held !== undefined && held.dot.counter === dot.counter && held.dot.actor === dot.actor;
    if (isSame) continue;
    if (held?.row === undefined) write(name, { dot, ...writtenOf(element) });
    else runs.add(held.row);
  }
  for (const [name, { row }] of left) {
    if (row === undefined) write(name, { dot: sibling.dot, tombstone: true, expiryMs: 0, value: Buffer.alloc(0) });
    else runs.add(row);
  }
  for (const [row, elements] of membersOf(runs, old, made)) {
    const run = writtenRun(made.type, elements, clock);
    write(row, { dot: sibling.dot, ...run, value: Buffer.from(run.value) });
  }
  return rows;
}

/** What is left now of the elements that shared these rows before. */
function membersOf(rows: ReadonlySet<string>, before: Collection, after: Collection): Map<string, Element[]> {
  const members = new Map<string, Element[]>(Array.from(rows, (row) => [row, []]));
  if (rows.size === 0) return members;
  const left = new Map(after.elements.map((element) => [element.name, element]));
  for (const { name, row = '' } of before.elements) {
    const element = left.get(name);
    if (element !== undefined) members.get(row)?.push(element);
  }
  return members;
}

/** A collection that was copied from a large one has no rows yet. */
export function withoutRows(written: Written): Written {
  if (written.kind !== COLLECTION || !hasRows(written.value)) return written;
  return { ...written, value: encodeCollection({ ...decodeCollection(Buffer.from(written.value)), hasRows: false }) };
}

function collectionIn(object: ObjectBytes): Buffer | undefined {
  return newestKind(object) === COLLECTION ? decodeObject(object).siblings[0]?.value : undefined;
}
