/**
 * Ids of a stream's entries: a time in ms and a number within it, as 16 big-endian bytes in a binary string. So their order is that of the
 * strings.
 */
import { textOf, writeText } from '../../cluster/bytes/short-bytes.js';

const PART_BYTES = 8;
const PART_MAX = 2n ** 64n - 1n;
/** Redis reads no longer ones. */
const TEXT_BYTES_MAX = 127;
/** As `strtoull` of C reads numbers. */
const NUMBER = /^[ \t-\r]*([+-]?)(\d+)$/;
/**
 * Each place among the nodes of a key has so many numbers within a ms. So entries that two nodes add at once, while they can't see each
 * other, get different ids. The first node counts from 0, as Redis does.
 */
const NUMBERS_A_PLACE = 2n ** 32n;

const draft = Buffer.alloc(2 * PART_BYTES);
const draftView = new DataView(draft.buffer, draft.byteOffset, draft.length);

export const LOWEST_ID = '\0'.repeat(2 * PART_BYTES);
export const HIGHEST_ID = '\xff'.repeat(2 * PART_BYTES);
export const INVALID_ID = 'ERR Invalid stream ID specified as stream command argument';

export function idOf(ms: bigint, number: bigint): string {
  draftView.setBigUint64(0, ms);
  draftView.setBigUint64(PART_BYTES, number);
  return textOf(draft);
}

export function partsOf(id: string): readonly [ms: bigint, number: bigint] {
  writeText(id, draft, 0);
  return [draftView.getBigUint64(0), draftView.getBigUint64(PART_BYTES)];
}

/** As clients see it: `ms-number`. */
export function idText(id: string): string {
  return `${partText(id, 0)}-${partText(id, PART_BYTES)}`;
}

function partText(id: string, at: number): string {
  const high = quarter(id, at);
  // A number is faster, and exact below 2^53.
  if (high < 2 ** 21) return `${high * 2 ** 32 + quarter(id, at + 4)}`;
  return String((BigInt(high) << 32n) + BigInt(quarter(id, at + 4)));
}

function quarter(id: string, at: number): number {
  let value = 0;
  for (let i = at; i < at + 4; i++) value = value * 256 + id.charCodeAt(i);
  return value;
}

/** Undefined: there is none. */
function idAfter(id: string): string | undefined {
  if (id === HIGHEST_ID) return undefined;
  const [ms, number] = partsOf(id);
  return number === PART_MAX ? idOf(ms + 1n, 0n) : idOf(ms, number + 1n);
}

/** Undefined: there is none. */
function idBefore(id: string): string | undefined {
  if (id === LOWEST_ID) return undefined;
  const [ms, number] = partsOf(id);
  return number === 0n ? idOf(ms - 1n, PART_MAX) : idOf(ms, number - 1n);
}

/** The id of a new entry at this time, behind `last`. `place`: that of the adding node among those of the key. */
export function idAt(nowMs: number, last: string, place: number): string | undefined {
  // Only times above 2^53 are rounded, and those are far in the future.
  const sinceMs = nowMs - (quarter(last, 0) * 2 ** 32 + quarter(last, 4));
  const next = sinceMs > 0 ? 0 : quarter(last, 12) + 1;
  if (sinceMs > 0 || (sinceMs === 0 && quarter(last, 8) === place && next < 2 ** 32)) {
    draftView.setUint32(0, nowMs / 2 ** 32);
    draftView.setUint32(4, nowMs);
    draftView.setUint32(8, place);
    draftView.setUint32(12, next);
    return textOf(draft);
  }
  const [lastMs, lastNumber] = partsOf(last);
  const floor = BigInt(place) * NUMBERS_A_PLACE;
  if (lastNumber < floor) return idOf(lastMs, floor);
  if (lastNumber + 1n < floor + NUMBERS_A_PLACE) return idOf(lastMs, lastNumber + 1n);
  return lastMs === PART_MAX ? idAfter(last) : idOf(lastMs + 1n, floor);
}

/** The id of a new entry whose time is given. It is behind `last` if the time allows it. Undefined: there is none. */
export function idWithin(ms: bigint, last: string, place: number): string | undefined {
  const [lastMs, lastNumber] = partsOf(last);
  const floor = BigInt(place) * NUMBERS_A_PLACE;
  if (ms !== lastMs) return idOf(ms, floor);
  if (lastNumber === PART_MAX) return undefined;
  return idOf(ms, lastNumber < floor ? floor : lastNumber + 1n);
}

/** An id as clients write it. Undefined: it is none. `missing`: the number of one that has only a time. */
export function parseId(argument: Buffer, missing = 0n): string | undefined {
  if (argument.length > TEXT_BYTES_MAX) return undefined;
  const text = textUpToZero(argument);
  const dash = text.indexOf('-');
  const ms = parsePart(dash < 0 ? text : text.slice(0, dash));
  const number = dash < 0 ? missing : parsePart(text.slice(dash + 1));
  return ms === undefined || number === undefined ? undefined : idOf(ms, number);
}

/** The time of `ms-*`. Undefined: it is something else. */
export function parseOpenId(argument: Buffer): bigint | undefined {
  const text = argument.length > TEXT_BYTES_MAX ? '' : textUpToZero(argument);
  const dash = text.indexOf('-');
  return dash >= 0 && text.slice(dash + 1) === '*' ? parsePart(text.slice(0, dash)) : undefined;
}

/** Redis reads ids as strings of C. */
function textUpToZero(argument: Buffer): string {
  const text = argument.toString('latin1');
  const end = text.indexOf('\0');
  return end < 0 ? text : text.slice(0, end);
}

function parsePart(text: string): bigint | undefined {
  const [, sign, digits] = NUMBER.exec(text) ?? [];
  if (digits === undefined) return undefined;
  const value = BigInt(digits);
  if (value > PART_MAX) return undefined;
  if (sign !== '-') return value;
  // Those that Redis knows as negative are none; `strtoull` turns the others around.
  const isPlain = /^-[1-9]/.test(text) && value <= 2n ** 63n;
  return isPlain ? undefined : BigInt.asUintN(64, -value);
}

/** The first or the last id of a range: `-`, `+`, an id, or `(` and one that is not in it. Returns the text of an error. */
export function parseBound(argument: Buffer, isStart: boolean): { readonly id: string } | string {
  const text = argument.toString('latin1');
  if (text === '-') return { id: LOWEST_ID };
  if (text === '+') return { id: HIGHEST_ID };
  const isExcluded = text.length > 1 && text.startsWith('(');
  const id = parseId(isExcluded ? argument.subarray(1) : argument, isStart ? 0n : PART_MAX);
  if (id === undefined) return INVALID_ID;
  const bound = !isExcluded ? id : isStart ? idAfter(id) : idBefore(id);
  if (bound === undefined) return `ERR invalid ${isStart ? 'start' : 'end'} ID for the interval`;
  return { id: bound };
}
