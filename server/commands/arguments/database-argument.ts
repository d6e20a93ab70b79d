import { fail } from '../command-error.js';
import type { Server } from '../server.js';
import { INT32_MAX, INT32_MIN, integerOf } from './words.js';

const OUT_OF_RANGE = 'ERR DB index is out of range';
const NOT_AN_INT32 = `ERR value is out of range, value must between ${INT32_MIN} and ${INT32_MAX}`;

/** The stored database (`ClientConnection.db`) that clients mean by this number. */
export function storedDatabaseOf(server: Server, argument: Buffer): number {
  return server.node.databases.stored(databaseOf(server, argument));
}

/** The number of a database as clients know it. */
export function databaseOf(server: Server, argument: Buffer): number {
  const db = integerOf(argument);
  if (db < INT32_MIN || db > INT32_MAX) fail(NOT_AN_INT32);
  return checkDatabase(server, Number(db));
}

/** Returns `db` if a database has this number. */
export function checkDatabase({ config }: Server, db: number): number {
  return db < 0 || db >= config.databases ? fail(OUT_OF_RANGE) : db;
}
