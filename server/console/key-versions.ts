/**
 * A key's *version* is the state that `WATCH` records, as text. The page keeps it while it shows the key, and a later
 * request resumes the watch from it. The node therefore holds nothing for an open view.
 */
import { isVisible, type KeySnapshot } from '../commands/key-state.js';
import { HttpError } from '../types/view/http-error.js';
import type { ConsoleKey, InProcessClient } from './in-process-client.js';
import { VERSION_CHARS_MAX } from './limits.js';
import { allowedGroups } from './permissions.js';

export interface VersionedKey {
  readonly key: Buffer;
  /** Null to watch the key from now on. */
  readonly version: string | null;
}

/** Null if the key does not exist or the user may not watch it. Call this before reading what the page will show. */
export async function versionOf({ client, key }: ConsoleKey): Promise<string | null> {
  return client.canRun('WATCH', key) ? (await versionsOf(client, [key]))[0] : null;
}

export async function versionsOf(client: InProcessClient, keys: readonly Buffer[]): Promise<(string | null)[]> {
  const unversioned = keys.map((key) => ({ key, version: null }));
  return whileWatching(client, unversioned, async () =>
    client.watched.map(({ state, timestamp, checksum }) =>
      isVisible(state) ? Buffer.from(JSON.stringify([state, timestamp, checksum])).toString('base64url') : null,
    ),
  );
}

/** Runs `work`, whose transaction is aborted if a key no longer has its version. */
export async function whileWatching<Result>(
  client: InProcessClient,
  keys: readonly VersionedKey[],
  work: () => Promise<Result>,
): Promise<Result> {
  try {
    const names = keys.map(({ key }) => key);
    for (const group of allowedGroups(client, 'WATCH', names)) await client.call('WATCH', ...group);
    const { watched } = client;
    if (watched.length !== keys.length) throw new HttpError(401, 'The node has closed this session.');
    for (const [at, { version }] of keys.entries())
      if (version !== null) watched[at] = { ...watched[at], ...snapshotOf(version) };
    return await work();
  } finally {
    client.unwatch();
  }
}

function snapshotOf(version: string): KeySnapshot {
  const invalid = new HttpError(400, 'The version is not valid.');
  let fields: unknown;
  try {
    fields = JSON.parse(Buffer.from(version, 'base64url').toString());
  } catch {
    throw invalid;
  }
  const [state, timestamp, checksum]: unknown[] = Array.isArray(fields) ? fields : [];
  if (version.length > VERSION_CHARS_MAX || typeof state !== 'string' || !isVisible(state)) throw invalid;
  return {
    state,
    timestamp: typeof timestamp === 'number' && Number.isSafeInteger(timestamp) ? Math.max(0, timestamp) : undefined,
    checksum: typeof checksum === 'string' ? checksum : undefined,
  };
}
