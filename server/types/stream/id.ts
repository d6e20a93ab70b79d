/**
 * Stream entry IDs: a time in ms and a sequence number, held as a 16-byte big-endian binary string so that string order
 * is ID order.
 */
import { textOf, writeText } from '../../../cluster/bytes/short-bytes.js';

const PART_BYTES = 8;
const PART_MAX = 2n ** 64n - 1n;
/** Redis rejects longer IDs. */
const TEXT_BYTES_MAX = 127;
/** The number syntax of C's `strtoull`. */
const NUMBER = /^[ \t-\r]*([+-]?)(\d+)$/;
/**
 * Each position in a key's preference list has its own range of sequence numbers, so that nodes on both sides of a
 * network partition generate different IDs. The first node counts from 0, as Redis does.
 */
const SEQUENCES_PER_NODE = 2n ** 32n;

const scratch = Buffer.alloc(2 * PART_BYTES);
const scratchView = new DataView(scratch.buffer, scratch.byteOffset, scratch.length);

export const LOWEST_ID = '\0'.repeat(2 * PART_BYTES);
export const HIGHEST_ID = '\xff'.repeat(2 * PART_BYTES);
export const INVALID_ID = 'ERR Invalid stream ID specified as stream command argument';

export function idOf(ms: bigint, number: bigint): string {
  scratchView.setBigUint64(0, ms);
  scratchView.setBigUint64(PART_BYTES, number);
  return textOf(scratch);
}

export function partsOf(id: string): readonly [ms: bigint, number: bigint] {
  writeText(id, scratch, 0);
  return [scratchView.getBigUint64(0), scratchView.getBigUint64(PART_BYTES)];
}

/** Formats an ID for clients as `ms-sequence`. */
export function idText(id: string): string {
  return `${partText(id, 0)}-${partText(id, PART_BYTES)}`;
}

function partText(id: string, at: number): string {
  const high = uint32At(id, at);
  // Fast path: avoid BigInt for values below 2^53.
  if (high < 2 ** 21) return `${high * 2 ** 32 + uint32At(id, at + 4)}`;
  return String((BigInt(high) << 32n) + BigInt(uint32At(id, at + 4)));
}

function uint32At(id: string, at: number): number {
  let value = 0;
  for (let i = at; i < at + 4; i++) value = value * 256 + id.charCodeAt(i);
  return value;
}

/** Returns the next ID, or undefined on overflow. */
function idAfter(id: string): string | undefined {
  if (id === HIGHEST_ID) return undefined;
  const [ms, number] = partsOf(id);
  return number === PART_MAX ? idOf(ms + 1n, 0n) : idOf(ms, number + 1n);
}

/** Returns the previous ID, or undefined on underflow. */
function idBefore(id: string): string | undefined {
  if (id === LOWEST_ID) return undefined;
  const [ms, number] = partsOf(id);
  return number === 0n ? idOf(ms - 1n, PART_MAX) : idOf(ms, number - 1n);
}

/** Generates an ID greater than `last` for `XADD *`. `position` is this node's index in the key's preference list. */
export function idAt(nowMs: number, last: string, position: number): string | undefined {
  // Only times above 2^53 are rounded, and those are far in the future.
  const sinceMs = nowMs - (uint32At(last, 0) * 2 ** 32 + uint32At(last, 4));
  const next = sinceMs > 0 ? 0 : uint32At(last, 12) + 1;
  if (sinceMs > 0 || (sinceMs === 0 && uint32At(last, 8) === position && next < 2 ** 32)) {
    scratchView.setUint32(0, nowMs / 2 ** 32);
    scratchView.setUint32(4, nowMs);
    scratchView.setUint32(8, position);
    scratchView.setUint32(12, next);
    return textOf(scratch);
  }
  const [lastMs, lastNumber] = partsOf(last);
  const floor = BigInt(position) * SEQUENCES_PER_NODE;
  if (lastNumber < floor) return idOf(lastMs, floor);
  if (lastNumber + 1n < floor + SEQUENCES_PER_NODE) return idOf(lastMs, lastNumber + 1n);
  return lastMs === PART_MAX ? idAfter(last) : idOf(lastMs + 1n, floor);
}

/**
 * Generates an ID for `XADD ms-*`, greater than `last` unless `ms` is too old. Returns undefined if the sequence
 * numbers are exhausted.
 */
export function idWithin(ms: bigint, last: string, position: number): string | undefined {
  const [lastMs, lastNumber] = partsOf(last);
  const floor = BigInt(position) * SEQUENCES_PER_NODE;
  if (ms !== lastMs) return idOf(ms, floor);
  if (lastNumber === PART_MAX) return undefined;
  return idOf(ms, lastNumber < floor ? floor : lastNumber + 1n);
}

/** Parses an ID argument, or returns undefined if it is invalid. `defaultSequence` applies if only a time is given. */
export function parseId(argument: Buffer, defaultSequence = 0n): string | undefined {
  if (argument.length > TEXT_BYTES_MAX) return undefined;
  const text = textUpToZero(argument);
  const dash = text.indexOf('-');
  const ms = parsePart(dash < 0 ? text : text.slice(0, dash));
  const number = dash < 0 ? defaultSequence : parsePart(text.slice(dash + 1));
  return ms === undefined || number === undefined ? undefined : idOf(ms, number);
}

/** Parses `ms-*` and returns the time, or undefined for any other form. */
export function parseAutoSequenceId(argument: Buffer): bigint | undefined {
  const text = argument.length > TEXT_BYTES_MAX ? '' : textUpToZero(argument);
  const dash = text.indexOf('-');
  return dash >= 0 && text.slice(dash + 1) === '*' ? parsePart(text.slice(0, dash)) : undefined;
}

/** Redis parses IDs as NUL-terminated C strings. */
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
  // Redis rejects values that parse as negative 64-bit integers. Other negative values wrap around, as in `strtoull`.
  const isPlain = /^-[1-9]/.test(text) && value <= 2n ** 63n;
  return isPlain ? undefined : BigInt.asUintN(64, -value);
}

/**
 * Parses a range bound: `-`, `+`, an ID, or `(` and an ID for an exclusive bound. Returns an error message if it is
 * invalid.
 */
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
