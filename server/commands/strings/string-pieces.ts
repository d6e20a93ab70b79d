/** Commands for parts of strings: reading a part, appending, overwriting. */

import { appendChange, setRangeChange } from '../../../cluster/updates/string-operations.js';
import { lengthError, refusesKey } from '../arguments/key-argument.js';
import { parseInt64 } from '../arguments/words.js';
import { type Call, type CommandRow, type Handler, refuse } from '../command.js';
import { NOT_AN_INTEGER } from '../errors.js';
import { changeStringToInteger } from './change-string.js';
import { indexRange, isReversed } from './index-range.js';
import { readString } from './read-string.js';

const getRange: Handler = (call: Call) => {
  const { server, slot, args } = call;
  const [start, end] = [parseInt64(args[2]), parseInt64(args[3])];
  if (start === undefined || end === undefined) return refuse(server, slot, NOT_AN_INTEGER);
  readString(call, (value) => {
    const range = value && !isReversed(start, end) ? indexRange(start, end, value.length) : undefined;
    if (value === undefined || range === undefined) slot.out.bulkText('');
    else slot.out.bulkSlice(value, range.first, range.last + 1);
    return undefined;
  });
};

const append: Handler = (call) => {
  const { server, args } = call;
  if (refusesKey(call, args[1])) return;
  // The node that coordinates the key checks the longest value. Redis has a limit of its own.
  const { valueMaxLen } = server.config;
  changeStringToInteger(call, appendChange(args[2], valueMaxLen), ' (value-max-len)');
};

const setRange: Handler = (call) => {
  const { server, slot, args } = call;
  const offset = parseInt64(args[2]);
  const value = args[3];
  if (offset === undefined) return refuse(server, slot, NOT_AN_INTEGER);
  if (offset < 0n) return refuse(server, slot, 'ERR offset is out of range');
  if (value.length === 0) {
    const answer = (held: Buffer | undefined) => {
      slot.out.integer(held?.length ?? 0);
      return undefined;
    };
    return readString(call, answer, false);
  }
  const tooLong = lengthError(call, Number(offset) + value.length);
  // Redis looks first whether the key holds a string.
  if (tooLong !== undefined) return readString(call, () => tooLong, false);
  if (refusesKey(call, args[1])) return;
  changeStringToInteger(call, setRangeChange(Number(offset), value));
};

/** GETRANGE, SUBSTR, APPEND, SETRANGE. */
export const pieceCommands: readonly CommandRow[] = [
  {
    name: 'getrange',
    complexity: 'O(N) where N is the length of the returned string',
    summary: 'Get a substring of the string stored at a key',
    run: getRange,
  },
  {
    name: 'substr',
    complexity: 'O(N) where N is the length of the returned string',
    summary: 'Get a substring of the string stored at a key',
    run: getRange,
  },
  {
    name: 'append',
    complexity: 'O(N) where N is the length of the new value',
    summary: 'Append a value to a key',
    run: append,
  },
  {
    name: 'setrange',
    complexity: 'O(N) where N is the length of the new value',
    summary: 'Overwrite part of a string at key starting at the specified offset',
    run: setRange,
  },
];
