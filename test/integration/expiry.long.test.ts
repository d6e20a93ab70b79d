/** Expired values release their disk space on real nodes. */
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { Redis } from 'ioredis';
import { sendCommand } from '../../scripts/harness/processes/send-command.js';
import { waitUntil } from '../../scripts/harness/processes/wait.js';
import { TestCluster } from './processes.js';

const KEYS = 5_000;
const VALUE = Buffer.alloc(10_000, 'v');
const GONE_MS = 60_000;
const SMALL_MS = 180_000;
const SMALL_BYTES = 15_000_000;

test('thousands of keys with a one-second TTL drop out of DBSIZE within a minute, and their disk space is reclaimed', async (t) => {
  const cluster = await TestCluster.start({ nodeCount: 1 });
  t.teardown(() => cluster.close());
  const [port = 0] = cluster.ports;
  const client = new Redis({ port });
  t.teardown(() => client.disconnect());
  await client.set('stays', 'here');
  for (let from = 0; from < KEYS; from += 500) {
    await Promise.all(Array.from({ length: 500 }, (_, i) => client.setex(`key:${from + i}`, 1, VALUE)));
  }
  await waitUntil('DBSIZE counts only the persistent key', GONE_MS, async () => {
    const size = await sendCommand(port, 'DBSIZE');
    return size === 1 || `DBSIZE ${String(size)}`;
  });
  t.is(await sendCommand(port, 'RANDOMKEY'), 'stays');
  t.deepEqual(await sendCommand(port, 'KEYS', '*'), ['stays']);
  // Force a flush instead of waiting minutes for the next one.
  await sendCommand(port, 'BGREWRITEAOF');
  await waitUntil('the files are small', SMALL_MS, () => {
    const bytes = bytesIn(cluster.dir);
    return bytes < SMALL_BYTES || `${bytes} bytes`;
  });
  t.is(await sendCommand(port, 'GET', 'stays'), 'here');
});

function bytesIn(dir: string): number {
  const entries = readdirSync(dir, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
  return entries.reduce((bytes, { parentPath, name }) => bytes + sizeOf(join(parentPath, name)), 0);
}

/** Returns 0 if the file was deleted after it was listed. */
function sizeOf(path: string): number {
  return statSync(path, { throwIfNoEntry: false })?.size ?? 0;
}
