import { keyword, parseInt64 } from '../arguments/words.js';
import { type Call, type CommandRow, type Handler, runSubcommand } from '../command.js';
import { fail } from '../command-error.js';
import { binary, OK, type Reply, respond } from '../reply.js';
import { HELP_ROW, subcommandFault } from '../subcommand-help.js';

const COUNT_DEFAULT = 10;
const MS_PER_S = 1000;

function get({ server, args, slot }: Call) {
  if (args.length > 3) fail(subcommandFault(args), 'latin1');
  const count = args[2] === undefined ? BigInt(COUNT_DEFAULT) : parseInt64(args[2]);
  if (count === undefined || count < -1n) fail('ERR count should be greater than or equal to -1');
  const { slowLog } = server;
  const entries = slowLog.newest(count === -1n ? slowLog.length : Number(count));
  respond(
    slot,
    entries.map(({ id, atMs, us, args: words, address, clientName }) => {
      return [id, Math.trunc(atMs / MS_PER_S), us, words.map(binary), address, clientName];
    }),
  );
}

function length({ server, slot }: Call) {
  respond(slot, server.slowLog.length);
}

function reset({ server, slot }: Call) {
  server.slowLog.reset();
  respond(slot, OK);
}

/** The logs of `COMMANDLOG`. Only slow requests are kept: the others are empty. */
const LOGS = ['SLOW', 'LARGE-REQUEST', 'LARGE-REPLY'];
const NO_SUCH_LOG = 'ERR type should be one of the following: slow, large-request, large-reply';

/** A handler of `SLOWLOG` for the log that the argument at `at` names. `empty`: the answer of those that are empty. */
function ofLog(at: number, run: Handler, empty: Reply): Handler {
  return (call) => {
    const { args, slot } = call;
    const log = keyword(args[at]);
    if (!LOGS.includes(log)) fail(NO_SUCH_LOG);
    if (log === 'SLOW') return run({ ...call, args: args.slice(0, at) });
    respond(slot, empty);
  };
}

const logSubcommands: readonly CommandRow[] = [
  {
    name: 'get',
    complexity: 'O(N) where N is the number of entries that are told',
    summary: 'Tells the last requests that took long. The logs of long requests and replies are empty',
    run: ofLog(3, get, []),
  },
  { name: 'len', summary: 'Counts the entries of a log', run: ofLog(2, length, 0) },
  {
    name: 'reset',
    complexity: 'O(N) where N is the number of entries of the log',
    summary: 'Empties a log',
    run: ofLog(2, reset, OK),
  },
  HELP_ROW,
];

const subcommands: readonly CommandRow[] = [
  {
    name: 'get',
    complexity: 'O(N) where N is the number of entries that are told',
    summary: 'Tells the last requests that took long, from their arrival to their answer',
    run: get,
  },
  { name: 'len', summary: 'Counts the entries of the slow log', run: length },
  {
    name: 'reset',
    complexity: 'O(N) where N is the number of entries of the slow log',
    summary: 'Empties the slow log',
    run: reset,
  },
  HELP_ROW,
];

export const slowlogCommands: readonly CommandRow[] = [
  {
    name: 'slowlog',
    complexity: 'Depends on subcommand.',
    summary: 'About requests that took long',
    subcommands,
    run: runSubcommand,
  },
  {
    name: 'commandlog',
    complexity: 'Depends on subcommand.',
    summary: 'About requests that took long, as Valkey names them',
    subcommands: logSubcommands,
    run: runSubcommand,
  },
];
