import type { KeyFunction } from '../datatypes/key-type.js';
import type { ClientConnection } from '../net/connection/connection.js';
import type { ReplySlot } from '../net/connection/reply-line.js';
import type { ArgumentRow, DescribedCommand } from '../protocol/catalog/described-command.js';
import { redisCommand } from '../protocol/catalog/redis-commands.js';
import { asCommandError, CommandError } from './command-error.js';
import { type Reply, respond } from './reply.js';
import type { Server } from './server.js';

/**
 * A command, or one subcommand of a container, with its handler. What is left out is as Redis says of its command of that
 * name.
 */
export interface CommandRow extends Partial<Omit<DescribedCommand<Handler>, 'subcommands'>> {
  readonly name: string;
  readonly summary: string;
  readonly run: Handler;
  readonly subcommands?: readonly CommandRow[];
  /** For a function of one key: what runs at the node that coordinates the key. */
  readonly onKey?: KeyFunction;
  /** Arguments that Redis does not have. They stand behind its own. */
  readonly ownArguments?: readonly ArgumentRow[];
}

/** The row with all that Redis says of the command. `container`: the name of the command that it is a subcommand of. */
export function described(row: CommandRow, container?: string): DescribedCommand<Handler> {
  const fullName = container === undefined ? row.name : `${container}|${row.name}`;
  const { ownArguments = [], subcommands, onKey: _onKey, ...own } = row;
  const { arity, flags, categories, since, group, ...more } = { ...redisCommand(fullName), ...own };
  if (arity === undefined || !flags || !categories || since === undefined || group === undefined) {
    throw new Error(`the row of ${fullName} is incomplete, and Redis has no such command`);
  }
  const inner = subcommands?.map((subcommand) => described(subcommand, row.name));
  const all = [...(more.arguments ?? []), ...ownArguments];
  return {
    complexity: 'O(1)',
    ...more,
    run: catching(row.run),
    ...{ arity, flags, categories, since, group },
    ...(all.length > 0 && { arguments: all }),
    ...(inner && { subcommands: inner }),
  };
}

/**
 * Runs one command whose arity has been checked. It answers once, at once or later: with `respond`, or by writing to `call.slot.out` and calling
 * `call.slot.complete()`. Before it has written anything it may throw a `CommandError`. `call.args` share memory with other requests: a handler that keeps them
 * for long takes copies (`keptCall`).
 */
export type Handler = (call: Call) => void;

export interface Call {
  readonly server: Server;
  readonly connection: ClientConnection;
  /** `args[0]` is the command's name. */
  readonly args: readonly Buffer[];
  readonly slot: ReplySlot;
}

/**
 * Answers with an error. `text` begins with its code (`ERR …`), which statistics count. Use 'latin1' if the text quotes
 * bytes of the client, with one character for each.
 */
export function refuse(server: Server, slot: ReplySlot, text: string, encoding: 'utf8' | 'latin1' = 'utf8'): void {
  const { command } = slot;
  // What a script calls has none, and counts when the script has ended.
  if (command !== undefined) {
    command.failedCalls++;
    server.statistics.countError(text);
  }
  slot.out.error(text, encoding);
  slot.complete();
}

/** HOT PATH. Turns a `CommandError` of the handler into its reply. */
export function catching(run: Handler): Handler {
  return (call) => {
    try {
      run(call);
    } catch (thrown) {
      finish(call, asCommandError(thrown));
    }
  };
}

/** Answers with a reply or an error. */
export function finish({ server, slot }: Call, result: Reply | CommandError): void {
  if (result instanceof CommandError) refuse(server, slot, result.text, result.encoding);
  else respond(slot, result);
}

/** The handler of a command that always has the same reply. */
export function always(reply: Reply): Handler {
  return ({ slot }) => respond(slot, reply);
}

/** The handler of a container. It never runs, because `dispatch` runs the subcommands. */
export const runSubcommand: Handler = () => {
  throw new Error('a container was run without its subcommand');
};
