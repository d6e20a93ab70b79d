import { keyword, parseInt64 } from '../arguments/words.js';
import { type Call, type CommandRow, type Handler, refuse, runSubcommand } from '../command.js';
import { HELP_ROW, subcommandFault } from '../subcommand-help.js';

const COUNT_DEFAULT = 10;
const MS_PER_S = 1000;

function get({ server, args, slot }: Call) {
  if (args.length > 3) return refuse(server, slot, subcommandFault(args), 'latin1');
  const count = args[2] === undefined ? BigInt(COUNT_DEFAULT) : parseInt64(args[2]);
  if (count === undefined || count < -1n) {
    return refuse(server, slot, 'ERR count should be greater than or equal to -1');
  }
  const { slowLog } = server;
  const entries = slowLog.newest(count === -1n ? slowLog.length : Number(count));
  const { out } = slot;
  out.array(entries.length);
  for (const { id, atMs, us, args: words, address, clientName } of entries) {
    out.array(6);
    out.integer(id);
    out.integer(Math.trunc(atMs / MS_PER_S));
    out.integer(us);
    out.array(words.length);
    for (const word of words) out.bulk(Buffer.from(word, 'latin1'));
    out.bulkText(address);
    out.bulkText(clientName);
  }
  slot.complete();
}

function length({ server, slot }: Call) {
  slot.out.integer(server.slowLog.length);
  slot.complete();
}

function reset({ server, slot }: Call) {
  server.slowLog.reset();
  slot.out.ok();
  slot.complete();
}

/** The logs of `COMMANDLOG`. Only slow requests are kept: the others are empty. */
const LOGS = ['SLOW', 'LARGE-REQUEST', 'LARGE-REPLY'];
const NO_SUCH_LOG = 'ERR type should be one of the following: slow, large-request, large-reply';

/** A handler of `SLOWLOG` for the log that the argument at `at` names. `empty`: the answer of those that are empty. */
function ofLog(at: number, run: Handler, empty: (out: Call['slot']['out']) => void): Handler {
  return (call) => {
    const { server, args, slot } = call;
    const log = keyword(args[at]);
    if (!LOGS.includes(log)) return refuse(server, slot, NO_SUCH_LOG);
    if (log === 'SLOW') return run({ ...call, args: args.slice(0, at) });
    empty(slot.out);
    slot.complete();
  };
}

const logSubcommands: readonly CommandRow[] = [
  {
    name: 'get',
    complexity: 'O(N) where N is the number of entries that are told',
    summary: 'Tells the last requests that took long. The logs of long requests and replies are empty',
    run: ofLog(3, get, (out) => out.array(0)),
  },
  { name: 'len', summary: 'Counts the entries of a log', run: ofLog(2, length, (out) => out.integer(0)) },
  {
    name: 'reset',
    complexity: 'O(N) where N is the number of entries of the log',
    summary: 'Empties a log',
    run: ofLog(2, reset, (out) => out.ok()),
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
