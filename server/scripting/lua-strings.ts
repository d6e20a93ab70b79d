/**
 * HOT PATH. Copies of the short Lua strings, and texts of the numbers, that scripts pass to commands again and again.
 */
import { bytesOfText, copyOf } from '../../cluster/bytes/short-bytes.js';
import { doubleText } from '../protocol/resp/number-text.js';

/** The scripts of a job queue use hundreds of constants, and two that share a slot are copied at every use. */
const SLOTS = 2048;
const NUMBER_SLOTS = 64;
const SLOT_WORDS = 16;
const WORD_BYTES = 4;

/** Each slot has a string's length and then its bytes, which compare faster as words. */
const words = new Int32Array(SLOTS * SLOT_WORDS);
const copies = new Array<Buffer>(SLOTS).fill(Buffer.alloc(0));
const numbers = new Float64Array(NUMBER_SLOTS).fill(Number.NaN);
const numberTexts = new Array<Buffer>(NUMBER_SLOTS).fill(Buffer.alloc(0));

/** `bytes` and `view` cover the same memory, and `hash` is Lua's. The result is shared and must not be modified. */
export function sharedString(bytes: Buffer, view: DataView, start: number, length: number, hash: number): Buffer {
  if (length >= (SLOT_WORDS - 1) * WORD_BYTES) return copyOf(bytes, start, start + length);
  const slot = hash & (SLOTS - 1);
  let at = slot * SLOT_WORDS;
  let difference = words[at] ^ length;
  words[at++] = length;
  for (let done = 0; done < length; done += WORD_BYTES) {
    // The shift drops what follows the string. Strings are aligned, so their last word lies within the memory.
    const word = view.getInt32(start + done, true) << (8 * Math.max(0, done + WORD_BYTES - length));
    difference |= words[at] ^ word;
    words[at++] = word;
  }
  if (difference !== 0) copies[slot] = copyOf(bytes, start, start + length);
  return copies[slot];
}

/** The text of a number as a command's argument, in which -0 is 0. The result is shared and must not be modified. */
export function sharedNumber(value: number): Buffer {
  const slot = value & (NUMBER_SLOTS - 1);
  if (numbers[slot] !== value) {
    numbers[slot] = value;
    numberTexts[slot] = bytesOfText(doubleText(value + 0));
  }
  return numberTexts[slot];
}
