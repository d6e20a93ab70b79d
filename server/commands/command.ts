import type { KeyFunction } from '../datatypes/key-type.js';
import type { ClientConnection } from '../net/connection/connection.js';
import type { Caller, JobContext } from '../net/connection/job-context.js';
import type { ReplySlot } from '../net/connection/reply-queue.js';
import type { ArgumentRow, DescribedCommand } from '../protocol/catalog/described-command.js';
import { redisCommand } from '../protocol/catalog/redis-commands.js';
import { asCommandError, CommandError, fail } from './command-error.js';
import { type Reply, respond } from './reply.js';
import type { Server } from './server.js';

/**
 * The definition of a command or subcommand. Omitted metadata defaults to that of the Redis command with the same name.
 */
export interface CommandRow extends Partial<Omit<DescribedCommand<Handler>, 'subcommands'>> {
  readonly name: string;
  readonly summary: string;
  readonly run: Handler;
  readonly subcommands?: readonly CommandRow[];
  /** For a single-key command, the function that runs on the key's coordinator. */
  readonly onKey?: KeyFunction;
  /** Further key functions that the handler calls, by a name that no command has. */
  readonly innerFunctions?: Readonly<Record<string, KeyFunction>>;
  /** Cartwheel-specific arguments, which follow those of Redis. */
  readonly extraArguments?: readonly ArgumentRow[];
}

/**
 * Fills in a definition's missing metadata from Redis's command table. For a subcommand, `container` is the parent
 * command's name.
 */
export function withRedisMetadata(row: CommandRow, container?: string): DescribedCommand<Handler> {
  const fullName = container === undefined ? row.name : `${container}|${row.name}`;
  const { extraArguments = [], subcommands, onKey: _onKey, innerFunctions: _inner, ...own } = row;
  const { arity, flags, categories, since, group, ...more } = { ...redisCommand(fullName), ...own };
  if (arity === undefined || !flags || !categories || since === undefined || group === undefined) {
    throw new Error(`the definition of ${fullName} is incomplete, and Redis has no such command`);
  }
  const inner = subcommands?.map((subcommand) => withRedisMetadata(subcommand, row.name));
  const all = [...(more.arguments ?? []), ...extraArguments];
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
 * Runs a command whose arity has been checked. A handler replies exactly once, immediately or later, either with
 * `respond` or by writing to `call.slot.out` and calling `call.slot.complete()`. It may throw a `CommandError` before
 * writing anything. `call.args` share memory with other requests, so a handler that holds them for long must copy them
 * (`retainCall`).
 */
export type Handler = (call: Call) => void;

export interface Call {
  readonly server: Server;
  readonly connection: ClientConnection;
  /** The connection, transaction or script that issued the command. */
  readonly caller: Caller;
  /** The caller's context when it issued the command. Handlers take the database, keys, time and user from here. */
  readonly job: JobContext;
  /** `args[0]` is the command's name. */
  readonly args: readonly Buffer[];
  readonly slot: ReplySlot;
}

/**
 * Replies with an error. `text` begins with the error code (`ERR …`), which the error statistics count. Use 'latin1' if
 * the text quotes raw bytes from the client.
 */
export function refuse(server: Server, slot: ReplySlot, text: string, encoding: 'utf8' | 'latin1' = 'utf8'): void {
  const { command } = slot;
  // Calls from scripts have no `slot.command`. They are counted when the script ends.
  if (command !== undefined) {
    command.failedCalls++;
    server.statistics.countError(text);
  }
  slot.out.error(text, encoding);
  slot.complete();
}

/** HOT PATH. Wraps a handler so that a thrown `CommandError` becomes the reply. */
export function catching(run: Handler): Handler {
  return (call) => {
    try {
      run(call);
    } catch (thrown) {
      finish(call, asCommandError(thrown));
    }
  };
}

/** Sends a reply or an error. */
export function finish({ server, slot }: Call, result: Reply | CommandError): void {
  if (result instanceof CommandError) refuse(server, slot, result.text, result.encoding);
  else respond(slot, result);
}

/** The handler of a command that always has the same reply. */
export function always(reply: Reply): Handler {
  return ({ slot }) => respond(slot, reply);
}

/**
 * The definition of a command that answers every call with `error`. `reason` appears in `COMMAND DOCS` and the manual.
 */
export function alwaysRefused(name: string, reason: string, error: string): CommandRow {
  return { name, summary: `Always refused: ${reason}`, isAlwaysRefused: true, run: () => fail(error) };
}

/** Placeholder handler for container commands. It never runs, because `dispatch` calls the subcommand directly. */
export const runSubcommand: Handler = () => {
  throw new Error('a container was run without its subcommand');
};
