/** Sends replicated commands to a node as one transaction, and reports those whose result can't be trusted. */
import type { NodeClient, NodeReply } from '../../client/node-client.js';
import { mayHaveExpired, type Probe } from './expiry-guard.js';
import type { DbKey } from './touched-keys.js';

/** A command from the source's replication stream, ready to send. */
export interface PlannedCommand {
  /** The lower-case command name. */
  readonly name: string;
  readonly bytes: Buffer;
  readonly db: number;
  readonly keys: readonly DbKey[];
  /** Expiry probes to send before the command; see `ExpiryGuard`. */
  readonly probes: readonly Probe[];
}

/** The source propagates these only if they took effect, so a reply of 0 means that the cluster has diverged. */
const CHANGES_TTL: readonly string[] = ['pexpireat', 'expireat', 'pexpire', 'expire', 'persist'];
const UNKNOWN_COMMAND = /^ERR unknown (?:sub)?command/;

export interface BatchOutcome {
  /** Commands that failed, may not have run, or may have run on an expired value. */
  readonly failed: ReadonlySet<PlannedCommand>;
  /** Names of the commands that the node does not support. */
  readonly unknown: readonly string[];
}

/** Never rejects: a lost connection fails every command. `commands` must not be empty. */
export async function runBatch(client: NodeClient, commands: readonly PlannedCommand[]): Promise<BatchOutcome> {
  const isTransaction = commands.length > 1 || commands[0].probes.length > 0;
  let { db } = commands[0];
  // The connection is shared, so its database is unknown.
  const opening = [client.call('SELECT', `${db}`), ...(isTransaction ? [client.call('MULTI')] : [])];
  const sent: Promise<NodeReply>[] = [];
  const positions = commands.map((command) => {
    if (command.db !== db) sent.push(client.call('SELECT', `${command.db}`));
    db = command.db;
    for (const probe of command.probes) sent.push(client.call(...probe));
    return sent.push(client.callRaw(command.bytes)) - 1;
  });
  const closing = isTransaction ? client.call('EXEC') : undefined;
  const responses = await Promise.all([Promise.all(sent), closing, ...opening]).catch(() => undefined);
  if (responses === undefined) return { failed: new Set(commands), unknown: [] };
  const [queued, executed] = responses;
  const replies = isTransaction ? executed : queued;
  const nowMs = Date.now();
  const failed = commands.filter(
    (command, at) => !Array.isArray(replies) || isFailure(command, replies, positions[at], nowMs),
  );
  const unknown = failed.length === 0 ? [] : commands.filter((_, at) => isUnknown(queued[positions[at]]));
  return { failed: new Set(failed), unknown: unknown.map(({ name }) => name) };
}

function isFailure(
  { name, probes }: PlannedCommand,
  replies: readonly NodeReply[],
  at: number,
  nowMs: number,
): boolean {
  const reply = replies[at];
  if (reply instanceof Error || (reply === 0 && CHANGES_TTL.includes(name))) return true;
  // A command on several items can fail for some of them, at a limit that the source does not have.
  if (Array.isArray(reply) && reply.some((part) => part instanceof Error)) return true;
  return probes.some((_, index) => mayHaveExpired(replies[at - 1 - index], nowMs));
}

function isUnknown(reply: NodeReply): boolean {
  return reply instanceof Error && UNKNOWN_COMMAND.test(reply.message);
}
