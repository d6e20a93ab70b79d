/** `FLUSHDB`, `FLUSHALL` and `SWAPDB`. */
import type { Failure } from '../../../cluster/failure.js';
import { DB_COUNT } from '../../../cluster/ring/address.js';
import type { JobContext } from '../../net/connection/job-context.js';
import { checkDatabase } from '../arguments/database-argument.js';
import { INT32_MAX, INT32_MIN, keyword, parseInt64 } from '../arguments/words.js';
import type { Call, CommandRow } from '../command.js';
import { fail, SYNTAX_ERROR } from '../command-error.js';
import { respondWith } from '../errors.js';
import { OK, respond } from '../reply.js';

/**
 * `SYNC` and `ASYNC` behave the same: the keys are invisible after the reply, and their space is reclaimed in the
 * background.
 */
function hasValidMode(args: readonly Buffer[]): boolean {
  if (args.length === 1) return true;
  return args.length === 2 && ['ASYNC', 'SYNC'].includes(keyword(args[1]));
}

function flush(call: Call, dbsOf: (job: JobContext) => readonly number[]) {
  const { server, job, args } = call;
  if (!hasValidMode(args)) fail(SYNTAX_ERROR);
  changeDatabases(call, () => server.node.databases.flush(dbsOf(job)));
}

function swap(call: Call) {
  const { server, args, slot } = call;
  const first = indexOf(args[1]) ?? fail('ERR invalid first DB index');
  const second = indexOf(args[2]) ?? fail('ERR invalid second DB index');
  checkDatabase(server, first);
  checkDatabase(server, second);
  if (first === second) {
    respond(slot, OK);
    return;
  }
  changeDatabases(call, () => server.node.databases.swap(first, second));
}

/** Runs `change` after all earlier commands of the connection are answered, and before all later ones. */
function changeDatabases(call: Call, change: () => Promise<Failure | number | undefined>) {
  const { server, connection, slot } = call;
  connection.requests.runExclusive(slot, () => {
    const failureOf = (outcome: Failure | number | undefined) => (typeof outcome === 'object' ? outcome : undefined);
    const { sites, strict } = server.node;
    const atThisSite = () => strict.atVoters(() => change().then(failureOf));
    void (sites?.atAllSites(atThisSite) ?? atThisSite()).then((failure) => respondWith(call, failure, () => OK));
  });
}

/** Parses a database index as a 32-bit integer, as Redis does. */
function indexOf(argument: Buffer | undefined): number | undefined {
  const db = argument && parseInt64(argument);
  return db === undefined || db < INT32_MIN || db > INT32_MAX ? undefined : Number(db);
}

const ALL_DATABASES: readonly number[] = Array.from({ length: DB_COUNT }, (_, db) => db);

const FLUSH_COST = 'O(N) where N is the number of nodes';

export const flushCommands: readonly CommandRow[] = [
  {
    name: 'flushdb',
    complexity: FLUSH_COST,
    summary: 'Empties the database on all nodes. An unreachable node catches up when it returns',
    run: (call) => flush(call, ({ db }) => [db]),
  },
  {
    name: 'flushall',
    complexity: FLUSH_COST,
    summary: 'Empties all databases on all nodes. An unreachable node catches up when it returns',
    run: (call) => flush(call, () => ALL_DATABASES),
  },
  {
    name: 'swapdb',
    complexity: 'O(N) where N is the number of nodes',
    summary: 'Swaps two databases on all nodes. Of two concurrent swaps, the later one wins',
    run: swap,
  },
];
