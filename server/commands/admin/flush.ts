/** Commands for whole databases: emptying and swapping them. */
import type { Failure } from '../../../cluster/failure.js';
import { DB_COUNT } from '../../../cluster/ring/address.js';
import type { ArgumentRow } from '../../catalogue/described-command.js';
import type { ClientConnection } from '../../net/connection.js';
import { checkDatabase } from '../arguments/database-argument.js';
import { INT32_MAX, INT32_MIN, keyword, parseInt64 } from '../arguments/words.js';
import { type Call, type CommandRow, refuse } from '../command.js';
import { SYNTAX_ERROR } from '../command-error.js';
import { refusesFailure } from '../errors.js';

/**
 * `SYNC` and `ASYNC` do the same: nobody sees the keys after the reply, and their space is given back in the
 * background.
 */
function takesMode(args: readonly Buffer[]): boolean {
  if (args.length === 1) return true;
  return args.length === 2 && ['ASYNC', 'SYNC'].includes(keyword(args[1]));
}

function flush(call: Call, dbsOf: (connection: ClientConnection) => readonly number[]) {
  const { server, connection, args, slot } = call;
  if (!takesMode(args)) return refuse(server, slot, SYNTAX_ERROR);
  alone(call, () => server.node.databases.flush(dbsOf(connection)));
}

function swap(call: Call) {
  const { server, args, slot } = call;
  const first = indexOf(args[1]);
  if (first === undefined) return refuse(server, slot, 'ERR invalid first DB index');
  const second = indexOf(args[2]);
  if (second === undefined) return refuse(server, slot, 'ERR invalid second DB index');
  checkDatabase(server, first);
  checkDatabase(server, second);
  if (first === second) {
    slot.out.ok();
    slot.complete();
    return;
  }
  alone(call, () => server.node.databases.swap(first, second));
}

/** Runs `change` after all earlier commands of the connection are answered, and before all later ones. */
function alone({ server, connection, slot }: Call, change: () => Promise<Failure | number | undefined>) {
  connection.requests.runAlone(slot, () => {
    const failureOf = (outcome: Failure | number | undefined) => (typeof outcome === 'object' ? outcome : undefined);
    void server.node.strict
      .atVoters(() => change().then(failureOf))
      .then((failure) => {
        if (refusesFailure(server, slot, failure)) return;
        slot.out.ok();
        slot.complete();
      });
  });
}

/** Reads an integer of 32 bits, as Redis does. */
function indexOf(argument: Buffer | undefined): number | undefined {
  const db = argument && parseInt64(argument);
  return db === undefined || db < INT32_MIN || db > INT32_MAX ? undefined : Number(db);
}

const ALL_DATABASES: readonly number[] = Array.from({ length: DB_COUNT }, (_, db) => db);

const MODE: ArgumentRow = {
  name: 'async',
  type: 'oneof',
  flags: ['optional'],
  arguments: [
    { name: 'async', type: 'pure-token', token: 'ASYNC', since: '4.0.0' },
    { name: 'sync', type: 'pure-token', token: 'SYNC', since: '6.2.0' },
  ],
};
const FLUSH = {
  arity: -1,
  flags: ['write'],
  categories: ['@keyspace', '@write', '@slow', '@dangerous'],
  since: '1.0.0',
  group: 'server',
  complexity: 'O(N) where N is the number of nodes',
  tips: ['request_policy:all_shards', 'response_policy:all_succeeded'],
  arguments: [MODE],
} as const;

export const flushCommands: readonly CommandRow[] = [
  {
    ...FLUSH,
    name: 'flushdb',
    summary: 'Empty the database on all nodes. A node that can not be reached follows when it is back',
    run: (call) => flush(call, ({ db }) => [db]),
  },
  {
    ...FLUSH,
    name: 'flushall',
    summary: 'Empty all databases on all nodes. A node that can not be reached follows when it is back',
    run: (call) => flush(call, () => ALL_DATABASES),
  },
  {
    name: 'swapdb',
    complexity: 'O(N) where N is the number of nodes',
    summary: 'Swap two databases for all clients of all nodes. Of two swaps at the same time the later one counts',
    run: swap,
  },
];
