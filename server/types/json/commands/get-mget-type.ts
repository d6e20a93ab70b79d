/**
 * The JSON commands that read values of any type: `JSON.GET`, `JSON.MGET`, `JSON.TYPE`, `JSON.RESP` and `JSON.DEBUG`.
 */

import { isInt64 } from '../../../../cluster/types/decimal.js';
import { keysAt } from '../../../commands/arguments/key-argument.js';
import { keyword } from '../../../commands/arguments/words.js';
import { type CommandRow, type Handler, runSubcommand } from '../../../commands/command.js';
import { CommandError, wrongArity } from '../../../commands/command-error.js';
import { type FunctionCall, readAll } from '../../../commands/function-call.js';
import { keyedSubcommand } from '../../../commands/keyed-subcommand.js';
import { runDirectly } from '../../../commands/program.js';
import { double, encoded, type Reply, simple } from '../../../commands/reply.js';
import { HELP_ROW } from '../../../commands/subcommand-help.js';
import { namedFunction } from '../../../datatypes/key-function.js';
import type { Budget } from '../budget.js';
import { LEGACY_ROOT, Path } from '../path-parser.js';
import { COMPACT, type Layout, printJson } from '../text.js';
import { arrayOf, isContainer, isNumber, type Json, kindOf } from '../value.js';
import { described, isValid, type JsonCall, jsonCommand, jsonFunction, NO_PATH, refuseJson } from './json-command.js';

export const NO_FORMAT = 'ERR FORMAT is not supported';
const LAYOUT_OPTIONS: ReadonlyMap<string, keyof Layout> = new Map([
  ['INDENT', 'indent'],
  ['NEWLINE', 'newline'],
  ['SPACE', 'space'],
]);
const [OPEN, CLOSE] = [Buffer.from('['), Buffer.from(']')];

/** HOT PATH for the whole document, which is returned without being parsed. */
function textAt(call: JsonCall, path: Path, layout: Layout): Buffer {
  if (!path.isRoot || layout !== COMPACT) return printJson(selected(call, path, path.isLegacy), layout, call.budget);
  return path.isLegacy ? call.document.text() : Buffer.concat([OPEN, call.document.text(), CLOSE]);
}

function selected(call: JsonCall, path: Path, isLegacy: boolean): Json {
  const matches = call.matches(path);
  return isLegacy ? (matches[0] ?? refuseJson(NO_PATH)).value : arrayOf(matches.map(({ value }) => value));
}

function get(call: JsonCall): Reply {
  const { args } = call;
  const paths = new Map<string, Path>();
  let [layout, count] = [COMPACT, 0];
  for (let at = 2; at < args.length; at++) {
    const word = keyword(args[at]);
    const option = LAYOUT_OPTIONS.get(word);
    if (word === 'FORMAT') refuseJson(call.isResp3 ? NO_FORMAT : 'ERR FORMAT argument is not supported on RESP2');
    if (option !== undefined) layout = { ...layout, [option]: `${args[++at] ?? refuseJson(wrongArity('json.get'))}` };
    else if (word !== 'NOESCAPE') {
      paths.set(args[at].toString(), new Path(args[at]));
      count++;
    }
  }
  if (call.isMissing) return undefined;
  const all = [...paths.values()];
  if (count <= 1) return textAt(call, all[0] ?? LEGACY_ROOT, layout);
  const isLegacy = all.every((path) => path.isLegacy);
  const valid = [...paths].filter(([, path]) => isValid(path));
  const values = valid.map(([, path]) => selected(call, path, isLegacy));
  return printJson({ names: valid.map(([text]) => text), values }, layout, call.budget);
}

/** Its error for another type has a code, which the nodes of release 1.1.0 expect. */
const getOne = {
  ...jsonFunction((call) => {
    const path = call.pathAt(2);
    return call.isMissing || !isValid(path) ? undefined : textAt(call, path, COMPACT);
  }),
  wrongType: undefined,
};
const GET_ONE = namedFunction('json.mget', getOne);

/** A key of another type, one without the legacy path, and an invalid path give nil. */
const mget: Handler = (call) => {
  const request: FunctionCall = [GET_ONE, call.args[call.args.length - 1]];
  const calls = keysAt(call, 1, -1).map((address) => [address, request] as const);
  runDirectly(call, function* (keys) {
    return (yield* readAll(call.server, keys, calls, call.slot.out.resp)).map((reply) => {
      if (!(reply instanceof CommandError)) return encoded(reply);
      if (reply.text === NO_PATH || reply.text.startsWith('WRONGTYPE')) return undefined;
      throw reply;
    });
  });
};

function type(call: JsonCall): Reply {
  const path = call.pathAt(2);
  const reply = call.isMissing ? undefined : call.readEach(path, kindOf, { allowsNoMatch: true });
  return call.isResp3 ? [reply] : reply;
}

export function numberReply(value: bigint | number): Reply {
  return typeof value === 'bigint' && isInt64(value) ? value : double(Number(value));
}

function respOf(value: Json, budget: Budget): Reply {
  budget.spend(1, typeof value === 'string' ? value.length : 0);
  if (isNumber(value)) return numberReply(value);
  if (!isContainer(value)) return typeof value === 'boolean' ? simple(`${value}`) : (value ?? undefined);
  const { names, values } = value;
  if (names === undefined) return [simple('['), ...values.map((child) => respOf(child, budget))];
  return [simple('{'), ...names.flatMap((name, at) => [respOf(name, budget), respOf(values[at], budget)])];
}

/** The internal call `json.debug key MEMORY [path]`. */
const memory = jsonFunction((call) => {
  const path = call.pathAt(3);
  if (call.isMissing) return path.isLegacy ? 0 : [];
  const { document, budget } = call;
  return call.readEach(
    path,
    (value) => (path.isRoot ? document.storedBytes : printJson(value, COMPACT, budget).length),
    {},
  );
});

const PATH = 'path:string?';
/** As in Redis, a container and its help need no permission to read. */
const CONTAINER = { flags: [], categories: ['@slow', '@json'], since: '8.0.0', group: 'json' } as const;

export const jsonReadCommands: readonly CommandRow[] = [
  jsonCommand(
    {
      name: 'json.get',
      arity: -2,
      access: 'reads',
      syntax: 'indent:string=INDENT? newline:string=NEWLINE? space:string=SPACE? path:string?*',
      summary: 'Get the values at one or more paths of a JSON document, as JSON text',
    },
    get,
  ),
  {
    ...described({
      name: 'json.mget',
      arity: -3,
      access: 'reads',
      syntax: 'key:key* path:string',
      summary: 'Get the values at one path of several JSON documents',
      keys: { first: 1, last: -2, step: 1 },
    }),
    onKey: getOne,
    run: mget,
  },
  jsonCommand(
    {
      name: 'json.type',
      arity: -2,
      access: 'reads',
      syntax: PATH,
      summary: 'Get the types of JSON values',
    },
    type,
  ),
  jsonCommand(
    {
      name: 'json.resp',
      arity: -2,
      access: 'reads',
      syntax: PATH,
      summary: 'Get JSON values as nested replies',
    },
    (call) => (call.isMissing ? undefined : call.readEach(call.pathAt(2), (value) => respOf(value, call.budget), {})),
  ),
  {
    ...CONTAINER,
    name: 'json.debug',
    arity: -2,
    summary: 'A container for commands that inspect a JSON document',
    onKey: memory,
    subcommands: [
      { ...CONTAINER, ...HELP_ROW, arity: 2 },
      {
        ...described({
          name: 'memory',
          arity: -3,
          access: 'reads',
          syntax: `key:key ${PATH}`,
          summary: 'Returns the stored bytes of a document, or the length of the text at a path',
          keys: { first: 2, last: 2, step: 1 },
        }),
        run: keyedSubcommand(namedFunction('json.debug', memory)),
      },
    ],
    run: runSubcommand,
  },
];
