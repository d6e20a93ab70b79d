/** Bit-level string commands: `GETBIT`, `SETBIT`, `BITCOUNT` and `BITPOS`. */

import { setBitUpdate } from '../../../cluster/updates/string-operations.js';
import { checkKey, checkLength } from '../arguments/key-argument.js';
import { integerOf, keyword, parseInt64 } from '../arguments/words.js';
import type { CommandRow, Handler } from '../command.js';
import { fail, NOT_AN_INTEGER, SYNTAX_ERROR } from '../command-error.js';
import { integerResponse, readPartOfString, updateKey } from '../single-key.js';
import { type IndexRange, indexRange, isReversed } from '../strings/index-range.js';
import { parseBitOffset } from './bit-offset.js';
import { bitAt, countBits, findBit } from './bit-search.js';

/** Returns the selected bit offsets of a value, or undefined if there are none. */
type RangeIn = (value: Buffer) => IndexRange | undefined;

const getBit: Handler = (call) => {
  const { server, args } = call;
  const offset = parseBitOffset(server, args[2]);
  readPartOfString(call, (value) => (value === undefined ? 0 : bitAt(value, offset)));
};

const setBit: Handler = (call) => {
  const { server, args } = call;
  const offset = parseBitOffset(server, args[2]);
  const bit = parseInt64(args[3]);
  if (bit !== 0n && bit !== 1n) fail('ERR bit is not an integer or out of range');
  checkKey(call, args[1]);
  checkLength(call, Math.floor(offset / 8) + 1);
  updateKey(call, setBitUpdate(offset, bit === 1n ? 1 : 0), integerResponse);
};

const bitCount: Handler = (call) => {
  const { args } = call;
  const rangeIn = args.length === 2 ? fullRange : countedRange(args);
  readPartOfString(call, (value) => {
    if (value === undefined) return 0;
    const range = rangeIn(value);
    return range === undefined ? 0 : countBits(value, range);
  });
};

/** Parses the range of `BITCOUNT key start end [unit]`. */
function countedRange(args: readonly Buffer[]): RangeIn {
  if (args.length !== 4 && args.length !== 5) fail(SYNTAX_ERROR);
  const [start, end] = [parseInt64(args[2]), parseInt64(args[3])];
  if (start === undefined || end === undefined) fail(NOT_AN_INTEGER);
  const unitBits = args.length === 5 ? unitOf(args[4]) : 8;
  if (unitBits === undefined) fail(SYNTAX_ERROR);
  return ({ length }) => (isReversed(start, end) ? undefined : bitRange(start, end, length, unitBits));
}

const bitPos: Handler = (call) => {
  const { args } = call;
  const wanted = integerOf(args[2]);
  if (wanted !== 0n && wanted !== 1n) fail('ERR The bit argument must be 1 or 0.');
  const bit = wanted === 1n ? 1 : 0;
  const rangeIn = args.length === 3 ? fullRange : searchedRange(args);
  readPartOfString(call, (value) => {
    // A missing key is treated as an infinite run of zeros.
    if (value === undefined) return bit === 1 ? -1 : 0;
    const range = rangeIn(value);
    const found = range === undefined ? -1 : findBit(value, bit, range);
    // Without an explicit end, the string is treated as padded with zeros.
    const isPastEnd = found < 0 && bit === 0 && args.length < 5 && range !== undefined;
    return isPastEnd ? value.length * 8 : found;
  });
};

/** Parses the range of `BITPOS key bit start [end [unit]]`. */
function searchedRange(args: readonly Buffer[]): RangeIn {
  const start = parseInt64(args[3]);
  if (args.length > 6) fail(SYNTAX_ERROR);
  if (start === undefined) fail(NOT_AN_INTEGER);
  const unitBits = args.length === 6 ? unitOf(args[5]) : 8;
  if (unitBits === undefined) fail(SYNTAX_ERROR);
  const end = args.length > 4 ? parseInt64(args[4]) : -1n;
  return end === undefined ? fail(NOT_AN_INTEGER) : ({ length }) => bitRange(start, end, length, unitBits);
}

/** Parses the `BYTE` or `BIT` option into the unit's size in bits. */
function unitOf(argument: Buffer | undefined): 1 | 8 | undefined {
  const word = keyword(argument);
  if (word === 'BIT') return 1;
  return word === 'BYTE' ? 8 : undefined;
}

/** Turns a range of bytes or bits into a range of bits. Undefined if it is empty. */
function bitRange(start: bigint, end: bigint, byteLength: number, unitBits: 1 | 8): IndexRange | undefined {
  const range = indexRange(start, end, (byteLength * 8) / unitBits);
  return range && { first: range.first * unitBits, last: (range.last + 1) * unitBits - 1 };
}

function fullRange(value: Buffer): IndexRange | undefined {
  return value.length === 0 ? undefined : { first: 0, last: value.length * 8 - 1 };
}

export const bitCommands: readonly CommandRow[] = [
  {
    name: 'setbit',
    complexity: 'O(N) where N is the length of the value',
    summary: 'Sets or clears the bit at offset in the string value stored at key',
    run: setBit,
  },
  { name: 'getbit', summary: 'Returns the bit value at offset in the string value stored at key', run: getBit },
  { name: 'bitcount', complexity: 'O(B) for B bytes of input', summary: 'Count set bits in a string', run: bitCount },
  {
    name: 'bitpos',
    complexity: 'O(B) for B bytes of input',
    summary: 'Find first bit set or clear in a string',
    run: bitPos,
  },
];
