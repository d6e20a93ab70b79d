import { compileGlob } from '../../../cluster/bytes/glob.js';
import type { Command } from '../../protocol/catalog/command-table.js';
import { keyFlags, keyPositions } from '../../protocol/catalog/described-command.js';
import { keyword } from '../arguments/words.js';
import type { Call, CommandRow } from '../command.js';
import { fail, SYNTAX_ERROR } from '../command-error.js';
import { encodedOnce, type Reply, respond } from '../reply.js';
import { HELP_ROW } from '../subcommand-help.js';
import { docsReply, infoReply, statuses } from './command-replies.js';

/** The replies that describe all commands of a server. */
interface Catalog {
  readonly info: Reply;
  readonly docs: Reply;
}

/** Clients such as redis-cli request these whenever they connect, and building one takes tens of milliseconds. */
const catalogs = new WeakMap<readonly Command[], Catalog>();

function catalogOf(commands: readonly Command[]): Catalog {
  const catalog = catalogs.get(commands) ?? {
    info: encodedOnce(() => commands.map(infoReply)),
    docs: encodedOnce(() => docsReply(commands)),
  };
  catalogs.set(commands, catalog);
  return catalog;
}

function all({ server, slot }: Call) {
  respond(slot, catalogOf(server.commands.enabled).info);
}

function info(call: Call) {
  const { server, args, slot } = call;
  if (args.length === 2) return all(call);
  const named = args.slice(2).map((name) => server.commands.findFull(name.toString('latin1')));
  // An unknown command is a null string in RESP2, as in Redis.
  const infos = named.map((command) => command && infoReply(command));
  respond(slot, infos);
}

function count({ server, slot }: Call) {
  respond(slot, server.commands.enabled.length);
}

function docs({ server, args, slot }: Call) {
  if (args.length === 2) return respond(slot, catalogOf(server.commands.enabled).docs);
  const named = args.slice(2).map((name) => server.commands.findFull(name.toString('latin1')));
  respond(slot, docsReply(named.filter((command) => command !== undefined)));
}

function list({ server, args, slot }: Call) {
  const matches = listFilter(args) ?? fail(SYNTAX_ERROR);
  const names = [...server.commands.withSubcommands(server.commands.enabled)]
    .filter(matches)
    .map(({ fullName }) => fullName);
  respond(slot, names);
}

function listFilter(args: readonly Buffer[]): ((command: Command) => boolean) | undefined {
  if (args.length === 2) return () => true;
  if (args.length !== 5 || keyword(args[2]) !== 'FILTERBY') return undefined;
  const wanted = args[4]?.toString('latin1') ?? '';
  switch (keyword(args[3])) {
    case 'MODULE':
      return () => false;
    case 'ACLCAT':
      return (command) => command.row.categories.includes(`@${wanted.toLowerCase()}`);
    case 'PATTERN': {
      const matches = compileGlob(wanted);
      return (command) => matches(command.fullName);
    }
    default:
      return undefined;
  }
}

function getKeys({ server, args, slot }: Call, withFlags = false) {
  const inner = args.slice(2);
  const command = server.commands.resolve(inner) ?? fail('ERR Invalid command specified');
  const { keys } = command.row;
  if (keys === undefined || keys.flags[0] === 'not_key') fail('ERR The command has no key arguments');
  if (!command.matchesArity(inner.length)) fail('ERR Invalid number of arguments specified for command');
  const positions = keyPositions(command.row, inner) ?? [];
  if (positions.length === 0 && !command.row.flags.includes('no_mandatory_keys')) {
    fail('ERR Invalid arguments specified for command');
  }
  const keyReply = (at: number): Reply =>
    withFlags ? [inner[at] ?? '', statuses(keyFlags(keys, at, inner))] : (inner[at] ?? '');
  respond(slot, positions.map(keyReply));
}

const PER_COMMAND = 'O(N) where N is the number of commands';

const subcommands: readonly CommandRow[] = [
  { name: 'count', summary: 'Counts the commands of this server', run: count },
  {
    name: 'info',
    complexity: PER_COMMAND,
    summary: 'Returns the arity, flags and key positions of commands',
    run: info,
  },
  { name: 'docs', complexity: PER_COMMAND, summary: 'Returns the documentation of commands', run: docs },
  { name: 'list', complexity: PER_COMMAND, summary: 'Lists the names of commands', run: list },
  {
    name: 'getkeys',
    complexity: 'O(N) where N is the number of arguments',
    summary: 'Extracts the keys from a command',
    run: (call) => getKeys(call),
  },
  {
    name: 'getkeysandflags',
    complexity: 'O(N) where N is the number of arguments',
    summary: 'Extracts the keys and their access flags from a command',
    run: (call) => getKeys(call, true),
  },
  HELP_ROW,
];

export const introspectionCommands: readonly CommandRow[] = [
  {
    name: 'command',
    complexity: PER_COMMAND,
    summary: 'Describes the commands of this server',
    subcommands,
    run: all,
  },
];
