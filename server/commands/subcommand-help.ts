import type { ArgumentRow } from '../protocol/catalog/described-command.js';
import type { CommandRow, Handler } from './command.js';
import { respond, simple } from './reply.js';

/** Redis cuts quoted text at this length. */
const QUOTED_CHARS_MAX = 128;

/** The error for an unknown subcommand, or for a wrong number of arguments. One character for each byte. */
export function subcommandFault(args: readonly Buffer[]): string {
  const [container, name] = args.slice(0, 2).map((word) => word.toString('latin1'));
  return `ERR unknown subcommand or wrong number of arguments for '${name?.slice(0, QUOTED_CHARS_MAX)}'. Try ${container?.toUpperCase()} HELP.`;
}

/** Tells the subcommands of the container that `args` begin with. */
const help: Handler = ({ server, args, slot }) => {
  const container = server.commands.find(args[0]);
  const lines = (container?.subcommands?.all ?? []).flatMap(({ row }) => [
    [row.name.toUpperCase(), ...(row.arguments ?? []).map(usage)].join(' '),
    `    ${row.summary}.`,
  ]);
  const title = `${container?.row.name.toUpperCase()} <subcommand> [<arg> ...]. Subcommands are:`;
  respond(slot, [title, ...lines].map(simple));
};

/** How an argument is written: `[COUNT <count>]`. */
function usage({ name, type, token, flags = [], arguments: inner = [] }: ArgumentRow): string {
  const parts = inner.map(usage);
  const value = type === 'oneof' ? parts.join('|') : type === 'block' ? parts.join(' ') : `<${name}>`;
  const one = type === 'pure-token' ? `${token}` : token === undefined ? value : `${token} ${value}`;
  const all = flags.includes('multiple') ? `${one} [${one} ...]` : one;
  if (flags.includes('optional')) return `[${all}]`;
  return type === 'oneof' ? `(${all})` : all;
}

/** The subcommand `HELP` of each container. */
export const HELP_ROW: CommandRow = { name: 'help', summary: 'Tells the subcommands', run: help };
