/** The JSON commands that write values of any type: `JSON.SET`, `JSON.MSET`, `JSON.MERGE`, `JSON.DEL` and `JSON.CLEAR`. */

import { type NewValue, newValue } from '../../datatypes/json/edit.js';
import { FLOAT_WIDTHS, type FloatWidth, narrowArrays } from '../../datatypes/json/float-widths.js';
import type { JsonNode } from '../../datatypes/json/node.js';
import type { Path } from '../../datatypes/json/path-parser.js';
import { parseJson } from '../../datatypes/json/text.js';
import type { Container } from '../../datatypes/json/value.js';
import { isContainer, isNumber, isObject, type Json } from '../../datatypes/json/value.js';
import { namedFunction } from '../../datatypes/key-function.js';
import { checkValues, keyAt } from '../arguments/key-argument.js';
import { keyword } from '../arguments/words.js';
import type { CommandRow, Handler } from '../command.js';
import { fail, SYNTAX_ERROR, wrongArity } from '../command-error.js';
import { callNow } from '../function-call.js';
import { runAtomically } from '../program.js';
import { OK, type Reply } from '../reply.js';
import { NO_FORMAT } from './get-mget-type.js';
import { described, type JsonCall, jsonCommand, jsonFunction, refuseJson } from './json-command.js';

const WIDTHS: ReadonlyMap<string, FloatWidth> = new Map(Object.entries(FLOAT_WIDTHS));
const NOT_ROOT = 'ERR new objects must be created at the root';
const ZERO = newValue(0n);

interface SetOptions {
  condition?: 'NX' | 'XX';
  width?: FloatWidth;
}

function setOptions(args: readonly Buffer[]): SetOptions {
  const options: SetOptions = {};
  for (let at = 4; at < args.length; at++) {
    const word = keyword(args[at]);
    if ((word === 'NX' || word === 'XX') && options.condition === undefined) options.condition = word;
    else if (word === 'FPHA' && at + 1 < args.length)
      options.width = WIDTHS.get(keyword(args[++at])) ?? refuseJson('ERR FPHA must be FP16, BF16, FP32 or FP64');
    else refuseJson(word === 'FORMAT' ? NO_FORMAT : SYNTAX_ERROR);
  }
  return options;
}

/** HOT PATH for the whole document, whose old value is not parsed. */
function set(call: JsonCall): Reply {
  const { condition, width } = setOptions(call.args);
  const [path, parsed] = [call.pathAt(2), parseJson(call.args[3])];
  if (width !== undefined) narrowArrays(parsed, width);
  const value = newValue(parsed);
  if (call.isMissing || path.steps.length === 0)
    return condition === (call.isMissing ? 'XX' : 'NX') ? undefined : create(call, path, value);
  const nodes = condition === 'NX' ? [] : call.nodes(path);
  if (nodes.length === 0) return condition === 'XX' ? undefined : addMember(call, path, value);
  eachCurrent(call, nodes, (node) => call.edit.set(node, value));
  return OK;
}

function create(call: JsonCall, path: Path, value: NewValue): Reply {
  if (path.steps.length > 0) refuseJson(NOT_ROOT);
  call.edit.setRoot(value);
  return OK;
}

/** Only the last step of a path without wildcards can create a value. */
function addMember(call: JsonCall, path: Path, value: NewValue): Reply {
  const choices = path.steps.map(({ selector, isRecursive }) => {
    const named = selector.kind === 'names' ? selector.names : selector.kind === 'indexes' ? selector.indexes : [];
    return named.length === 1 && !isRecursive ? named[0] : refuseJson('ERR wrong static path');
  });
  const name = choices.at(-1);
  if (typeof name !== 'string')
    return call.matches(path).length > 0 ? undefined : refuseJson('ERR array index out of range');
  const [parent] = call.nodes({ steps: path.steps.slice(0, -1) });
  if (!isObject(parent?.text) || parent.children.named(name) !== undefined) return undefined;
  call.edit.addMember(parent, name, value);
  return OK;
}

/** Returns how many of the nodes were still in the document when they were processed. */
function eachCurrent({ edit }: JsonCall, nodes: readonly JsonNode[], write: (node: JsonNode) => void): number {
  let count = 0;
  for (const matched of nodes) {
    const node = edit.current(matched);
    if (node !== undefined) write(node);
    count += Number(node !== undefined);
  }
  return count;
}

const setOne = jsonFunction(set);
const SET_ONE = namedFunction('json.mset', setOne);

const mset: Handler = (call) => {
  const { args } = call;
  if (args.length % 3 !== 1) fail(wrongArity('json.mset'));
  checkValues(call, 3, 3);
  const addresses = Array.from({ length: (args.length - 1) / 3 }, (_, at) => keyAt(call, 3 * at + 1));
  runAtomically(call, addresses, function* (tx) {
    const rollback = tx.savepoint();
    try {
      for (const [at, address] of addresses.entries()) {
        callNow(tx, address, [SET_ONE, args[3 * at + 2], args[3 * at + 3]]);
        yield;
      }
    } catch (error) {
      rollback?.();
      throw error;
    }
    return OK;
  });
};

function merge(call: JsonCall): Reply {
  if (call.args.length > 4) refuseJson(keyword(call.args[4]) === 'FORMAT' ? NO_FORMAT : SYNTAX_ERROR);
  const [path, patch] = [call.pathAt(2), parseJson(call.args[3])];
  if (call.isMissing) return create(call, path, newValue(patch));
  const nodes = call.nodes(path);
  if (nodes.length === 0) return addMember(call, path, newValue(patch));
  eachCurrent(call, nodes, (node) => applyPatch(call, node, patch));
  return OK;
}

/** RFC 7396. It writes member by member, so that concurrent patches of different members both apply. */
function applyPatch(call: JsonCall, node: JsonNode, patch: Json): void {
  const { edit, budget } = call;
  if (!isObject(patch) || !isObject(node.text)) {
    edit.set(node, patchValue(patch));
    return;
  }
  budget.spend(patch.names.length);
  for (const [at, name] of patch.names.entries()) {
    const [member, value] = [node.children.named(name), patch.values[at]];
    if (member === undefined) {
      if (value !== null) edit.addMember(node, name, patchValue(value));
    } else if (value === null) edit.remove(member);
    else applyPatch(call, member, value);
  }
}

/** A patch may be written at many matches. */
const PATCH_VALUES = new WeakMap<Container, NewValue>();

function patchValue(patch: Json): NewValue {
  if (!isContainer(patch)) return newValue(patch);
  const value = PATCH_VALUES.get(patch) ?? newValue(withoutNulls(patch));
  PATCH_VALUES.set(patch, value);
  return value;
}

function withoutNulls(patch: Json): Json {
  if (!isObject(patch)) return patch;
  const { names, values } = patch;
  return {
    names: names.filter((_, at) => values[at] !== null),
    values: values.filter((each) => each !== null).map(withoutNulls),
  };
}

function del(call: JsonCall): Reply {
  const path = call.pathAt(2);
  if (call.isMissing) return 0;
  const { document } = call;
  // A value inside another match is not counted.
  const nodes = path.steps.length === 0 ? undefined : call.nodes(path).sort((a, b) => a.depth - b.depth);
  const count = nodes === undefined ? 1 : eachCurrent(call, nodes, (node) => call.edit.remove(node));
  if (nodes === undefined || (count > 0 && document.root?.children.length === 0)) call.edit.setRoot(undefined);
  return count;
}

function clear(call: JsonCall): Reply {
  let count = 0;
  eachCurrent(call, call.nodes(call.pathAt(2)), (node) => {
    const { value } = node;
    if (isContainer(value) && value.values.length > 0) call.edit.removeChildren(node, 0, value.values.length);
    else if (isNumber(value) && Number(value) !== 0) call.edit.set(node, ZERO);
    else return;
    count++;
  });
  return count;
}

const OPTIONAL_PATH = { arity: -2, wordsMax: 3, access: 'shrinks', syntax: 'path:string?' } as const;

export const jsonWriteCommands: readonly CommandRow[] = [
  jsonCommand(
    {
      name: 'json.set',
      arity: -4,
      access: 'overwrites',
      syntax: 'path:string value:string condition:oneof?(nx:pure-token=NX xx:pure-token=XX) float-type:string=FPHA?',
      summary: 'Set the values at a path of a JSON document',
    },
    set,
  ),
  {
    ...described({
      name: 'json.mset',
      arity: -4,
      access: 'overwrites',
      syntax: 'triplet:block*(key:key path:string value:string)',
      summary: 'Atomically set values in several JSON documents',
      keys: { first: 1, last: -1, step: 3 },
    }),
    onKey: setOne,
    run: mset,
  },
  jsonCommand(
    {
      name: 'json.merge',
      arity: -4,
      access: 'overwrites',
      syntax: 'path:string value:string',
      summary: 'Apply a JSON merge patch (RFC 7396) at a path',
    },
    merge,
  ),
  jsonCommand(
    { name: 'json.del', ...OPTIONAL_PATH, summary: 'Delete JSON values, and the key if its root becomes empty' },
    del,
  ),
  jsonCommand({ name: 'json.forget', ...OPTIONAL_PATH, summary: 'The same as JSON.DEL' }, del),
  jsonCommand(
    { name: 'json.clear', ...OPTIONAL_PATH, summary: 'Empty JSON arrays and objects, and set numbers to 0' },
    clear,
  ),
];
