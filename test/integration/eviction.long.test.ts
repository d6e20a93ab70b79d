/** Tests `maxmemory` eviction on real nodes. */
import { setTimeout as sleep } from 'node:timers/promises';
import test from 'ava';
import { Redis } from 'ioredis';
import { infoField, sendCommand } from '../../scripts/harness/processes/send-command.js';
import { waitUntil } from '../../scripts/harness/processes/wait.js';
import { byMode } from '../run-mode.js';
import { TestCluster } from './processes.js';

const MEMORY_BYTES = byMode(8 * 1024 * 1024, 16 * 1024 * 1024);
const VALUE = Buffer.alloc(10_000, 'v');
/** Enough writes to fill `maxmemory` five times. */
const WRITES = Math.ceil((5 * MEMORY_BYTES) / VALUE.length);
const BATCH_SIZE = 50;
/**
 * The LRU clock has a resolution of 250 ms. Writes are paced so that filling `maxmemory` takes eight clock ticks,
 * however fast the machine is.
 */
const BATCH_MS = (2_000 * BATCH_SIZE * VALUE.length) / MEMORY_BYTES;
/** Read after every batch. Random eviction would evict each of these keys about five times. */
const HOT_KEYS = Array.from({ length: 20 }, (_, i) => `read:${i}`);
const MISSES_MAX = 5;
/** Eviction is approximate: any single old key may survive. Random eviction would leave about 2 % of the older half. */
const OLDER_EVICTED_SHARE_MIN = 0.995;
const REAP_TIMEOUT_MS = 60_000;

const field = async (port: number, section: string, name: string) => Number(await infoField(port, section, name));

test('allkeys-lru stays within maxmemory and keeps hot keys when five times the limit is written', async (t) => {
  const cluster = await TestCluster.start({ args: ['--maxmemory', `${MEMORY_BYTES}`] });
  t.teardown(() => cluster.close());
  const clients = cluster.ports.map((port) => new Redis({ port, maxRetriesPerRequest: 0 }));
  t.teardown(() => {
    for (const client of clients) client.disconnect();
  });
  const [client] = clients;
  if (client === undefined) throw new Error('there is no client');
  for (const port of cluster.ports)
    t.is(await sendCommand(port, 'CONFIG', 'SET', 'maxmemory-policy', 'allkeys-lru'), 'OK');
  const fill = () => client.mset(HOT_KEYS.flatMap((key) => [key, 'always']));
  await fill();
  let peakBytes = 0;
  let misses = 0;
  for (let from = 0; from < WRITES; from += BATCH_SIZE) {
    const pause = sleep(BATCH_MS);
    await Promise.all(
      Array.from({ length: BATCH_SIZE }, (_, i) => clients[i % clients.length]?.set(`key:${from + i}`, VALUE)),
    );
    // LRU is approximated by sampling, as in Redis, so a hot key is occasionally evicted.
    const read = await Promise.all(clients.map((each) => each.mget(HOT_KEYS)));
    const missed = read.flat().filter((value) => value === null).length;
    misses += missed;
    if (missed > 0) await fill();
    await pause;
    if (from % (10 * BATCH_SIZE) > 0) continue;
    for (const port of cluster.ports) peakBytes = Math.max(peakBytes, await field(port, 'memory', 'data_bytes'));
  }
  t.log(`${misses} misses`);
  t.true(misses / clients.length <= MISSES_MAX, `${misses} misses`);
  t.true(peakBytes <= MEMORY_BYTES * 1.1, `${peakBytes} bytes`);
  const older = Array.from({ length: Math.floor(WRITES / 2) }, (_, i) => `key:${i}`);
  const values = await client.mget(older);
  const evicted = older.filter((_, i) => values[i] === null);
  t.true(evicted.length >= older.length * OLDER_EVICTED_SHARE_MIN, `${evicted.length} of ${older.length} were evicted`);
  t.deepEqual(await client.getBuffer(`key:${WRITES - 1}`), VALUE);
  await waitUntil('the tombstones of evicted keys are reaped', REAP_TIMEOUT_MS, async () => {
    const left = await Promise.all(cluster.ports.map((port) => field(port, 'healing', 'tombstones_pending')));
    return left.every((count) => count === 0) || left.join(' ');
  });
  for (const port of cluster.ports) {
    t.is(await infoField(port, 'memory', 'maxmemory_policy'), 'allkeys-lru');
    t.true((await field(port, 'stats', 'evicted_keys')) > 0);
  }
  t.is(await client.exists(evicted), 0);
  await t.throwsAsync(client.config('SET', 'maxmemory-policy', 'allkeys-fifo'));
});
