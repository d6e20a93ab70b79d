import { fail, wrongArity } from '../commands/command-error.js';
import { type Reply, simple } from '../commands/reply.js';
import type { Server } from '../commands/server.js';
import type { View } from './view.js';

/** The state of a connection to the Sentinel port. */
export interface SentinelClient {
  readonly server: Pick<Server, 'clock' | 'config' | 'runId' | 'startedMs'>;
  readonly id: number;
  readonly channels: Set<string>;
  readonly patterns: Set<string>;
  readonly needsAuth: boolean;
  name: string;
  resp: 2 | 3;
  isQuitting: boolean;
  hasAskedForMaster: boolean;
  view(): View;
  /** Returns whether the credentials are right. */
  logIn(user: string, password: string): boolean;
}

/** Arguments exclude the command's name, and are latin1 strings. A handler throws `CommandError`. */
type Handler = (client: SentinelClient, args: readonly string[]) => Reply;
export type Command = readonly [argumentsMin: number, argumentsMax: number, handler: Handler];
export type Commands = Readonly<Record<string, Command>>;

export const ANY = Number.POSITIVE_INFINITY;
const QUOTED_CHARS_MAX = 128;

/** Runs the command named by the first word. `parent` is given for a subcommand. */
export function runCommand(
  commands: Commands,
  client: SentinelClient,
  [word, ...args]: readonly string[],
  parent?: string,
): Reply {
  const name = word.toLowerCase();
  if (!Object.hasOwn(commands, name)) {
    const quoted = word.slice(0, QUOTED_CHARS_MAX);
    if (parent !== undefined) fail(`ERR unknown subcommand '${quoted}'. Try ${parent.toUpperCase()} HELP.`);
    fail(`ERR unknown command '${quoted}', because this is the Sentinel port`);
  }
  const [argumentsMin, argumentsMax, handler] = commands[name];
  if (args.length < argumentsMin || args.length > argumentsMax) fail(wrongArity(parent ? `${parent}|${name}` : name));
  return handler(client, args);
}

/** A command with subcommands. `help` has a line for each. */
export function container(name: string, subcommands: Commands, help: readonly string[]): Command {
  const lines = [`${name.toUpperCase()} <subcommand> [<arg> ...]. Subcommands are:`, ...help];
  const all: Commands = { ...subcommands, help: [0, 0, () => lines.map(simple)] };
  return [1, ANY, (client, args) => runCommand(all, client, args, name)];
}
