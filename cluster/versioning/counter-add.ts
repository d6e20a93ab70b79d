/**
 * HOT PATH. Increments an encoded counter (layout in `counter.ts`) without decoding it. Handles only safe integers and
 * actors that already appear in the counter, which covers nearly all increments.
 */

import { allocBytes } from '../bytes/short-bytes.js';
import { copyShort, readWord } from '../bytes/words.js';
import { ACTOR_BYTES } from './actor.js';

/** Size limits within which numbers, and the sum of two of them, are safe integers. */
const SAFE_DIGITS = 15;
const SAFE_BYTES = 6;
const SAFE_MAX = 10 ** SAFE_DIGITS - 1;
const TOTAL_MAX = 2 ** (8 * SAFE_BYTES) - 1;
/** Size of the fixed fields, from the scale through the expiry timestamp. */
const HEADER_BYTES = 2 + ACTOR_BYTES + 8 + 8;
const MINUS = 0x2d;
const ZERO = 0x30;

/**
 * Returns a copy of the valid counter in `bytes[start .. end)` with `by` added for `actor` (8 bytes), encoded as by
 * `encodeCounter`. Returns undefined if the fast path does not apply.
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

/** Parses a decimal integer. Returns undefined if the text is not an integer or has too many digits. */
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

/** Returns the end offset of the variable-length number at `at` (see `units.ts`). */
function endOf(bytes: Buffer, at: number): number {
  return at + 1 + (bytes[at] & 0x7f);
}

function isActor(bytes: Buffer, at: number, actor: Buffer): boolean {
  return readWord(bytes, at) === readWord(actor, 0) && readWord(bytes, at + 4) === readWord(actor, 4);
}
