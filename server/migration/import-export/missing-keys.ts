/** Finds imported keys that the cluster acknowledged and then lost, to eviction or to a flush. */

import { InFlight } from '../../client/in-flight.js';
import { withRetries } from '../../client/retry.js';
import { type FileKey, FileParser } from '../../datatypes/rdb/file-parser.js';
import { clusterClock } from './cluster-clock.js';
import type { CommandClient } from './export-keys.js';
import { expiresAtMs } from './key-expiry.js';
import type { RdbInput } from './rdb-input.js';
import { readEntries } from './read-file.js';

/** Whether the node may evict keys. Assumes so if unknown, e.g. because the user may not run `INFO`. */
export async function mayEvict(node: CommandClient): Promise<boolean> {
  const info = String(await node.call('INFO', 'memory'));
  return !/^maxmemory:0\r?$/m.test(info) && !/^maxmemory_policy:noeviction\r?$/m.test(info);
}

/** Reads the file again, and calls `onMissing` for each unexpired key that does not exist. */
export async function findMissing(
  input: RdbInput,
  node: CommandClient,
  onMissing: (key: FileKey) => void,
): Promise<void> {
  const inFlight = new InFlight();
  const call = async (...words: readonly (Buffer | string)[]) => {
    const reply = await withRetries(() => node.call(...words));
    if (reply instanceof Error) throw new Error(`the written keys could not be read back: ${reply.message}`);
    return reply;
  };
  const nowMs = await clusterClock(node);
  let db: number | undefined;
  await readEntries(
    input,
    new FileParser(),
    async (key) => {
      if (key.kind !== 'key') return;
      if (key.db !== db) {
        await inFlight.end();
        await call('SELECT', `${key.db}`);
        db = key.db;
      }
      await inFlight.add(key.value.length, async () => {
        if ((await call('EXISTS', key.name)) === 0 && expiresAtMs(key) > nowMs()) onMissing(key);
      });
    },
    () => 'read back',
  );
  await inFlight.end();
}
