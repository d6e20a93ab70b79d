/**
 * HOT PATH. Adds to an encoded counter (`counter.ts` draws it) without decoding it. Only for whole numbers that are safe
 * integers, and an actor that has added to the counter before: that is, for nearly all increments.
 */

import { allocBytes } from '../bytes/short-bytes.js';
import { copyShort, readWord } from '../bytes/words.js';
import { ACTOR_BYTES } from './actor.js';

/** Numbers of so many digits or bytes are safe integers, and so are their sums with one another. */
const SAFE_DIGITS = 15;
const SAFE_BYTES = 6;
const SAFE_MAX = 10 ** SAFE_DIGITS - 1;
const TOTAL_MAX = 2 ** (8 * SAFE_BYTES) - 1;
/** From the scale to the expiry. */
const HEADER_BYTES = 2 + ACTOR_BYTES + 8 + 8;
const MINUS = 0x2d;
const ZERO = 0x30;

/**
 * The counter in `bytes[start .. end)` after `actor` (8 bytes) has added `by`, as `encodeCounter` writes it. It must be
 * valid. Undefined: it is not that simple.
 */
export function addToCounter(bytes: Buffer, start: number, end: number, actor: Buffer, by: number): Buffer | undefined {
  const header = start + 1 + bytes[start];
  const before = safeInteger(bytes, start + 1, header);
  if (before === undefined || bytes[header] !== 0) return undefined;
  const sum = before + by;
  if (Math.abs(by) > SAFE_MAX || Math.abs(sum) > SAFE_MAX) return undefined;
  let at = endOf(bytes, header + HEADER_BYTES);
  let left = bytes[at++];
  while (left > 0 && !isActor(bytes, at, actor)) {
    at = endOf(bytes, endOf(bytes, at + ACTOR_BYTES));
    left--;
  }
  if (left === 0) return undefined;
  const addedAt = at + ACTOR_BYTES;
  const totalAt = by >= 0 ? addedAt : endOf(bytes, addedAt);
  const totalEnd = endOf(bytes, totalAt);
  if (totalEnd - totalAt - 1 > SAFE_BYTES) return undefined;
  let total = Math.abs(by);
  for (let i = totalAt + 1, unit = 1; i < totalEnd; i++, unit *= 256) total += bytes[i] * unit;
  if (total > TOTAL_MAX) return undefined;

  const text = `${sum}`;
  let totalBytes = 0;
  for (let rest = total; rest > 0; rest = Math.floor(rest / 256)) totalBytes++;
  const after = allocBytes(1 + text.length + (totalAt - header) + 1 + totalBytes + (end - totalEnd));
  after[0] = text.length;
  for (let i = 0; i < text.length; i++) after[1 + i] = text.charCodeAt(i);
  let to = 1 + text.length;
  copyShort(bytes, header, after, to, totalAt - header);
  to += totalAt - header;
  after[to++] = totalBytes;
  for (let rest = total; rest > 0; rest = Math.floor(rest / 256)) after[to++] = rest % 256;
  copyShort(bytes, totalEnd, after, to, end - totalEnd);
  return after;
}

/** The integer that the text shows. Undefined if it has too many digits, or is no integer. */
export function safeInteger(bytes: Buffer, start = 0, end = bytes.length): number | undefined {
  const first = bytes[start] === MINUS ? start + 1 : start;
  if (end <= first || end - first > SAFE_DIGITS) return undefined;
  let value = 0;
  for (let at = first; at < end; at++) {
    const digit = bytes[at] - ZERO;
    if (digit < 0 || digit > 9) return undefined;
    value = value * 10 + digit;
  }
  return first === start ? value : -value;
}

/** Where the number of a counter ends (`units.ts`). */
function endOf(bytes: Buffer, at: number): number {
  return at + 1 + (bytes[at] & 0x7f);
}

function isActor(bytes: Buffer, at: number, actor: Buffer): boolean {
  return readWord(bytes, at) === readWord(actor, 0) && readWord(bytes, at + 4) === readWord(actor, 4);
}
