import { keyword, parseInt64 } from '../arguments/words.js';
import { type Call, type CommandRow, type Handler, runSubcommand } from '../command.js';
import { fail } from '../command-error.js';
import { binary, OK, type Reply, respond } from '../reply.js';
import { HELP_ROW, subcommandError } from '../subcommand-help.js';

const COUNT_DEFAULT = 10;
const MS_PER_S = 1000;

function get({ server, args, slot }: Call) {
  if (args.length > 3) fail(subcommandError(args), 'latin1');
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

/** The log types of `COMMANDLOG`. Only `SLOW` is recorded; the other logs are always empty. */
const LOGS = ['SLOW', 'LARGE-REQUEST', 'LARGE-REPLY'];
const NO_SUCH_LOG = 'ERR type should be one of the following: slow, large-request, large-reply';

/**
 * Adapts a `SLOWLOG` handler for `COMMANDLOG`, whose argument `at` names the log. The other two logs always reply with
 * `empty`.
 */
function commandLogHandler(at: number, run: Handler, empty: Reply): Handler {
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
    complexity: 'O(M) for M returned entries',
    summary: 'Returns the latest slow requests. The large-request and large-reply logs are always empty',
    run: commandLogHandler(3, get, []),
  },
  { name: 'len', summary: 'Counts the entries of a log', run: commandLogHandler(2, length, 0) },
  {
    name: 'reset',
    complexity: 'O(N) where N is the number of entries of the log',
    summary: 'Empties a log',
    run: commandLogHandler(2, reset, OK),
  },
  HELP_ROW,
];

const subcommands: readonly CommandRow[] = [
  {
    name: 'get',
    complexity: 'O(M) for M returned entries',
    summary: 'Returns the latest slow requests, timed from arrival to reply',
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
    complexity: 'See each subcommand',
    summary: 'Manages the log of slow requests',
    subcommands,
    run: runSubcommand,
  },
  {
    name: 'commandlog',
    complexity: 'See each subcommand',
    summary: 'Manages the log of slow requests, with the syntax of Valkey',
    subcommands: logSubcommands,
    run: runSubcommand,
  },
];
