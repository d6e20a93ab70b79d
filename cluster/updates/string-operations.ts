/** The operations that compute a new string from the old one. */
import { FieldWriter } from '../bytes/byte-fields.js';
import { type Comparison, isMet, readComparison, writeComparison } from './comparison.js';
import { type Operate, type Operation, onString, operate, type StringOutcome } from './operation.js';

const NOTHING = Buffer.alloc(0);

/** `APPEND`: adds the value at the end. The result may have `bytesMax` bytes. The answer is the new length. */
export function appendChange(value: Buffer, bytesMax: number): Operate {
  return operate(1, new FieldWriter(value.length + 8).bytes(value).u32(bytesMax));
}

export const APPEND: Operation = onString(
  (args) => ({ added: args.bytes(), bytesMax: args.u32() }),
  ({ bytesMax }) => bytesMax,
  (value, { added, bytesMax }): StringOutcome => {
    const length = (value?.length ?? 0) + added.length;
    if (length > bytesMax) {
      return { refusal: `value would be ${length} bytes long; at most ${bytesMax} are allowed` };
    }
    const answer = integerAnswer(length);
    if (value === undefined) return { written: added, answer };
    return { written: added.length === 0 ? undefined : Buffer.concat([value, added]), answer };
  },
);

/**
 * `SETRANGE`: overwrites the string from `offset` on with the value, which is not empty. The answer is the new length.
 */
export function setRangeChange(offset: number, value: Buffer): Operate {
  return operate(2, new FieldWriter(value.length + 8).u32(offset).bytes(value));
}

export const SETRANGE: Operation = onString(
  (args) => ({ offset: args.u32(), over: args.bytes() }),
  ({ offset, over }) => offset + over.length,
  (value, { offset, over }) => {
    const written = lengthened(value, offset + over.length);
    over.copy(written, offset);
    return { written, answer: integerAnswer(written.length) };
  },
);

/** `SETBIT`: bit 0 is the highest of the first byte. The answer is the old bit. */
export function setBitChange(offset: number, bit: 0 | 1): Operate {
  return operate(3, new FieldWriter().u64(offset).u8(bit));
}

export const SETBIT: Operation = onString(
  (args) => ({ offset: args.u64(), bit: args.u8() }),
  ({ offset }) => Math.floor(offset / 8) + 1,
  (value, { offset, bit }) => {
    const at = Math.floor(offset / 8);
    const mask = 0x80 >> (offset % 8);
    const byte = value?.[at] ?? 0;
    const answer = integerAnswer((byte & mask) === 0 ? 0 : 1);
    const changed = bit === 1 ? byte | mask : byte & ~mask;
    if (value !== undefined && at < value.length && changed === byte) return { written: undefined, answer };
    const written = lengthened(value, at + 1);
    written[at] = changed;
    return { written, answer };
  },
);

/** `GETDEL`: deletes the key with all its siblings. The answer is the old value, or nothing. */
export const GETDEL_CHANGE: Operate = operate(4, new FieldWriter(0));

export const GETDEL: Operation = onString(
  () => undefined,
  () => 0,
  (value) => ({ written: value && 'deleted', answer: value }),
);

/** `DELEX` and `DELIFEQ`: deletes the key if its value is as the comparison wants it. The answer is how many keys it has deleted. */
export function deleteIfChange(comparison: Comparison): Operate {
  return operate(7, writeComparison(new FieldWriter(comparison.to.length + 5), comparison));
}

export const DELETE_IF: Operation = onString(
  readComparison,
  () => 0,
  (value, comparison) => {
    const met = isMet(comparison, value);
    if (typeof met === 'string') return { refusal: met };
    const deletes = met && value !== undefined;
    return { written: deletes ? 'deleted' : undefined, answer: integerAnswer(deletes ? 1 : 0) };
  },
);

/** A copy of the value, extended with zeros to that length. */
function lengthened(value: Buffer = NOTHING, length: number): Buffer {
  const longer = Buffer.alloc(Math.max(value.length, length));
  value.copy(longer);
  return longer;
}

/** An answer that is one safe integer, as decimal digits. */
function integerAnswer(value: number): Buffer {
  return Buffer.from(`${value}`, 'latin1');
}
