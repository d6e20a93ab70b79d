/** `XGROUP`: makes and removes groups and consumers. */

import type { Work } from '../../../cluster/collections/key-command.js';
import { namedFunction } from '../../datatypes/key-function.js';
import type { KeyCall, KeyFunction } from '../../datatypes/key-type.js';
import { STREAM, type Stream } from '../../datatypes/stream.js';
import { HIGHEST_ID, INVALID_ID, LOWEST_ID, parseId } from '../../datatypes/stream-id.js';
import { keyword, parseInt64 } from '../arguments/words.js';
import { type CommandRow, runSubcommand } from '../command.js';
import { NOT_AN_INTEGER, SYNTAX_ERROR } from '../command-error.js';
import { HELP_ROW, subcommandFault } from '../subcommand-help.js';
import { onSubkey } from './on-subkey.js';

const NO_KEY =
  'ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to use the MKSTREAM option to create an empty stream automatically.';
const BUSY = 'BUSYGROUP Consumer Group name already exists';
/** Stands for what is not known. */
const UNKNOWN = -1n;

/** Returns the text of an error, before it has changed anything. */
type Run = (stream: Stream, group: string, asked: KeyCall) => string | undefined | Work<string | undefined>;

interface Options {
  readonly isMade: boolean;
  readonly entriesRead: number | undefined;
}

/** Reads what follows `group id`: `[MKSTREAM] [ENTRIESREAD count]`, or returns the text of an error. */
function readOptions(args: readonly Buffer[], mayMake: boolean): Options | string {
  let isMade = false;
  let entriesRead = UNKNOWN;
  for (let at = 5; at < args.length; at++) {
    const word = keyword(args[at]);
    if (word === 'MKSTREAM' && mayMake) {
      isMade = true;
    } else if (word === 'ENTRIESREAD' && at + 1 < args.length) {
      const given = parseInt64(args[++at]);
      if (given === undefined) return NOT_AN_INTEGER;
      if (given < UNKNOWN) return 'ERR value for ENTRIESREAD must be positive or -1';
      entriesRead = given;
    } else {
      return SYNTAX_ERROR;
    }
  }
  return { isMade, entriesRead: entriesRead === UNKNOWN ? undefined : Number(entriesRead) };
}

/** The error for wrong options. They stand in the same place in the request as in what the function gets. */
function checkOptions(mayMake: boolean): (args: readonly Buffer[]) => string | undefined {
  return (args) => {
    const options = readOptions(args, mayMake);
    return options === SYNTAX_ERROR ? subcommandFault(args) : typeof options === 'string' ? options : undefined;
  };
}

/** The id behind which a group begins. Undefined: it is none. */
function beginning(stream: Stream, argument: Buffer): string | undefined {
  return argument.toString('latin1') === '$' ? stream.lastId : parseId(argument);
}

const create: Run = function* (stream, group, { args, out }) {
  const options = readOptions(args, true);
  if (typeof options === 'string') return options;
  if (stream.size === 0 && !options.isMade) return NO_KEY;
  const id = beginning(stream, args[4]);
  if (id === undefined) return INVALID_ID;
  if (stream.group(group) !== undefined) return BUSY;
  stream.createGroup(group, id, options.entriesRead, yield* stream.lastOfEach(id));
  out.ok();
  return undefined;
};

const setId: Run = function* (stream, name, { args, out }) {
  const options = readOptions(args, false);
  if (typeof options === 'string') return options;
  const group = stream.group(name);
  if (group === undefined) return stream.size === 0 ? NO_KEY : noGroup(args);
  const id = { '-': LOWEST_ID, '+': HIGHEST_ID }[args[4].toString('latin1')] ?? beginning(stream, args[4]);
  if (id === undefined) return INVALID_ID;
  group.moveTo(id, options.entriesRead, yield* stream.lastOfEach(id));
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
  if (isNew) group.see(consumer, nowMs);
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

/** `xgroup key subcommand group …` */
const onGroup: KeyFunction<Stream> = {
  type: STREAM,
  run(stream, asked) {
    const [, , name, group] = asked.args.map((word) => word.toString('latin1'));
    return RUNS.get(name?.toLowerCase() ?? '')?.(stream, group ?? '', asked);
  },
};
const XGROUP = namedFunction('xgroup', onGroup);

export const groupCommands: readonly CommandRow[] = [
  {
    name: 'xgroup',
    complexity: 'Depends on subcommand.',
    summary: 'Groups of consumers, which share the entries of a stream',
    onKey: onGroup,
    subcommands: [
      { name: 'create', summary: 'Make a group that begins behind an id', run: onSubkey(XGROUP, checkOptions(true)) },
      { name: 'createconsumer', summary: 'Make a consumer', run: onSubkey(XGROUP) },
      { name: 'delconsumer', summary: 'Remove a consumer, and what it has not acknowledged', run: onSubkey(XGROUP) },
      {
        name: 'destroy',
        complexity: "O(N) where N is the number of entries in the group's pending entries list (PEL).",
        summary: 'Remove a group',
        run: onSubkey(XGROUP),
      },
      HELP_ROW,
      { name: 'setid', summary: 'Let a group go on behind another id', run: onSubkey(XGROUP, checkOptions(false)) },
    ],
    run: runSubcommand,
  },
];
