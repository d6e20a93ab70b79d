import test from 'ava';
import { waitUntil } from '../../../../../scripts/harness/processes/wait.js';
import { byMode } from '../../../../run-mode.js';
import { LiveServer } from '../../../server/commands/live-server.js';

const MIB = 1024 * 1024;
const STRINGS = 500;
const FIELDS = 600;
const ROUNDS = 6;
const CACHE = { maxmemory: 8 * MIB, maxmemoryPolicy: 'allkeys-lru' };
const SINGLE_NODE = { n: 1, r: 1, w: 1 };
const LONG = 'x'.repeat(10_000);
/** Only guards against hangs. */
const DEADLINE_MS = 120_000;

function members(from: number, count: number): string {
  return Array.from({ length: count }, (_, at) => `m${from + at}`).join(' ');
}

test.serial('the leftover rows of a deleted collection do not cause evictions', async (t) => {
  const live = await LiveServer.start({ maxmemory: 16 * MIB, maxmemoryPolicy: 'allkeys-lru', n: 1, r: 1, w: 1 });
  t.teardown(() => live.stop());
  const client = await live.connect();
  for (let i = 0; i < STRINGS; i++) await client.ask(`SET key:${i} value`);
  const value = 'x'.repeat(5_000);
  for (let round = 0; round < ROUNDS; round++) {
    // 3 MB per round, so all rounds together exceed maxmemory.
    for (let field = 0; field < FIELDS; field += 10) {
      const words = Array.from({ length: 10 }, (_, at) => `${round}:${field + at} ${value}`);
      t.is(await client.ask(`HSET large ${words.join(' ')}`), ':10\r\n');
    }
    t.is(await client.ask('DEL large'), ':1\r\n');
  }
  t.is(await client.ask('DBSIZE'), `:${STRINGS}\r\n`);
  t.is(live.server.node.evictor.evicted, 0);
});

for (const [name, nodes, add] of [
  ['hash', 1, (i: number) => `HSET log f${i} ${LONG}`],
  ['stream', 1, () => `XADD log * f ${LONG}`],
  ['list', 3, () => `RPUSH log ${LONG}`],
] as const) {
  test.serial(
    `a ${name} that outgrows a ${nodes}-node cache is evicted and recreated without rejecting writes`,
    async (t) => {
      const cluster = await LiveServer.startCluster(nodes, nodes === 1 ? { ...CACHE, ...SINGLE_NODE } : CACHE);
      t.teardown(() => Promise.all(cluster.map((live) => live.stop())).then(() => undefined));
      const clients = await Promise.all(cluster.map((live) => live.connect()));
      let peakBytes = 0;
      for (let i = 0; i < byMode(1_000, 2_000); i++) {
        t.notRegex(await clients[i % nodes].ask(add(i)), /^-/);
        if (i % 50 === 0) t.is(await clients[0].ask('SET other 1'), '+OK\r\n');
        peakBytes = Math.max(peakBytes, ...cluster.map(({ server }) => server.node.replica.space.bytes));
      }
      t.true(peakBytes < 1.1 * CACHE.maxmemory, `${peakBytes} bytes`);
    },
  );
}

test.serial('a large set is evicted as a unit, although its header is one entry among many', async (t) => {
  const live = await LiveServer.start({ ...CACHE, ...SINGLE_NODE });
  t.teardown(() => live.stop());
  const client = await live.connect();
  let count = 0;
  for (let from = 0; from < 60_000; from += 1_000) {
    t.is(await client.ask(`SADD set ${members(from, 1_000)}`), ':1000\r\n');
    const now = Number((await client.ask('SCARD set')).slice(1));
    t.true([0, 1_000, count + 1_000].includes(now), `${now} members after ${count}`);
    count = now;
  }
  t.is(live.server.node.evictor.evicted, 1);
});

test.serial('a cache that creates and deletes large sets keeps its other keys and frees the sets', async (t) => {
  const live = await LiveServer.start({ ...CACHE, ...SINGLE_NODE });
  t.teardown(() => live.stop());
  const client = await live.connect();
  for (let i = 0; i < STRINGS; i++) await client.ask(`SET key:${i} value`);
  for (let from = 0; from < byMode(30_000, 60_000); from += 1_000) {
    t.is(await client.ask(`SADD set ${members(from, 1_000)}`), ':1000\r\n');
    if (from % 15_000 === 14_000) t.is(await client.ask('DEL set'), ':1\r\n');
  }
  t.is(await client.ask('DBSIZE'), `:${STRINGS}\r\n`);
  const { space } = live.server.node.replica;
  await waitUntil('the sets are freed', DEADLINE_MS, () => space.bytes < MIB / 4 || `${space.bytes} bytes`);
});

test.serial('volatile-lru evicts a large list with an expiry and keeps one without', async (t) => {
  const live = await LiveServer.start({ ...CACHE, ...SINGLE_NODE, maxmemoryPolicy: 'volatile-lru' });
  t.teardown(() => live.stop());
  const client = await live.connect();
  for (let i = 0; i < 100; i++) await client.ask(`RPUSH kept ${LONG}`);
  for (let i = 0; i < 1_000; i++) {
    t.regex(await client.ask(`RPUSH log ${LONG}`), /^:/);
    await client.ask('EXPIRE log 1000 NX');
  }
  t.is(await client.ask('LLEN kept'), ':100\r\n');
  t.is(live.server.node.evictor.evicted, 1);
});
