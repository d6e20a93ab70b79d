/** HOT PATH. The operations that compute a new string from the old one. */
import { FieldWriter } from '../bytes/byte-fields.js';
import { type Comparison, isMet, readComparison, writeComparison } from './comparison.js';
import { type Operation, type OperationUpdate, operate, type StringOutcome, stringOperation } from './operation.js';

const EMPTY = Buffer.alloc(0);

/** `APPEND`: responds with the new length. Fails if the result would exceed `bytesMax`. */
export function appendUpdate(value: Buffer, bytesMax: number): OperationUpdate {
  return operate(1, new FieldWriter(value.length + 8).bytes(value).u32(bytesMax));
}

export const APPEND: Operation = stringOperation(
  (args) => ({ added: args.bytes(), bytesMax: args.u32() }),
  ({ bytesMax }) => bytesMax,
  (value, { added, bytesMax }): StringOutcome => {
    const length = (value?.length ?? 0) + added.length;
    if (length > bytesMax) {
      return { refusal: `value would be ${length} bytes long; at most ${bytesMax} are allowed` };
    }
    const response = encodeInteger(length);
    if (value === undefined) return { written: added, response };
    return { written: added.length === 0 ? undefined : Buffer.concat([value, added]), response };
  },
);

/** `SETRANGE`: writes the non-empty `value` at `offset`, and responds with the new length. */
export function setRangeUpdate(offset: number, value: Buffer): OperationUpdate {
  return operate(2, new FieldWriter(value.length + 8).u32(offset).bytes(value));
}

export const SETRANGE: Operation = stringOperation(
  (args) => ({ offset: args.u32(), patch: args.bytes() }),
  ({ offset, patch }) => offset + patch.length,
  (value, { offset, patch }) => {
    const written = zeroPadded(value, offset + patch.length);
    patch.copy(written, offset);
    return { written, response: encodeInteger(written.length) };
  },
);

/** `SETBIT`: responds with the old bit. Bit 0 is the most significant bit of the first byte. */
export function setBitUpdate(offset: number, bit: 0 | 1): OperationUpdate {
  return operate(3, new FieldWriter().u64(offset).u8(bit));
}

export const SETBIT: Operation = stringOperation(
  (args) => ({ offset: args.u64(), bit: args.u8() }),
  ({ offset }) => Math.floor(offset / 8) + 1,
  (value, { offset, bit }) => {
    const at = Math.floor(offset / 8);
    const mask = 0x80 >> (offset % 8);
    const byte = value?.[at] ?? 0;
    const response = encodeInteger((byte & mask) === 0 ? 0 : 1);
    const changed = bit === 1 ? byte | mask : byte & ~mask;
    if (value !== undefined && at < value.length && changed === byte) return { written: undefined, response };
    const written = zeroPadded(value, at + 1);
    written[at] = changed;
    return { written, response };
  },
);

/** `GETDEL`: deletes all siblings of the key, and responds with the old value, if any. */
export const GETDEL_UPDATE: OperationUpdate = operate(4, new FieldWriter(0));

export const GETDEL: Operation = stringOperation(
  () => undefined,
  () => 0,
  (value) => ({ written: value && 'deleted', response: value }),
);

/** `DELEX` and `DELIFEQ`: deletes the key if the comparison holds, and responds with the number of keys deleted. */
export function deleteIfUpdate(comparison: Comparison): OperationUpdate {
  return operate(7, writeComparison(new FieldWriter(comparison.to.length + 5), comparison));
}

export const DELETE_IF: Operation = stringOperation(
  readComparison,
  () => 0,
  (value, comparison) => {
    const met = isMet(comparison, value);
    if (typeof met === 'string') return { refusal: met };
    const deletes = met && value !== undefined;
    return { written: deletes ? 'deleted' : undefined, response: encodeInteger(deletes ? 1 : 0) };
  },
);

/** Returns a copy of the value, zero-padded to at least `length` bytes. */
function zeroPadded(value: Buffer = EMPTY, length: number): Buffer {
  const longer = Buffer.alloc(Math.max(value.length, length));
  value.copy(longer);
  return longer;
}

/** Encodes a safe integer response as decimal digits. */
function encodeInteger(value: number): Buffer {
  return Buffer.from(`${value}`, 'latin1');
}
