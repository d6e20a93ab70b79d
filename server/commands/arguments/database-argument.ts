import type { Server } from '../../server.js';
import { NOT_AN_INTEGER } from '../errors.js';
import { INT32_MAX, INT32_MIN, parseInt64 } from './words.js';

const OUT_OF_RANGE = 'ERR DB index is out of range';
const NOT_AN_INT32 = `ERR value is out of range, value must between ${INT32_MIN} and ${INT32_MAX}`;

/** The stored database (`ClientConnection.db`) that clients mean by this number, or Redis's error. */
export function storedDatabaseOf(server: Server, argument: Buffer): number | string {
  const db = databaseOf(server, argument);
  return typeof db === 'string' ? db : server.node.databases.stored(db);
}

/** The number of a database as clients know it, or Redis's error. */
export function databaseOf(server: Server, argument: Buffer): number | string {
  const db = parseInt64(argument);
  if (db === undefined) return NOT_AN_INTEGER;
  if (db < INT32_MIN || db > INT32_MAX) return NOT_AN_INT32;
  return rangeFault(server, Number(db)) ?? Number(db);
}

/** Redis's error if no database has this number. */
export function rangeFault({ config }: Server, db: number): string | undefined {
  return db < 0 || db >= config.databases ? OUT_OF_RANGE : undefined;
}
