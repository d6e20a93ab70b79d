/** Explains in advance why a user cannot change a key. The node still checks each command. */
import { HttpError } from '../types/view/http-error.js';
import type { ConsoleKey, InProcessClient } from './in-process-client.js';
import { KEY_TYPES } from './key-types.js';

const WRITERS = ['DEL', 'EXPIRE', ...[...KEY_TYPES.values()].map(({ writer }) => writer)];

export function readOnlyReason(at: ConsoleKey): string | null {
  if (!WRITERS.some((command) => at.client.canRun(command, at.key))) return 'Your user may not change this key.';
  return mayTransact(at)
    ? null
    : 'To detect concurrent changes, the console needs WATCH, MULTI and EXEC (+@transaction).';
}

export function requireTransactions(at: ConsoleKey): void {
  if (!mayTransact(at)) throw new HttpError(403, `NOPERM ${readOnlyReason(at)}`);
}

/**
 * Divides keys, in order, into groups that one command can name. A user's selectors may each allow only some of them.
 */
export function allowedGroups(
  client: InProcessClient,
  command: string,
  keys: readonly Buffer[],
): (readonly Buffer[])[] {
  if (keys.length < 2 || client.canRun(command, ...keys)) return [keys];
  const half = keys.length >> 1;
  return [keys.slice(0, half), keys.slice(half)].flatMap((part) => allowedGroups(client, command, part));
}

function mayTransact({ client, key }: ConsoleKey): boolean {
  return client.canRun('WATCH', key) && client.canRun('MULTI') && client.canRun('EXEC');
}
