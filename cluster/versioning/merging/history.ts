/**
 * HOT PATH. A sibling's *history* holds what merging needs besides the value. The flags say which parts are present.
 *
 * ```
 *   key:      flags u16 | origin: dot | born u64 | ahead f64 | reaped before u64 | entries with clock
 *             | idle actors of the collection | elements | base: at u64, kind u8, bytes | replaced header | own subtotal
 *   row:      flags u16 | entries with clock                                  (`entry-codec.ts`)
 *   expired:  one of the above | the former value | its length u32 | its kind u8 | is whole u8 | ended u64
 *
 *   elements:         count u32 | count × (name | is absent u8 | entries, as bytes)
 *   replaced header:  dot | expiry u64 | is awaiting u8 | header, as bytes
 *   own subtotal:     start u64 | total f64            has the sibling's dot, so that `INCR` only changes the total
 * ```
 *
 * A malformed history counts as empty, which leaves the visible value.
 */

import assert from 'node:assert/strict';
import { FieldReader, FieldWriter, MalformedFields, tryDecode } from '../../bytes/byte-fields.js';
import { copyOf, isTextOf, partOf } from '../../bytes/short-bytes.js';
import { readU16, readU32, readU64, writeU16 } from '../../bytes/words.js';
import { SAFE_MAX } from '../../types/decimal.js';
import type { ActorId } from '../actor.js';
import { ACTOR_BYTES } from '../actor.js';
import { valueError } from '../codec.js';
import { LARGE } from '../kinds.js';
import { decodeHeader, encodeHeader, headerError, type LargeHeader } from '../large-collection.js';
import { type Dot, isSameDot, type Sibling, type VersionVector } from '../object.js';
import { clockWith, isData, type Subtotal } from './entries.js';
import {
  DOUBLE_BYTES,
  readClock,
  readDot,
  readMarkedEntries,
  readWholeDouble,
  writeClock,
  writeDot,
  writeDouble,
  writeMarkedEntries,
} from './entry-codec.js';
import { type MarkedEntries, NO_MARKED_ENTRIES } from './idle-actors.js';
import { isSubtotal } from './subtotals.js';

/** The encoded entries of an element of a small collection. An absent element has no visible value. */
export interface ElementHistory {
  readonly entries: Buffer;
  readonly isAbsent: boolean;
}

export type ElementHistories = ReadonlyMap<string, ElementHistory>;

export interface Named {
  readonly name: string;
}

/** Histories of elements that stay encoded, because a write does not concern them. */
interface Untouched {
  readonly count: number;
  readonly stretches: readonly Buffer[];
}

/** Stored by index, so append-only. Release 1.2.0 reads `merged` as `converted`. */
const BASE_KINDS = ['converted', 'partial', 'merged'] as const;

/** The small collection from which a large one has grown (`base.ts`). Dropped once `at` is settled. */
export interface Base {
  readonly at: number;
  /**
   * A `merged` base stems from concurrent versions, so rows may have entries that it has removed. So does a `partial`
   * one, which has only small versions that were absorbed after the original base had been dropped.
   */
  readonly kind: (typeof BASE_KINDS)[number];
  readonly bytes: Buffer;
}

/** The large collection that a deletion at the counter `at` has replaced. Dropped once that is settled. */
export interface Replaced {
  readonly at: number;
  readonly by: ActorId;
  readonly header: LargeHeader;
  readonly expiryMs: number;
  /** See `HiddenRows.isAwaiting`. */
  readonly isAwaiting: boolean;
}

export interface History {
  /**
   * The write by which the sibling is ordered among others. A string without one applies to whichever origin is newest.
   * A collection has one if its last write did not change the elements, or kept the element that `rootOf` of its
   * type finds.
   */
  readonly origin?: Dot | undefined;
  /** With the sibling's expiry, these two form its inherited TTL. */
  readonly born: number;
  readonly aheadMs: number;
  /** See `RevisedKey.reapedBefore`. */
  readonly reapedBefore?: number | undefined;
  /** The key's set TTLs, and the data of a string. */
  readonly own: MarkedEntries;
  /** For the clock in a collection's value. */
  readonly idleSince?: VersionVector | undefined;
  readonly elements?: ElementHistories | undefined;
  /** Further histories, which precede `elements`. See `historyOf`. */
  readonly untouched?: Untouched | undefined;
  readonly base?: Base | undefined;
  readonly replaced?: Replaced | undefined;
  /**
   * The header of a collection whose last element was removed, and which could not be deleted. It has no TTL to pass
   * on.
   */
  readonly isVacant?: boolean | undefined;
}

/** A sibling as it was before it expired. Unless it `isWhole`, its data is gone. */
export interface Expired {
  readonly sibling: Sibling;
  readonly isWhole: boolean;
  readonly endedMs: number;
}

/** Flags must not change. */
const HAS = {
  origin: 1,
  ahead: 2,
  reapedBefore: 4,
  entries: 8,
  idleSince: 16,
  elements: 32,
  base: 64,
  replaced: 128,
  ownSubtotal: 256,
} as const;
const IS_ROW = 512;
const IS_EXPIRED = 1024;
/** The tombstone of a row still has the data of its expired field. */
const KEEPS_FIELD = 2048;
const IS_VACANT = 4096;
/** The tombstone of a row has only the clock of its expired field. */
const IS_FREED = 8192;
const FLAGS_BYTES = 2;
/** After the flags, the count of entries, and the first entry's tag and actor. */
const FIRST_ROW_COUNTER_AT = FLAGS_BYTES + 3 + ACTOR_BYTES;
const DOT_BYTES = ACTOR_BYTES + 8;
const EXPIRED_BYTES = 4 + 1 + 1 + 8;
const EXPECTED_BYTES = 128;

export const NO_HISTORY: History = { born: 0, aheadMs: 0, own: NO_MARKED_ENTRIES };

/** `visible` is the value of a string. `dot` must not be above the sibling's dot, nor below any other of its actor. */
export function encodeHistory(history: History, dot: Dot, visible?: Buffer): Buffer {
  const { origin, born, aheadMs, reapedBefore, idleSince, elements, untouched, base, replaced } = history;
  const hasElements = elements !== undefined && elements.size + (untouched?.count ?? 0) > 0;
  const subtotal = history.own.entries
    .filter(isSubtotal)
    .find((each) => isSameDot(each.dot, dot) && isShort(each.total));
  const own = subtotal === undefined ? history.own : withoutSubtotal(history.own, subtotal);
  const flags =
    (origin ? HAS.origin : 0) |
    (aheadMs === 0 ? 0 : HAS.ahead) |
    (reapedBefore ? HAS.reapedBefore : 0) |
    (own.clock.size > 0 || own.entries.length > 0 ? HAS.entries : 0) |
    (idleSince?.size ? HAS.idleSince : 0) |
    (hasElements ? HAS.elements : 0) |
    (base ? HAS.base : 0) |
    (replaced ? HAS.replaced : 0) |
    (subtotal ? HAS.ownSubtotal : 0) |
    (history.isVacant ? IS_VACANT : 0);
  const to = new FieldWriter(
    untouched?.stretches.reduce((sum, { length }) => sum + length, 2 * EXPECTED_BYTES) ?? EXPECTED_BYTES,
  ).u16(flags);
  if (origin) writeDot(to, origin);
  to.u64(born);
  if (aheadMs !== 0) writeDouble(to, aheadMs);
  if (reapedBefore) to.u64(reapedBefore);
  // `addToOwnSubtotal` changes the visible value, so no assignment may refer to it.
  if ((flags & HAS.entries) !== 0) writeMarkedEntries(to, own, subtotal ? undefined : visible);
  if (idleSince?.size) writeClock(to, idleSince);
  if (hasElements) writeElementHistories(to, elements, untouched);
  if (base) to.u64(base.at).u8(BASE_KINDS.indexOf(base.kind)).bytes(base.bytes);
  if (replaced)
    writeDot(to, { actor: replaced.by, counter: replaced.at })
      .u64(replaced.expiryMs)
      .u8(Number(replaced.isAwaiting))
      .bytes(encodeHeader(replaced.header));
  if (subtotal) writeDouble(to.u64(subtotal.start), Number(subtotal.total));
  return to.finish();
}

/**
 * Undefined if the sibling has no valid history of a key. With `touched`, the other elements may be left `untouched`.
 */
export function historyOf({ dot, value, history }: Sibling, touched?: readonly Named[]): History | undefined {
  if (history === undefined || isRowHistory(history)) return undefined;
  return tryDecode(() => {
    const from = new FieldReader(history);
    const flags = from.u16();
    const origin = (flags & HAS.origin) === 0 ? undefined : readDot(from);
    const born = from.u64();
    const aheadMs = (flags & HAS.ahead) === 0 ? 0 : readWholeDouble(from);
    const reapedBefore = (flags & HAS.reapedBefore) === 0 ? undefined : from.u64();
    const stored = (flags & HAS.entries) === 0 ? NO_MARKED_ENTRIES : readMarkedEntries(from, value);
    const idleSince = (flags & HAS.idleSince) === 0 ? undefined : readClock(from);
    const areElementsLast = flags >= HAS.elements && flags < HAS.base;
    const split = touched && areElementsLast ? splitElementHistories(from.rest(), touched) : undefined;
    const elements = (flags & HAS.elements) === 0 ? undefined : (split?.elements ?? readElementHistories(from));
    const base = (flags & HAS.base) === 0 ? undefined : readBase(from);
    const replaced = (flags & HAS.replaced) === 0 ? undefined : readReplaced(from);
    const own = (flags & HAS.ownSubtotal) === 0 ? stored : withSubtotal(stored, dot, from);
    from.end();
    return {
      origin,
      born,
      aheadMs,
      reapedBefore,
      own,
      idleSince,
      elements,
      untouched: split?.untouched,
      base,
      replaced,
      isVacant: isVacant(history),
    };
  });
}

export function encodeRowHistory(entries: MarkedEntries, visible: Buffer | undefined, isFreed = false): Buffer {
  const keepsData = visible === undefined && entries.entries.some(isData);
  const to = new FieldWriter(EXPECTED_BYTES).u16(IS_ROW | (keepsData ? KEEPS_FIELD : 0) | (isFreed ? IS_FREED : 0));
  writeMarkedEntries(to, entries, visible);
  return to.finish();
}

/** Undefined if the sibling has no valid history of an element row. */
export function rowHistoryOf({ value, history }: Sibling): MarkedEntries | undefined {
  if (history === undefined || !isRowHistory(history)) return undefined;
  return tryDecode(() => readMarkedEntries(new FieldReader(history, FLAGS_BYTES), value));
}

export function writeElementHistories(to: FieldWriter, elements: ElementHistories, untouched?: Untouched): FieldWriter {
  to.u32(elements.size + (untouched?.count ?? 0));
  for (const stretch of untouched?.stretches ?? []) to.raw(stretch);
  for (const [name, { entries, isAbsent }] of elements) to.text(name).u8(Number(isAbsent)).bytes(entries);
  return to;
}

export function readElementHistories(from: FieldReader): ElementHistories {
  const elements = new Map<string, ElementHistory>();
  for (let left = from.u32(); left > 0; left--)
    elements.set(from.text(), { isAbsent: from.u8() === 1, entries: from.bytes() });
  return elements;
}

/**
 * Decodes only the touched histories, unless an element is absent: any write may drop those. Throws `MalformedFields`.
 */
function splitElementHistories(bytes: Buffer, touched: readonly Named[]): Pick<History, 'elements' | 'untouched'> {
  const elements = new Map<string, ElementHistory>();
  const stretches: Buffer[] = [];
  const count = new FieldReader(bytes).u32();
  let [start, at] = [4, 4];
  for (let left = count; left > 0; left--) {
    const nameEnd = at + 4 + readU32(bytes, at);
    const end = nameEnd + 5 + readU32(bytes, nameEnd + 1);
    if (end > bytes.length || bytes[nameEnd] !== 0) return { elements: readElementHistories(new FieldReader(bytes)) };
    for (let index = 0; index < touched.length; index++) {
      const { name } = touched[index];
      if (!isTextOf(name, bytes, at + 4, nameEnd)) continue;
      elements.set(name, { isAbsent: false, entries: partOf(bytes, nameEnd + 5, end) });
      stretches.push(partOf(bytes, start, at));
      start = end;
      break;
    }
    at = end;
  }
  if (at !== bytes.length) throw new MalformedFields('trailing bytes after the histories');
  stretches.push(partOf(bytes, start, at));
  return { elements, untouched: { count: count + 1 - stretches.length, stretches } };
}

export function isRowHistory(history: Buffer): boolean {
  return (flagsIn(history) & IS_ROW) !== 0;
}

export function keepsField(history: Buffer): boolean {
  return (flagsIn(history) & KEEPS_FIELD) !== 0;
}

export function isFreed(history: Buffer): boolean {
  return (flagsIn(history) & IS_FREED) !== 0;
}

export function isVacant(history: Buffer): boolean {
  return (flagsIn(history) & IS_VACANT) !== 0;
}

/** Whether the history has a base or a replaced header, which the key's leader must compare with the rows. */
export function refersToRows(history: Buffer): boolean {
  return (flagsIn(history) & (HAS.base | HAS.replaced)) !== 0;
}

/**
 * Whether the history holds only a creation time and set TTLs, so that a write to the elements can keep it as it is.
 */
export function holdsOnlyTtls(history: Buffer): boolean {
  return (flagsIn(history) & ~(HAS.ahead | HAS.entries)) === 0;
}

/** Returns the history without its origin, if the rest `holdsOnlyTtls`. */
export function ttlsOnly(history: Buffer): Buffer | undefined {
  const flags = flagsIn(history);
  if ((flags & ~(HAS.origin | HAS.ahead | HAS.entries)) !== 0) return undefined;
  if ((flags & HAS.origin) === 0) return history;
  if (history.length < FLAGS_BYTES + DOT_BYTES) return undefined;
  const rest = copyOf(history, DOT_BYTES);
  writeU16(rest, 0, flags & ~HAS.origin);
  return rest;
}

/** Whether the history holds only a creation time. */
export function isBare(history: Buffer): boolean {
  return (flagsIn(history) & ~HAS.ahead) === 0;
}

/** Whether it holds at most the histories of elements besides that. */
export function holdsOnlyElements(history: Buffer): boolean {
  return (flagsIn(history) & ~(HAS.ahead | HAS.elements)) === 0;
}

/** The write by which a collection's sibling is ordered among others. */
export function originOf({ dot, history }: Sibling): Dot {
  return (history && originIn(history)) ?? dot;
}

export function originIn(history: Buffer): Dot | undefined {
  return Number.isFinite(originCounterIn(history)) ? readDot(new FieldReader(history, FLAGS_BYTES)) : undefined;
}

/** The counter of the origin, or Infinity if there is none. */
export function originCounterIn(history: Buffer): number {
  const at = FLAGS_BYTES + ACTOR_BYTES;
  const hasOrigin = (flagsIn(history) & HAS.origin) !== 0 && history.length >= at + 8;
  return hasOrigin ? readU64(history, at) : Number.POSITIVE_INFINITY;
}

/** Whether this is the history of an element row, and knows of no write above the counter `upTo`. */
export function isRowHistoryUpTo(history: Buffer, upTo: number): boolean {
  if (!isRowHistory(history) || history.length < FIRST_ROW_COUNTER_AT + 8) return false;
  // The first entry nearly always decides.
  if (readU16(history, FLAGS_BYTES) === 0 || readU64(history, FIRST_ROW_COUNTER_AT) > upTo) return false;
  const entries = tryDecode(() => readMarkedEntries(new FieldReader(history, FLAGS_BYTES), Buffer.alloc(0)));
  return entries !== undefined && Math.max(...entries.clock.values()) <= upTo;
}

/**
 * Returns a copy of a string's history with `by` added to the subtotal of the sibling's actor, or undefined if that
 * needs decoding.
 */
export function addToOwnSubtotal(history: Buffer, by: number): Buffer | undefined {
  if ((flagsIn(history) & (HAS.ownSubtotal | IS_EXPIRED)) !== HAS.ownSubtotal || history.length < DOUBLE_BYTES)
    return undefined;
  const at = history.length - DOUBLE_BYTES;
  const total = history.readDoubleLE(at) + by;
  if (!(Math.abs(total) <= SAFE_MAX)) return undefined;
  const added = copyOf(history);
  added.writeDoubleLE(total, at);
  return added;
}

/** Returns the history of the tombstone that replaces an expired sibling. */
export function encodeExpired({ sibling: { kind = 0, value, history }, isWhole, endedMs }: Expired): Buffer {
  assert(history !== undefined, 'only a sibling with a history is kept after its expiry');
  const to = new FieldWriter(history.length + value.length + EXPIRED_BYTES);
  to.u16(flagsIn(history) | IS_EXPIRED).raw(history.subarray(FLAGS_BYTES));
  return to.raw(value).u32(value.length).u8(kind).u8(Number(isWhole)).u64(endedMs).finish();
}

/** Undefined unless the sibling is the tombstone of an expired value with a history. */
export function decodeExpired({ dot, expiryMs, history }: Sibling): Expired | undefined {
  if (history === undefined || !isExpired(history)) return undefined;
  const end = history.length - EXPIRED_BYTES;
  const start = end - readU32(history, end);
  const [kind, value] = [history[end + 4] || undefined, history.subarray(start, end)];
  if (start < FLAGS_BYTES || valueError(kind ?? 0, value) !== undefined) return undefined;
  const sibling = {
    dot,
    tombstone: false,
    ...(kind && { kind }),
    expiryMs,
    value,
    history: history.subarray(0, start),
  };
  return { sibling, isWhole: history[end + 5] === 1, endedMs: readU64(history, end + 6) };
}

/** When the value in this history expired, if it is still kept whole. */
export function keptSinceMs(history: Buffer): number | undefined {
  return isExpired(history) && history[history.length - 9] === 1 ? readU64(history, history.length - 8) : undefined;
}

/** Whether this is the history of an expired header that is still kept whole. */
export function keepsHeader(history: Buffer): boolean {
  return keptSinceMs(history) !== undefined && history[history.length - 10] === LARGE;
}

function isExpired(history: Buffer): boolean {
  return (flagsIn(history) & IS_EXPIRED) !== 0 && history.length >= FLAGS_BYTES + EXPIRED_BYTES;
}

function flagsIn(history: Buffer): number {
  return history.length < FLAGS_BYTES ? IS_ROW : readU16(history, 0);
}

function isShort(total: string): boolean {
  return Math.abs(Number(total)) <= SAFE_MAX && `${Math.trunc(Number(total))}` === total;
}

function withoutSubtotal({ clock, idleSince, entries }: MarkedEntries, subtotal: Subtotal): MarkedEntries {
  const rest = new Map(clock);
  rest.delete(subtotal.dot.actor);
  return { clock: rest, idleSince, entries: entries.filter((entry) => entry !== subtotal) };
}

function withSubtotal({ clock, idleSince, entries }: MarkedEntries, dot: Dot, from: FieldReader): MarkedEntries {
  const subtotal: Subtotal = { kind: 'subtotal', dot, start: from.u64(), total: `${readWholeDouble(from)}` };
  return { clock: clockWith(clock, [subtotal]), idleSince, entries: [...entries, subtotal] };
}

function readBase(from: FieldReader): Base {
  return { at: from.u64(), kind: BASE_KINDS[from.u8()] ?? 'converted', bytes: from.bytes() };
}

function readReplaced(from: FieldReader): Replaced {
  const [dot, expiryMs, isAwaiting, header] = [readDot(from), from.u64(), from.u8() === 1, from.bytes()];
  const error = headerError(header);
  if (error !== undefined) throw new MalformedFields(error);
  return { at: dot.counter, by: dot.actor, expiryMs, isAwaiting, header: decodeHeader(header) };
}
