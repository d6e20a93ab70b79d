/** The JSON commands for numbers, booleans and strings. */

import { isInt64 } from '../../../../cluster/types/decimal.js';
import type { CommandRow } from '../../../commands/command.js';
import type { Reply } from '../../../commands/reply.js';
import { newValue } from '../edit.js';
import type { JsonNode } from '../node.js';
import { LEGACY_ROOT } from '../path-parser.js';
import { printJson } from '../text.js';
import { arrayOf, isArray, isNumber, type Json } from '../value.js';
import { numberReply } from './get-mget-type.js';
import { expected, type JsonCall, jsonCommand, refuseJson } from './json-command.js';

const OVERFLOW = 'ERR numeric overflow';
const INTEGER_BITS = 64n;

interface Operation {
  /** Undefined if the result is no integer. */
  integers(a: bigint, b: bigint): bigint | undefined;
  doubles(a: number, b: number): number;
}

const ADD: Operation = { integers: (a, b) => a + b, doubles: (a, b) => a + b };
const MULTIPLY: Operation = { integers: (a, b) => a * b, doubles: (a, b) => a * b };
const RAISE: Operation = {
  // Beyond 64, only the parity of the exponent can matter.
  integers: (a, b) => (b < 0n ? undefined : a ** (b > INTEGER_BITS ? INTEGER_BITS + (b % 2n) : b)),
  doubles: (a, b) => a ** b,
};

const isString = (value: Json): value is string => typeof value === 'string';
const isBoolean = (value: Json): value is boolean => typeof value === 'boolean';
const NUMBERS = { accepts: isNumber, otherwise: 'does not contains a number' };

const isUint64 = (value: bigint): boolean => BigInt.asUintN(64, value) === value;

/** `isPacked` says whether `a` is in an array of integers. RedisJSON calculates with unsigned ones only there. */
function calculate(
  { integers, doubles }: Operation,
  a: bigint | number,
  b: bigint | number,
  isPacked: () => boolean,
): bigint | number {
  if (typeof a === 'bigint' && typeof b === 'bigint') {
    const [integer, areSigned] = [integers(a, b), isInt64(a) && isInt64(b)];
    if (areSigned && integer !== undefined && isInt64(integer)) return integer;
    if (isPacked())
      return integer !== undefined && (isInt64(integer) || isUint64(integer)) ? integer : refuseJson(OVERFLOW);
    if (areSigned) refuseJson(OVERFLOW);
  }
  const result = doubles(Number(a), Number(b));
  return Number.isFinite(result) ? result : refuseJson('ERR result is not a number');
}

/** Whether RedisJSON packs the array. Its first item decides whether the packing is signed. */
function isPackedIntegers(array: Json | undefined): boolean {
  if (!isArray(array) || typeof array.values[0] !== 'bigint') return false;
  const fits = isInt64(array.values[0]) ? isInt64 : isUint64;
  return array.values.every((item) => typeof item === 'bigint' && fits(item));
}

function numberCommand(name: string, operation: Operation, summary: string): CommandRow {
  return jsonCommand({ name, arity: 4, access: 'grows', syntax: 'path:string value:double', summary }, (call) => {
    const path = call.pathAt(2);
    const packed = new Map<JsonNode | undefined, boolean>();
    let by: Json | undefined;
    const kind = { ...NUMBERS, listsAll: call.isResp3 };
    const results = call.writeEach(path, kind, (node, value) => {
      by ??= call.operandAt(3);
      if (!isNumber(by)) return refuseJson('bad input number');
      const { parent } = node;
      const result = calculate(operation, value, by, () => {
        if (!packed.has(parent)) packed.set(parent, isPackedIntegers(parent?.value));
        return packed.get(parent) === true;
      });
      if (operation === ADD) call.edit.increment(node, by, result);
      else call.edit.set(node, newValue(result));
      return result;
    });
    if (!Array.isArray(results)) return printJson(results ?? null);
    if (call.isResp3) return results.map((result) => (result === undefined ? undefined : numberReply(result)));
    return printJson(arrayOf(results.map((result) => result ?? null)));
  });
}

function toggle(call: JsonCall): Reply {
  const path = call.pathAt(2);
  return call.writeEach(path, { accepts: isBoolean, otherwise: 'not a bool' }, (node, value) => {
    call.edit.set(node, newValue(!value));
    return path.isLegacy ? `${!value}` : Number(!value);
  });
}

function append(call: JsonCall): Reply {
  const hasPath = call.args.length > 3;
  let tail: Json | undefined;
  return call.writeEach(
    hasPath ? call.pathAt(2) : LEGACY_ROOT,
    { accepts: isString, otherwise: 'not a string' },
    (node, value) => {
      tail ??= call.operandAt(hasPath ? 3 : 2);
      if (!isString(tail)) return refuseJson(expected('string'));
      call.edit.set(node, newValue(value + tail));
      return Buffer.byteLength(value + tail);
    },
  );
}

function length(call: JsonCall): Reply {
  const path = call.pathAt(2);
  if (call.isMissing && path.isLegacy) return undefined;
  const read = (value: Json): Reply => {
    if (!isString(value)) return undefined;
    call.budget.spend(0, value.length);
    return Buffer.byteLength(value);
  };
  return call.readEach(path, read, { wrongType: expected('string') });
}

export const jsonScalarCommands: readonly CommandRow[] = [
  numberCommand('json.numincrby', ADD, 'Add to JSON numbers. Concurrent increments are summed'),
  numberCommand('json.nummultby', MULTIPLY, 'Multiply JSON numbers'),
  numberCommand('json.numpowby', RAISE, 'Raise JSON numbers to a power'),
  jsonCommand(
    { name: 'json.toggle', arity: 3, access: 'grows', syntax: 'path:string', summary: 'Negate JSON booleans' },
    toggle,
  ),
  jsonCommand(
    {
      name: 'json.strappend',
      arity: -3,
      access: 'grows',
      syntax: 'path:string? value:string',
      summary: 'Append to JSON strings',
    },
    append,
  ),
  jsonCommand(
    {
      name: 'json.strlen',
      arity: -2,
      access: 'reads',
      syntax: 'path:string?',
      summary: 'Get the lengths of JSON strings, in bytes',
    },
    length,
  ),
];
