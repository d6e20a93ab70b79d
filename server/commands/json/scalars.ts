/** The JSON commands for numbers, booleans and strings. */

import { isInt64 } from '../../../cluster/versioning/decimal.js';
import { newValue } from '../../datatypes/json/edit.js';
import { parseJson, printJson } from '../../datatypes/json/text.js';
import { arrayOf, isNumber, type Json } from '../../datatypes/json/value.js';
import type { CommandRow } from '../command.js';
import type { Reply } from '../reply.js';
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

function calculate({ integers, doubles }: Operation, a: bigint | number, b: bigint | number): bigint | number {
  const areIntegers = typeof a === 'bigint' && typeof b === 'bigint' && isInt64(a) && isInt64(b);
  if (areIntegers) {
    const integer = integers(a, b);
    return integer !== undefined && isInt64(integer) ? integer : refuseJson(OVERFLOW);
  }
  const result = doubles(Number(a), Number(b));
  return Number.isFinite(result) ? result : refuseJson('ERR result is not a number');
}

function numberCommand(name: string, operation: Operation, summary: string): CommandRow {
  return jsonCommand({ name, arity: 4, access: 'grows', syntax: 'path:string value:double', summary }, (call) => {
    const [{ steps, isLegacy }, by] = [call.pathAt(2), parseJson(call.args[3])];
    if (!isNumber(by)) return refuseJson('ERR bad input number');
    const path = { steps, isLegacy: isLegacy && !call.isResp3 };
    const results = call.writeEach(path, isNumber, 'does not contains a number', (node, value) => {
      const result = calculate(operation, value, by);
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
  return call.writeEach(path, isBoolean, 'not a bool', (node, value) => {
    call.edit.set(node, newValue(!value));
    return path.isLegacy ? `${!value}` : Number(!value);
  });
}

function append(call: JsonCall): Reply {
  const { args } = call;
  const [path, tail] = [call.pathAt(args.length === 4 ? 2 : args.length), parseJson(args[args.length - 1])];
  if (!isString(tail)) return refuseJson(expected('string'));
  return call.writeEach(path, isString, 'not a string', (node, value) => {
    call.edit.set(node, newValue(value + tail));
    return Buffer.byteLength(value + tail);
  });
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
      wordsMax: 4,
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
      wordsMax: 3,
      access: 'reads',
      syntax: 'path:string?',
      summary: 'Get the lengths of JSON strings, in bytes',
    },
    length,
  ),
];
