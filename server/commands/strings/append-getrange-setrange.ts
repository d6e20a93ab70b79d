/** Commands for parts of strings: reading a part, appending, overwriting. */

import { appendUpdate, setRangeUpdate } from '../../../cluster/updates/string-operations.js';
import { WRONG_TYPE } from '../../../cluster/updates/update-kind.js';
import { checkLength } from '../arguments/key-argument.js';
import { integerOf } from '../arguments/words.js';
import type { CommandRow, Handler } from '../command.js';
import { CommandError, caught, fail } from '../command-error.js';
import { integerResponse, readPartOfString, readString, updateKey } from '../single-key.js';
import { indexRange, isReversed } from './index-range.js';

const getRange: Handler = (call) => {
  const [start, end] = [integerOf(call.args[2]), integerOf(call.args[3])];
  readPartOfString(call, (value) => {
    const range = value && !isReversed(start, end) ? indexRange(start, end, value.length) : undefined;
    return range === undefined ? '' : value?.subarray(range.first, range.last + 1);
  });
};

const append: Handler = (call) => {
  // The key's leader checks the resulting length against `value-max-len`. Redis uses a different limit.
  const change = appendUpdate(call.args[2], call.server.node.valueBytesMax);
  updateKey(call, change, integerResponse, (error) => (error === WRONG_TYPE ? error : `${error} (value-max-len)`));
};

const setRange: Handler = (call) => {
  const offset = Number(integerOf(call.args[2]));
  const value = call.args[3];
  if (offset < 0) fail('ERR offset is out of range');
  if (value.length === 0) return readString(call, (held) => held?.length ?? 0, false);
  const tooLong = caught(() => checkLength(call, offset + value.length));
  // Redis reports a wrong type before an excessive length.
  if (tooLong instanceof CommandError) readString(call, () => fail(tooLong.text), false);
  else updateKey(call, setRangeUpdate(offset, value), integerResponse);
};

/** GETRANGE, SUBSTR, APPEND, SETRANGE. */
export const substringCommands: readonly CommandRow[] = [
  {
    name: 'getrange',
    complexity: 'O(N) where N is the length of the returned string',
    summary: 'Read a range of bytes from a string',
    run: getRange,
  },
  {
    name: 'substr',
    complexity: 'O(N) where N is the length of the returned string',
    summary: 'Read a range of bytes from a string',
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
