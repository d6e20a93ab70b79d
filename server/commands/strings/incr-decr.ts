/** `INCR`, `DECR`, `INCRBY`, `DECRBY` and `INCRBYFLOAT`. Concurrent increments on different nodes are all counted. */

import { type Decimal, parseDecimal, safeInteger } from '../../../cluster/types/decimal.js';
import { checkKey } from '../arguments/key-argument.js';
import { parseInt64 } from '../arguments/words.js';
import { type Call, type CommandRow, type Handler, refuse } from '../command.js';
import { fail } from '../command-error.js';
import { replyIfFailed } from '../errors.js';
import { readString } from '../single-key.js';

const NOT_AN_INTEGER = 'ERR value is not an integer or out of range';
const INT64_MIN = -(2n ** 63n);

/** Increments the key. Replies with an integer, or a bulk string for `INCRBYFLOAT`. */
function add(call: Call, by: Decimal, isFloat: boolean): void {
  const { server, slot, job, args } = call;
  const argument = args[1];
  checkKey(call, argument);
  const address = job.addressOf(argument);
  job.keys.modify(address, { kind: 'increment', by, isFloat }, undefined, (_state, failure, _applied, value) => {
    if (replyIfFailed(server, slot, failure)) return;
    if (value === undefined) throw new Error('an increment returned no value');
    if (isFloat) slot.out.bulk(value);
    else slot.out.integer(safeInteger(value) ?? BigInt(value.toString('latin1')));
    slot.complete();
  });
}

const incr: Handler = (call) => add(call, { units: 1n, scale: 0 }, false);

const decr: Handler = (call) => add(call, { units: -1n, scale: 0 }, false);

const incrby: Handler = (call) => {
  const by = parseInt64(call.args[2]);
  if (by === undefined) refuse(call.server, call.slot, NOT_AN_INTEGER);
  else add(call, { units: by, scale: 0 }, false);
};

const decrby: Handler = (call) => {
  const by = parseInt64(call.args[2]);
  if (by === undefined) refuse(call.server, call.slot, NOT_AN_INTEGER);
  else if (by === INT64_MIN) refuse(call.server, call.slot, 'ERR decrement would overflow');
  else add(call, { units: -by, scale: 0 }, false);
};

const incrbyfloat: Handler = (call) => {
  const by = parseDecimal(call.args[2]);
  if (by !== undefined && by !== 'infinite') return add(call, by, true);
  // Redis checks the key's type and value before reporting a bad increment.
  readString(
    call,
    (value) => {
      const isNumber = by !== undefined && (value === undefined || parseDecimal(value) !== undefined);
      return fail(isNumber ? 'ERR increment would produce NaN or Infinity' : 'ERR value is not a valid float');
    },
    false,
  );
};

export const counterCommands: readonly CommandRow[] = [
  {
    name: 'incr',
    summary: 'Increment the integer value of a key by one; concurrent updates on different nodes add up',
    run: incr,
  },
  {
    name: 'decr',
    summary: 'Decrement the integer value of a key by one; concurrent updates on different nodes add up',
    run: decr,
  },
  {
    name: 'incrby',
    summary: 'Increment the integer value of a key; concurrent updates on different nodes add up',
    run: incrby,
  },
  {
    name: 'decrby',
    summary: 'Decrement the integer value of a key; concurrent updates on different nodes add up',
    run: decrby,
  },
  {
    name: 'incrbyfloat',
    summary: 'Increment the value of a key, exact to 17 decimals; concurrent updates on different nodes add up',
    run: incrbyfloat,
  },
];
