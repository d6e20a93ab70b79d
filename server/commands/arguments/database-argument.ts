import type { Call } from '../command.js';
import { fail } from '../command-error.js';
import type { Server } from '../server.js';
import { INT32_MAX, INT32_MIN, integerOf } from './words.js';

const OUT_OF_RANGE = 'ERR DB index is out of range';
const NOT_AN_INT32 = `ERR value is out of range, value must between ${INT32_MIN} and ${INT32_MAX}`;

/** Parses a database number and maps it to the storage database (`Keys.storedDatabase`). */
export function storedDatabaseOf({ server, job }: Call, argument: Buffer): number {
  return job.keys.storedDatabase(databaseOf(server, argument));
}

/** Parses a client-visible database number. */
export function databaseOf(server: Server, argument: Buffer): number {
  const db = integerOf(argument);
  if (db < INT32_MIN || db > INT32_MAX) fail(NOT_AN_INT32);
  return checkDatabase(server, Number(db));
}

/** Returns `db`, or fails the command if it is out of range. */
export function checkDatabase({ config }: Server, db: number): number {
  return db < 0 || db >= config.databases ? fail(OUT_OF_RANGE) : db;
}
