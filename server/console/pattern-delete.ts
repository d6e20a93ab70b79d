/**
 * Deletion by pattern. The page collects the matching keys with their versions, shows their number, and sends them
 * back in batches. Keys that were created or changed since then are therefore kept.
 */

import { HttpError } from '../types/view/http-error.js';
import { textOf } from '../types/view/replies.js';
import type { Deleted, Matches } from './api-types.js';
import type { InProcessClient } from './in-process-client.js';
import { scan } from './key-page.js';
import { type VersionedKey, versionsOf, whileWatching } from './key-versions.js';
import { SCAN_COUNT_MAX } from './limits.js';
import { allowedGroups, requireTransactions } from './permissions.js';

const MIXED_KEYS = 'strict keys and others';

/** Returns the keys of one `SCAN` call. */
export async function matchingKeys(
  client: InProcessClient,
  pattern: Buffer,
  type: string,
  from: string,
): Promise<Matches> {
  const { keys: readable, cursor } = await scan(client, pattern, type, from, SCAN_COUNT_MAX);
  // In order of name, the keys of one ACL selector are adjacent.
  const allowed = readable.filter((key) => client.canRun('DEL', key)).sort(Buffer.compare);
  for (const key of allowed) requireTransactions({ client, key });
  const denied = readable.length - allowed.length;
  if (allowed.length === 0) return { keys: [], denied, cursor };
  const versions = await versionsOf(client, allowed);
  // A key may have been replaced between the scan and the reading of its version.
  const types =
    type === '' ? [] : await Promise.all(allowed.map(async (key) => textOf(await client.call('TYPE', key))));
  const keys = allowed.flatMap((key, at) => {
    const version = versions[at];
    return version !== null && (types[at] ?? '') === type ? { key: textOf(key), version } : [];
  });
  return { keys, denied, cursor };
}

/** Deletes the keys that still have their versions. A batch that cannot be one transaction is halved. */
export async function deleteUnchanged(client: InProcessClient, keys: readonly VersionedKey[]): Promise<Deleted> {
  if (keys.length === 0) return { deleted: 0 };
  const names = keys.map(({ key }) => key);
  const del = () => client.transact(allowedGroups(client, 'DEL', names).map((group) => ['DEL', ...group]));
  const replies = await whileWatching(client, keys, del).catch((error: unknown) => {
    if (error instanceof HttpError && error.message.includes(MIXED_KEYS)) return undefined;
    throw error;
  });
  if (replies !== undefined) return { deleted: replies.reduce((sum: number, reply) => sum + Number(reply), 0) };
  if (keys.length === 1) return { deleted: 0 };
  const half = keys.length >> 1;
  const first = await deleteUnchanged(client, keys.slice(0, half));
  const second = await deleteUnchanged(client, keys.slice(half));
  return { deleted: first.deleted + second.deleted };
}
