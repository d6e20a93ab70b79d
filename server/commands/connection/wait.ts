/** `WAIT` and `WAITAOF`: wait until this connection's latest writes are replicated or synced to disk. */
import type { Block } from '../../net/connection/client-state.js';
import { integerOf, parseInt64, timeoutMsOf } from '../arguments/words.js';
import { type Call, type CommandRow, finish, type Handler } from '../command.js';
import { CommandError, fail, UNBLOCKED } from '../command-error.js';
import { errorOf } from '../errors.js';
import type { Reply } from '../reply.js';

const wait: Handler = (call) => {
  const { args } = call;
  const replicas = integerOf(args[1]);
  // Add one for the coordinator, which plays the role of Redis's master.
  waitForReplicas(call, args[2], Number(replicas) + 1, false, (held) => Math.max(0, held - 1));
};

const waitaof: Handler = (call) => {
  const { args } = call;
  const local = integerOf(args[1]);
  if (local < 0n || local > 1n) fail('ERR value is out of range, value must between 0 and 1');
  const replicas = parseInt64(args[2]);
  if (replicas === undefined || replicas < 0n) fail('ERR value is out of range, must be positive');
  if (local === 1n && call.server.config.storage === 'memory')
    fail('ERR WAITAOF cannot be used when numlocal is set but appendonly is disabled.');
  // There is no master, so any one copy counts as local and the rest as replicas.
  const copies = replicas === 0n ? Number(local) : Number(replicas) + 1;
  waitForReplicas(call, args[3], copies, true, (held) => [Math.min(1, held), Math.max(0, held - 1)]);
};

/** Replies once `copies` nodes hold the writes, or on timeout. With `mustBeSynced`, only copies on disk count. */
function waitForReplicas(
  call: Call,
  timeout: Buffer,
  copies: number,
  mustBeSynced: boolean,
  reply: (held: number) => Reply,
): void {
  const { server, connection, job } = call;
  const timeoutMs = timeoutMsOf(timeout);
  const block: Block = { end: undefined, canUnblock: true, hasTimeout: timeoutMs > 0 };
  const { requests } = connection;
  const { isDetached } = call.slot;
  if (!isDetached) {
    requests.suspend();
    connection.block = block;
    requests.watchDisconnect();
  }
  const isInTransaction = job.isNested;
  const until = {
    isInTransaction,
    // Inside a transaction or script, check once without blocking, as Redis does.
    replicas: isInTransaction ? 0 : copies,
    timeoutMs: timeoutMs,
    isCancelled: () => connection.isClosed || block.end !== undefined,
  };
  void server.node.heldWrites(connection.clusterSession, until, mustBeSynced).then((held) => {
    const end = (): void => {
      if (block.end === 'error') finish(call, new CommandError(UNBLOCKED));
      else finish(call, typeof held === 'number' ? reply(held) : errorOf(held));
    };
    if (isDetached) return end();
    connection.block = undefined;
    requests.resumeWith(end);
  });
}

/** Omits Redis's command tips to fan out to all nodes: only the connection's own node knows its writes. */
export const waitCommands: readonly CommandRow[] = [
  {
    name: 'wait',
    // Redis 7.2 added `@blocking`, which would take the command away from existing users with `-@blocking`.
    categories: ['@slow', '@connection'],
    tips: [],
    summary:
      'Wait until a given number of replicas, excluding the coordinator, have the last 32 keys that this connection wrote',
    run: wait,
  },
  {
    name: 'waitaof',
    tips: [],
    summary: 'Wait until the last 32 keys that this connection wrote are synced to disk on a given number of nodes',
    run: waitaof,
  },
];
