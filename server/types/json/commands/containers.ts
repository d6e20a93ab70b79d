/** The JSON commands for arrays and objects. */

import { keyword, parseInt64 } from '../../../commands/arguments/words.js';
import type { CommandRow } from '../../../commands/command.js';
import type { Reply } from '../../../commands/reply.js';
import { newValue } from '../edit.js';
import { COMPACT, parseJson, printJson } from '../text.js';
import { areEqual, isArray, isObject, type Json } from '../value.js';
import { NO_FORMAT } from './get-mget-type.js';
import { expected, type JsonCall, jsonCommand, NO_PATH, refuseJson } from './json-command.js';

const NOT_AN_ARRAY = 'not an array';
const APPENDS = { accepts: isArray, otherwise: NOT_AN_ARRAY };
const SHIFTS = { ...APPENDS, shiftsItems: true };

/** The index of an existing item, or 0. A negative one counts from the end. */
function clamped(index: number, length: number): number {
  return Math.max(0, index < 0 ? index + length : Math.min(index, length - 1));
}

/** `index` is undefined to append. The values start at the argument `first`. */
function insert(call: JsonCall, index: number | undefined, first: number): Reply {
  const added = call.args.slice(first).map((text) => newValue(parseJson(text)));
  return call.writeEach(call.pathAt(2), index === undefined ? APPENDS : SHIFTS, (node, { values: { length } }) => {
    const at = index === undefined ? length : index + (index < 0 ? length : 0);
    if (at < 0 || at > length) refuseJson('ERR index out of bounds');
    call.edit.insert(node, at, added);
    return length + added.length;
  });
}

/** As in RedisJSON, an index that is no integer means the last item. */
function pop(call: JsonCall): Reply {
  const { args } = call;
  if (args.length > 3 && keyword(args[2]) === 'FORMAT') refuseJson(NO_FORMAT);
  const index = Number((args.length > 3 ? parseInt64(args[3]) : undefined) ?? -1);
  return call.writeEach(call.pathAt(2), SHIFTS, (node, { values }) => {
    if (values.length === 0) return undefined;
    const at = clamped(index, values.length);
    const text = printJson(values[at], COMPACT, call.budget);
    call.edit.removeChildren(node, at, at + 1);
    return text;
  });
}

function trim(call: JsonCall): Reply {
  const [start, stop] = [call.integerAt(3), call.integerAt(4)];
  return call.writeEach(call.pathAt(2), SHIFTS, (node, { values: { length } }) => {
    const from = start < length ? clamped(start, length) : length;
    const to = Math.max(from, Math.min(length, clamped(stop, length) + 1));
    call.edit.removeChildren(node, to, length);
    call.edit.removeChildren(node, 0, from);
    return to - from;
  });
}

/** As in RedisJSON, `stop` is exclusive, and 0 means the end. */
function indexOf(call: JsonCall): Reply {
  const [path, start, stop, wanted] = [call.pathAt(2), call.integerAt(4), call.integerAt(5), call.operandAt(3)];
  if (call.isMissing) refuseJson(NO_PATH);
  const read = (array: Json): Reply => {
    if (!isArray(array)) return undefined;
    const { values } = array;
    const end = stop <= 0 ? values.length + stop : Math.min(stop, values.length);
    for (let at = clamped(start, values.length); at < end; at++)
      if (areEqual(values[at], wanted, call.budget)) return at;
    return -1;
  };
  return call.readEach(path, read, { wrongType: expected('array') });
}

/** Defines a command that reads each match, and gives nil for a missing key if the path is legacy. */
function reading(
  name: string,
  summary: string,
  legacy: Parameters<JsonCall['readEach']>[2],
  read: (value: Json, call: JsonCall) => Reply,
  noKey?: string,
): CommandRow {
  return jsonCommand({ name, arity: -2, access: 'reads', syntax: 'path:string?', summary }, (call) => {
    const path = call.pathAt(2);
    if (call.isMissing && path.isLegacy) return undefined;
    if (call.isMissing && noKey !== undefined) refuseJson(noKey);
    return call.readEach(path, (value) => read(value, call), legacy);
  });
}

function namesOf(value: Json, { budget }: JsonCall): Reply {
  if (!isObject(value)) return undefined;
  for (const { length } of value.names) budget.spend(1, length);
  return value.names;
}

export const jsonContainerCommands: readonly CommandRow[] = [
  jsonCommand(
    {
      name: 'json.arrappend',
      arity: -4,
      access: 'grows',
      syntax: 'path:string value:string*',
      summary: 'Append values to JSON arrays',
    },
    (call) => insert(call, undefined, 3),
  ),
  jsonCommand(
    {
      name: 'json.arrinsert',
      arity: -5,
      access: 'grows',
      syntax: 'path:string index:integer value:string*',
      summary: 'Insert values into JSON arrays',
    },
    (call) => insert(call, call.integerAt(3), 4),
  ),
  jsonCommand(
    {
      name: 'json.arrindex',
      arity: -4,
      wordsMax: 6,
      access: 'reads',
      syntax: 'path:string value:string range:block?(start:integer stop:integer?)',
      summary: 'Find a value in JSON arrays',
    },
    indexOf,
  ),
  reading('json.arrlen', 'Get the lengths of JSON arrays', { wrongType: `${NO_PATH} or ${NOT_AN_ARRAY}` }, (value) =>
    isArray(value) ? value.values.length : undefined,
  ),
  jsonCommand(
    {
      name: 'json.arrpop',
      arity: -2,
      access: 'shrinks',
      syntax: 'place:block?(path:string index:integer?)',
      summary: 'Remove and return an item of JSON arrays',
    },
    pop,
  ),
  jsonCommand(
    {
      name: 'json.arrtrim',
      arity: 5,
      access: 'shrinks',
      syntax: 'path:string start:integer stop:integer',
      summary: 'Keep only a range of JSON arrays',
    },
    trim,
  ),
  reading(
    'json.objkeys',
    'Get the member names of JSON objects',
    { wrongType: `${NO_PATH} or not an object`, allowsNoMatch: true },
    namesOf,
  ),
  reading(
    'json.objlen',
    'Count the members of JSON objects',
    { wrongType: expected('object'), allowsNoMatch: true },
    (value) => (isObject(value) ? value.names.length : undefined),
    `${NO_PATH} or not an object`,
  ),
];
