/** Tests that the counters in `INFO` follow what happens on the node. */
import test, { type ExecutionContext } from 'ava';
import { StoreError } from '../../../../../cluster/ports/store.js';
import { waitUntil } from '../../../../../scripts/harness/processes/wait.js';
import { readInfo } from '../../../../../server/client/info-text.js';
import { LiveServer, type RawClient } from '../live-server.js';

const DEADLINE_MS = 60_000;
const MIB = 1024 * 1024;

async function start(t: ExecutionContext): Promise<{ live: LiveServer; client: RawClient }> {
  const live = await LiveServer.start();
  t.teardown(() => live.stop());
  return { live, client: await live.connect() };
}

async function numbers(client: RawClient, ...names: string[]): Promise<number[]> {
  const info = readInfo(await client.ask('INFO'));
  return names.map((name) => Number(info.get(name)));
}

function untilField(client: RawClient, name: string, isWanted: (value: number) => boolean): Promise<void> {
  return waitUntil(`${name} has the expected value`, DEADLINE_MS, async () => {
    const [value] = await numbers(client, name);
    return isWanted(value) || `${value}`;
  });
}

test("a blocking key is counted once, on its clients' node", async (t) => {
  const cluster = await LiveServer.startCluster(3);
  t.teardown(async () => {
    for (const live of cluster) await live.stop();
  });
  const client = await cluster[0].connect();
  await client.ask('XGROUP CREATE s g 0 MKSTREAM');
  const many = `BLPOP a ${Array.from({ length: 100 }, (_, at) => `q${at}`).join(' ')} 0`;
  const lines = [
    'BLPOP a b 0',
    'BLPOP b 999',
    'XREADGROUP GROUP g c BLOCK 0 STREAMS s >',
    'XREAD BLOCK 0 STREAMS t $',
    many,
    many,
  ];
  for (const line of lines) (await cluster[0].connect()).socket.write(`${line}\r\n`);
  await untilField(client, 'blocked_clients', (count) => count === lines.length);
  const names = ['total_blocking_keys', 'total_blocking_keys_on_nokey', 'clients_in_timeout_table'];
  t.deepEqual(await numbers(client, ...names), [104, 1, 1]);
  t.deepEqual(await numbers(await cluster[1].connect(), ...names), [0, 0, 0]);
  await client.ask('CLIENT KILL TYPE normal');
  await untilField(client, 'total_blocking_keys', (count) => count === 0);
  t.deepEqual(await numbers(client, ...names), [0, 0, 0]);
});

for (const flush of ['FLUSHALL', 'FLUSHDB']) {
  test(`avg_ttl forgets the keys that ${flush} removed`, async (t) => {
    const { client } = await start(t);
    const averageMs = async (): Promise<number> => Number(/avg_ttl=(\d+)/.exec(await client.ask('INFO keyspace'))?.[1]);
    await client.ask('SET old v EX 1000000000');
    t.true((await averageMs()) > 100_000);
    await client.ask(flush);
    await client.ask('SET new v EX 100');
    const ms = await averageMs();
    t.true(ms > 0 && ms <= 100_000, `${ms}`);
  });
}

test('a key that expires unread counts as actively expired', async (t) => {
  const { client } = await start(t);
  await client.ask('SET k v PX 500');
  await untilField(client, 'expired_keys', (count) => count === 1);
  t.deepEqual(await numbers(client, 'expired_keys_active'), [1]);
  await client.ask('CONFIG RESETSTAT');
  t.deepEqual(await numbers(client, 'expired_keys_active'), [0]);
});

test('slow log totals survive SLOWLOG RESET, and do not grow while the log has no room', async (t) => {
  const { live, client } = await start(t);
  const { commands, times } = live.server;
  const [get] = [...commands.withSubcommands()].filter(({ fullName }) => fullName === 'get');
  const takeSeconds = (seconds: number): void => times.observe(get, [], seconds * 1e6, { address: '', name: '' }, 0);
  const names = ['count', 'time_ms_max', 'time_ms_sum'].map((name) => `slowlog_commands_${name}`);
  for (const line of ['CONFIG SET slowlog-log-slower-than 100000000', 'CONFIG RESETSTAT', 'GET k'])
    await client.ask(line);
  for (const seconds of [300, 200, 1]) takeSeconds(seconds);
  await client.ask('SLOWLOG RESET');
  await client.ask('CONFIG SET slowlog-max-len 0');
  takeSeconds(400);
  t.deepEqual(await numbers(client, ...names), [2, 300_000, 500_000]);
  const info = await client.ask('INFO commandstats');
  t.regex(info, /_get:.*,slowlog_count=2,slowlog_time_ms_sum=500000\.00,slowlog_time_ms_max=300000\.00\r/);
  t.regex(info, /_echo:.*,failed_calls=0\r/);
  await client.ask('CONFIG RESETSTAT');
  t.deepEqual(await numbers(client, ...names), [0, 0, 0]);
});

test('failed saves are counted until one succeeds', async (t) => {
  const { live, client } = await start(t);
  const { node } = live.server;
  const { persist } = node;
  node.persist = () => Promise.reject(new StoreError('the disk is full'));
  await client.ask('SAVE');
  await client.ask('SAVE');
  t.deepEqual(await numbers(client, 'rdb_saves_consecutive_failures'), [2]);
  node.persist = persist;
  await client.ask('SAVE');
  t.deepEqual(await numbers(client, 'rdb_saves_consecutive_failures'), [0]);
});

test('evicted scripts are counted, and flushed ones are not', async (t) => {
  const { live, client } = await start(t);
  const text = Buffer.alloc(MIB);
  for (let at = 0; at < 66; at++) live.server.node.scripts.add(`${at}`, text);
  await client.ask('SCRIPT FLUSH');
  t.deepEqual(await numbers(client, 'evicted_scripts'), [2]);
  await client.ask('CONFIG RESETSTAT');
  t.deepEqual(await numbers(client, 'evicted_scripts'), [0]);
});

for (const given of [{}, { maxmemoryPolicy: 'allkeys-lru' }, { storage: 'memory' }]) {
  test(`used_memory is the share of maxmemory that live data takes, with ${JSON.stringify(given)}`, async (t) => {
    const live = await LiveServer.start({ maxmemory: 16 * MIB, ...given });
    t.teardown(() => live.stop());
    const client = await live.connect();
    const share = async (): Promise<number> => (await numbers(client, 'used_memory'))[0] / (16 * MIB);
    const keys = Array.from({ length: 160 }, (_, at) => `k${at}`);
    await live.server.node.replica.whenWarm();
    t.true((await share()) < 0.01);
    for (const key of keys.slice(0, 32)) await client.ask(`SETRANGE ${key} ${MIB / 8} v`);
    t.is(Math.round(20 * (await share())), 5);
    const beforeS = Math.trunc(live.server.clock.nowMs() / 1000);
    for (const key of keys.slice(32)) await client.ask(`SETRANGE ${key} ${MIB / 8} v`);
    await untilField(client, 'used_memory', (bytes) => bytes > 8 * MIB && bytes < 16.5 * MIB);
    if (Object.keys(given).length === 0) {
      await live.server.node.persist();
      await untilField(client, 'store_dirty_bytes', (bytes) => bytes === 0);
      t.true((await share()) < 0.75, 'a node that can take more data does not look full');
    }
    await client.ask(`DEL ${keys.join(' ')}`);
    await untilField(client, 'used_memory', (bytes) => bytes < MIB / 8);
    const [peak, peakS, inUse] = await numbers(
      client,
      'used_memory_peak',
      'used_memory_peak_time',
      'used_memory_process',
    );
    t.true(peak > 8 * MIB && peakS >= beforeS && inUse > MIB);
    await client.ask('CONFIG RESETSTAT');
    await untilField(client, 'used_memory_peak', (bytes) => bytes < MIB / 8);
  });
}

test('the work of the event loop is counted since the last reset', async (t) => {
  const { live, client } = await start(t);
  const { clock } = live.server;
  await untilField(client, 'instantaneous_eventloop_duration_usec', (us) => us > 0);
  const [cycles, recent] = await numbers(client, 'eventloop_cycles', 'instantaneous_eventloop_cycles_per_sec');
  t.true(recent > 0 && recent <= cycles);
  const beganUs = clock.monotonicUs();
  await client.ask('CONFIG RESETSTAT');
  const [busyUs] = await numbers(client, 'eventloop_duration_sum');
  t.true(busyUs > 0 && busyUs <= clock.monotonicUs() - beganUs);
});
