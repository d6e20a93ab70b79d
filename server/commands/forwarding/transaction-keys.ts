import type { Work } from '../../../cluster/collections/key-command.js';
import type { WantedKey } from '../../../cluster/executor/locked-key.js';
import type { JobContext } from '../../net/connection/job-context.js';
import { UNBATCHED_KEYS_MAX } from '../../net/connection/limits.js';
import type { WatchedKey } from '../../net/connection/transaction.js';
import { type DescribedCommand, keyPositions } from '../../protocol/catalog/described-command.js';
import { isKeyAllowed } from '../arguments/key-argument.js';
import { keyword } from '../arguments/words.js';
import type { Server } from '../server.js';

/** Index of the database argument of `SELECT` and `MOVE`. */
const DATABASE_WORD = { select: 1, move: 2 } as const;

/** Commands that overwrite a key without reading it. `SET` qualifies only without options. */
const OVERWRITING: readonly string[] = ['set', 'mset', 'setex', 'psetex'];

export interface TransactionKeys {
  /** The watched keys, and those that the requests name. */
  readonly wanted: readonly WantedKey[];
  /** Whether any request accesses keys that it does not name, as `FLUSHALL` and `KEYS` do. */
  readonly hasUnnamed: boolean;
}

/** Yields only for a transaction that is too long to overlap with its client's other requests. */
export function* keysOf(
  server: Server,
  job: JobContext,
  requests: readonly (readonly Buffer[])[],
  watched: readonly WatchedKey[],
): Work<TransactionKeys> {
  const wanted = watched.map(({ number, address }) => ({
    address: address.in(job.keys.storedDatabase(number)),
    reads: true,
  }));
  let { db } = job;
  let count = 0;
  let hasUnnamed = false;
  for (const args of requests) {
    const row = server.commands.resolve(args)?.row;
    if (row === undefined) continue;
    hasUnnamed ||= row.keys === undefined && row.flags.some((flag) => flag === 'write' || flag === 'readonly');
    if (row.name === 'select') db = databaseIn(server, job, args[DATABASE_WORD.select]) ?? db;
    for (const at of keyPositions(row, args) ?? []) {
      if (!isKeyAllowed(server, args[at])) continue;
      const address = job.keys.addressOf(db, args[at]);
      wanted.push({ address, reads: !OVERWRITING.includes(row.name) || (row.name === 'set' && args.length > 3) });
      const elsewhere = otherDatabase(server, job, row, args);
      if (elsewhere !== undefined) wanted.push({ address: address.in(elsewhere), reads: true });
      if (++count % UNBATCHED_KEYS_MAX === 0) yield;
    }
  }
  return { wanted, hasUnnamed };
}

/** Returns the destination database of `MOVE key db` or `COPY source destination DB db`. */
function otherDatabase(
  server: Server,
  job: JobContext,
  { name }: DescribedCommand,
  args: readonly Buffer[],
): number | undefined {
  if (name === 'move') return databaseIn(server, job, args[DATABASE_WORD.move]);
  if (name !== 'copy') return undefined;
  const word = args.findIndex((argument, at) => at > 2 && keyword(argument) === 'DB');
  return word < 0 ? undefined : databaseIn(server, job, args[word + 1]);
}

function databaseIn(server: Server, job: JobContext, argument: Buffer | undefined): number | undefined {
  const number = Number(argument?.toString('latin1'));
  return Number.isInteger(number) && number >= 0 && number < server.config.databases
    ? job.keys.storedDatabase(number)
    : undefined;
}
