/** `XGROUP`: creates and deletes consumer groups and consumers. */

import type { Work } from '../../../../cluster/collections/key-command.js';
import { keyword, parseInt64 } from '../../../commands/arguments/words.js';
import { type CommandRow, runSubcommand } from '../../../commands/command.js';
import { NOT_AN_INTEGER, SYNTAX_ERROR } from '../../../commands/command-error.js';
import { keyedSubcommand } from '../../../commands/keyed-subcommand.js';
import { HELP_ROW, subcommandError } from '../../../commands/subcommand-help.js';
import { namedFunction } from '../../../datatypes/key-function.js';
import type { KeyCall, KeyFunction } from '../../../datatypes/key-type.js';
import { HIGHEST_ID, INVALID_ID, LOWEST_ID, parseId } from '../id.js';
import { STREAM, type Stream } from '../stream.js';

const NO_KEY =
  'ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to use the MKSTREAM option to create an empty stream automatically.';
const BUSY = 'BUSYGROUP Consumer Group name already exists';
/** The `ENTRIESREAD` value for an unknown count. */
const UNKNOWN = -1n;

/** A subcommand. It may return an error message only before modifying the stream. */
type Run = (stream: Stream, group: string, call: KeyCall) => string | undefined | Work<string | undefined>;

interface Options {
  readonly createsStream: boolean;
  readonly entriesRead: number | undefined;
}

/** Reads what follows `group id`: `[MKSTREAM] [ENTRIESREAD count]`, or returns the text of an error. */
function readOptions(args: readonly Buffer[], allowsMkstream: boolean): Options | string {
  let createsStream = false;
  let entriesRead = UNKNOWN;
  for (let at = 5; at < args.length; at++) {
    const word = keyword(args[at]);
    if (word === 'MKSTREAM' && allowsMkstream) {
      createsStream = true;
    } else if (word === 'ENTRIESREAD' && at + 1 < args.length) {
      const given = parseInt64(args[++at]);
      if (given === undefined) return NOT_AN_INTEGER;
      if (given < UNKNOWN) return 'ERR value for ENTRIESREAD must be positive or -1';
      entriesRead = given;
    } else {
      return SYNTAX_ERROR;
    }
  }
  return { createsStream, entriesRead: entriesRead === UNKNOWN ? undefined : Number(entriesRead) };
}

/** Validates the options up front. They have the same indexes in the client's request as in the internal call. */
function checkOptions(allowsMkstream: boolean): (args: readonly Buffer[]) => string | undefined {
  return (args) => {
    const options = readOptions(args, allowsMkstream);
    return options === SYNTAX_ERROR ? subcommandError(args) : typeof options === 'string' ? options : undefined;
  };
}

/** Parses the id after which a group starts reading. Returns undefined if it is invalid. */
function parseStartId(stream: Stream, argument: Buffer): string | undefined {
  return argument.toString('latin1') === '$' ? stream.lastId : parseId(argument);
}

const create: Run = function* (stream, group, { args, out }) {
  const options = readOptions(args, true);
  if (typeof options === 'string') return options;
  if (stream.size === 0 && !options.createsStream) return NO_KEY;
  if (args.length > 8) return subcommandError([args[0], args[2]]);
  const id = parseStartId(stream, args[4]);
  if (id === undefined) return INVALID_ID;
  if (stream.group(group) !== undefined) return BUSY;
  stream.createGroup(
    group,
    id,
    options.entriesRead && Math.min(options.entriesRead, stream.added),
    yield* stream.marksUpTo(id),
  );
  out.ok();
  return undefined;
};

const setId: Run = function* (stream, name, { args, out }) {
  const options = readOptions(args, false);
  if (typeof options === 'string') return options;
  const group = stream.group(name);
  if (group === undefined) return stream.size === 0 ? NO_KEY : noGroup(args);
  if (args.length > 7) return subcommandError([args[0], args[2]]);
  const id = { '-': LOWEST_ID, '+': HIGHEST_ID }[args[4].toString('latin1')] ?? parseStartId(stream, args[4]);
  if (id === undefined) return INVALID_ID;
  group.moveTo(id, options.entriesRead && Math.min(options.entriesRead, stream.added), yield* stream.marksUpTo(id));
  out.ok();
  return undefined;
};

const destroy: Run = (stream, group, { out }) => {
  if (stream.size === 0) return NO_KEY;
  out.integer(stream.destroyGroup(group) ? 1 : 0);
  return undefined;
};

const createConsumer: Run = (stream, name, { args, out, nowMs }) => {
  const group = stream.group(name);
  if (group === undefined) return stream.size === 0 ? NO_KEY : noGroup(args);
  const consumer = args[4].toString('latin1');
  const isNew = group.consumer(consumer) === undefined;
  if (isNew) group.touch(consumer, nowMs);
  out.integer(isNew ? 1 : 0);
  return undefined;
};

const removeConsumer: Run = (stream, name, { args, out }) => {
  const group = stream.group(name);
  if (group === undefined) return stream.size === 0 ? NO_KEY : noGroup(args);
  out.integer(group.removeConsumer(args[4].toString('latin1')));
  return undefined;
};

function noGroup([, key, , group]: readonly Buffer[]): string {
  return `NOGROUP No such consumer group '${group.toString('latin1')}' for key name '${key.toString('latin1')}'`;
}

const RUNS: ReadonlyMap<string, Run> = new Map([
  ['create', create],
  ['setid', setId],
  ['destroy', destroy],
  ['createconsumer', createConsumer],
  ['delconsumer', removeConsumer],
]);

/** The internal call `xgroup key subcommand group …`, with the key moved first. */
const onGroup: KeyFunction<Stream> = {
  type: STREAM,
  isWrite: true,
  run(stream, call) {
    const [, , name, group] = call.args.map((word) => word.toString('latin1'));
    return RUNS.get(name?.toLowerCase() ?? '')?.(stream, group ?? '', call);
  },
};
const XGROUP = namedFunction('xgroup', onGroup);

export const groupCommands: readonly CommandRow[] = [
  {
    name: 'xgroup',
    complexity: 'See each subcommand',
    summary: 'Manage consumer groups',
    onKey: onGroup,
    subcommands: [
      {
        name: 'create',
        summary: 'Create a group that starts after an id',
        run: keyedSubcommand(XGROUP, checkOptions(true)),
      },
      { name: 'createconsumer', summary: 'Create a consumer', run: keyedSubcommand(XGROUP) },
      {
        name: 'delconsumer',
        complexity: "O(P) for the consumer's P pending entries",
        summary: 'Remove a consumer and its pending entries',
        run: keyedSubcommand(XGROUP),
      },
      {
        name: 'destroy',
        complexity: 'O(C+P) for a group with C consumers and P pending entries',
        summary: 'Remove a group',
        run: keyedSubcommand(XGROUP),
      },
      HELP_ROW,
      {
        name: 'setid',
        summary: 'Set the last delivered id of a group',
        run: keyedSubcommand(XGROUP, checkOptions(false)),
      },
    ],
    run: runSubcommand,
  },
];
