/** The JSON commands that write values of any type: `JSON.SET`, `JSON.MERGE`, `JSON.DEL` and `JSON.CLEAR`. */

import { keyword } from '../../../commands/arguments/words.js';
import type { CommandRow } from '../../../commands/command.js';
import { SYNTAX_ERROR, wrongArity } from '../../../commands/command-error.js';
import { OK, type Reply } from '../../../commands/reply.js';
import { type NewValue, newValue } from '../edit.js';
import { FLOAT_WIDTHS, type FloatWidth } from '../float-widths.js';
import { type Location, locationOf } from '../locations.js';
import type { JsonNode } from '../node.js';
import type { Path } from '../path-parser.js';
import { parseJson } from '../text.js';
import type { Container } from '../value.js';
import { isContainer, isNumber, isObject, type Json } from '../value.js';
import { NO_FORMAT } from './get-mget-type.js';
import { type JsonCall, jsonCommand, refuseJson } from './json-command.js';

const WIDTHS: ReadonlyMap<string, FloatWidth> = new Map(Object.entries(FLOAT_WIDTHS));
const NOT_ROOT = 'ERR new objects must be created at the root';
const ZERO = newValue(0n);

interface SetOptions {
  condition?: 'NX' | 'XX';
  width?: FloatWidth;
}

/** Parses the options of `JSON.SET`, or of `JSON.MERGE`, which has only `FORMAT`. */
function optionsOf(args: readonly Buffer[], name: 'json.set' | 'json.merge'): SetOptions {
  const options: SetOptions = {};
  for (let at = 4; at < args.length; at++) {
    const word = keyword(args[at]);
    const operand = (): string => keyword(args[++at] ?? refuseJson(wrongArity(name)));
    if (word === 'FORMAT') {
      const format = operand();
      if (format !== 'JSON' && format !== 'STRING') refuseJson(format === 'BSON' ? NO_FORMAT : 'ERR wrong format');
    } else if (name === 'json.merge') refuseJson(SYNTAX_ERROR);
    else if ((word === 'NX' || word === 'XX') && options.condition === undefined) options.condition = word;
    else if (word === 'FPHA') options.width = WIDTHS.get(operand()) ?? refuseJson('ERR invalid FPHA type');
    else refuseJson(SYNTAX_ERROR);
  }
  return options;
}

/** HOT PATH for the whole document, whose old value is not parsed. */
export function set(call: JsonCall): Reply {
  const { condition, width } = optionsOf(call.args, 'json.set');
  const [path, value] = [call.pathAt(2), newValue(parseJson(call.args[3], { width }))];
  if (call.isMissing || path.isRoot)
    return condition === (call.isMissing ? 'XX' : 'NX') ? undefined : create(call, path, value);
  const nodes = condition === 'NX' ? [] : call.nodes(path);
  if (nodes.length === 0) return condition === 'XX' ? undefined : addMember(call, newMemberOf(call, path), value);
  eachCurrent(call, nodes, (node) => call.edit.set(node, value));
  return OK;
}

function create(call: JsonCall, path: Path, value: NewValue): Reply {
  if (!path.isRoot) refuseJson(NOT_ROOT);
  call.edit.setRoot(value);
  return OK;
}

export interface NewMember {
  readonly parent: Location;
  readonly name: string;
}

/** Only the last step of a path without wildcards can create a value. */
export function newMemberOf(call: JsonCall, path: Path): NewMember | undefined {
  const choices = path.steps.map(({ selector, isRecursive }) => {
    const named = selector.kind === 'names' ? selector.names : selector.kind === 'indexes' ? selector.indexes : [];
    return named.length === 1 && !isRecursive ? named[0] : refuseJson('Err wrong static path');
  });
  const name = choices.at(-1);
  if (typeof name !== 'string')
    return call.matches(path).length > 0 ? undefined : refuseJson('ERR array index out of range');
  const [parent] = call.matches({ steps: path.steps.slice(0, -1) });
  return parent && { parent: locationOf(parent), name };
}

export function addMember(call: JsonCall, member: NewMember | undefined, value: NewValue): Reply {
  if (member === undefined) return undefined;
  const parent = call.edit.follow(member.parent);
  if (!isObject(parent?.text) || parent.children.named(member.name) !== undefined) return undefined;
  call.edit.addMember(parent, member.name, value);
  return OK;
}

/** Returns how many of the nodes were still in the document when they were processed. */
export function eachCurrent({ edit }: JsonCall, nodes: readonly JsonNode[], write: (node: JsonNode) => void): number {
  let count = 0;
  for (const matched of nodes) {
    const node = edit.current(matched);
    if (node !== undefined) write(node);
    count += Number(node !== undefined);
  }
  return count;
}

function merge(call: JsonCall): Reply {
  optionsOf(call.args, 'json.merge');
  const [path, patch] = [call.pathAt(2), parseJson(call.args[3])];
  if (call.isMissing) return create(call, path, newValue(patch));
  const matches = call.matches(path);
  if (matches.length === 0) return addMember(call, newMemberOf(call, path), newValue(patch));
  const { edit } = call;
  const locations = matches.map(locationOf);
  for (const [at, matched] of matches.map((match) => edit.nodeAt(match)).entries()) {
    // The patch of an outer match may have written a new value in this one's place.
    const node = edit.current(matched) ?? edit.follow(locations[at]);
    if (node !== undefined) applyPatch(call, node, patch);
  }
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
  const nodes = path.isRoot ? undefined : call.nodes(path).sort((a, b) => a.depth - b.depth);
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

const OPTIONAL_PATH = { arity: -2, access: 'shrinks', syntax: 'path:string?' } as const;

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
    {
      name: 'json.clear',
      ...OPTIONAL_PATH,
      wordsMax: 3,
      summary: 'Empty JSON arrays and objects, and set numbers to 0',
    },
    clear,
  ),
];
