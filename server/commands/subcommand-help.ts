import type { ArgumentRow } from '../protocol/catalog/described-command.js';
import type { CommandRow, Handler } from './command.js';
import { respond, simple } from './reply.js';

/** Redis truncates text quoted in errors to this length. */
const QUOTED_CHARS_MAX = 128;

/** Returns the error for an unknown subcommand or a wrong number of arguments, as a latin1 string. */
export function subcommandError(args: readonly Buffer[]): string {
  const [container, name] = args.slice(0, 2).map((word) => word.toString('latin1'));
  return `ERR unknown subcommand or wrong number of arguments for '${name?.slice(0, QUOTED_CHARS_MAX)}'. Try ${container?.toUpperCase()} HELP.`;
}

/** Lists the subcommands of the container command in `args[0]`. */
const help: Handler = ({ server, args, slot }) => {
  const container = server.commands.find(args[0]);
  const lines = (container?.subcommands?.all ?? []).flatMap(({ row }) => [
    [row.name.toUpperCase(), ...(row.arguments ?? []).map(usage)].join(' '),
    `    ${row.summary}.`,
  ]);
  const title = `${container?.row.name.toUpperCase()} <subcommand> [<arg> ...]. Subcommands are:`;
  respond(slot, [title, ...lines].map(simple));
};

/** Formats an argument's syntax, e.g. `[COUNT <count>]`. */
function usage({ name, type, token, flags = [], arguments: inner = [] }: ArgumentRow): string {
  const parts = inner.map(usage);
  const value = type === 'oneof' ? parts.join('|') : type === 'block' ? parts.join(' ') : `<${name}>`;
  const one = type === 'pure-token' ? `${token}` : token === undefined ? value : `${token} ${value}`;
  const all = flags.includes('multiple') ? `${one} [${one} ...]` : one;
  if (flags.includes('optional')) return `[${all}]`;
  return type === 'oneof' ? `(${all})` : all;
}

/** The `HELP` subcommand, shared by all container commands. */
export const HELP_ROW: CommandRow = { name: 'help', summary: 'Lists the subcommands', run: help };
