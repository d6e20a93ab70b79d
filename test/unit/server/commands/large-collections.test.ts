/** Commands that do not need a large collection's elements must not load them, even right after a restart. */

import type { ExecutionContext } from 'ava';
import test from 'ava';
import { NodeTimers } from '../../../../cluster/ports/node-timers.js';
import { waitUntil } from '../../../../scripts/harness/processes/wait.js';
import { longTest } from '../../../long-test.js';
import { MemoryStore } from '../../../simulation/world/memory-store.js';
import { bulk, LiveServer, type RawClient } from './live-server.js';

const COUNT = 12_000;
const BATCH_SIZE = 500;
const FILLS = {
  hash: (at: number) => `f${at} value${at}`,
  set: (at: number) => `m${at}`,
  zset: (at: number) => `${at} m${at}`,
  list: (at: number) => `element${String(at).padStart(5, '0')}`,
};
const COMMANDS = { hash: 'HSET', set: 'SADD', zset: 'ZADD', list: 'RPUSH' };
const ENCODINGS = { hash: 'hashtable', set: 'hashtable', zset: 'skiplist', list: 'quicklist' };

/**
 * Fills a large collection of this type and restarts the node. Returns a client and a count of the element rows read
 * since the restart.
 */
async function restarted(t: ExecutionContext, type: keyof typeof FILLS) {
  const store = new MemoryStore(new NodeTimers());
  const sizes = { smallElementsMax: 32 };
  const first = await LiveServer.start({}, undefined, store, sizes);
  const filling = await first.connect();
  for (let from = 0; from < COUNT; from += BATCH_SIZE) {
    const words = Array.from({ length: BATCH_SIZE }, (_, at) => FILLS[type](from + at));
    await filling.ask(`${COMMANDS[type]} long ${words.join(' ')}`);
  }
  await first.stop();
  const live = await LiveServer.start({}, undefined, store, sizes);
  t.teardown(() => live.stop());
  const { elements } = live.server.node.replica;
  const read = elements.read.bind(elements);
  const seen = { rows: 0 };
  elements.read = async (...args) => {
    const rows = await read(...args);
    seen.rows += rows.length;
    return rows;
  };
  return { client: await live.connect(), seen };
}

/** Runs the commands in a transaction and returns the reply to `EXEC`. */
async function transact(client: RawClient, lines: readonly string[]): Promise<string> {
  const replies = await client.ask(['MULTI', ...lines, 'EXEC'].join('\r\n'));
  return replies.replace(/^\+OK\r\n(\+QUEUED\r\n)*/, '');
}

function numberIn(reply: string): number {
  return Number(reply.slice(1));
}

for (const type of ['hash', 'set', 'zset', 'list'] as const) {
  longTest(`OBJECT and MEMORY USAGE read only a few elements of a large ${type}`, async (t) => {
    const { client, seen } = await restarted(t, type);
    t.is(await client.ask('OBJECT ENCODING long'), bulk(ENCODINGS[type]));
    t.is(await client.ask('OBJECT REFCOUNT long'), ':1\r\n');
    const bytes = numberIn(await client.ask('MEMORY USAGE long'));
    t.true(seen.rows < 100, `${seen.rows}`);
    t.true(bytes > 8 * COUNT && bytes < 150 * COUNT, `${bytes}`);
    await client.ask('DUMP long');
    const loadedBytes = numberIn(await client.ask('MEMORY USAGE long'));
    t.true(Math.abs(Math.log(bytes / loadedBytes)) < Math.LN2, `${bytes} and ${loadedBytes}`);
  });
}

test('a transaction loads a large collection only if a command needs its elements', async (t) => {
  const { client, seen } = await restarted(t, 'zset');
  const exec = (...lines: string[]) => transact(client, lines);
  await client.ask('WATCH long');
  t.is(await exec('INCR runs', 'TYPE long', 'EXPIRE long 1000'), '*3\r\n:1\r\n+zset\r\n:1\r\n');
  t.true(seen.rows < 100, `${seen.rows}`);
  t.is(await exec('INCR runs', 'PERSIST long', 'ZADD long -1 new', 'ZRANK long m7'), '*4\r\n:2\r\n:1\r\n:1\r\n:8\r\n');
  t.is(await client.ask('ZCARD long'), `:${COUNT + 1}\r\n`);
  t.is(await client.ask('TTL long'), ':-1\r\n');
});

test('a transaction deletes an unloaded large collection, and old elements do not reappear', async (t) => {
  const { client } = await restarted(t, 'set');
  t.is(await transact(client, ['DEL long', 'SADD long new', 'SCARD long']), '*3\r\n:1\r\n:1\r\n:1\r\n');
  await client.ask(`SADD long ${Array.from({ length: 100 }, (_, at) => `other${at}`).join(' ')}`);
  t.is(await client.ask('SCARD long'), ':101\r\n');
});

test('a script that accesses an unloaded large collection takes effect exactly once', async (t) => {
  const { client } = await restarted(t, 'list');
  const script = "redis.call('INCR','runs');return{redis.pcall('LPOP','long'),redis.call('LLEN','long')}";
  t.is(await client.ask(`EVAL "${script}" 1 long`), `*2\r\n${bulk('element00000')}:${COUNT - 1}\r\n`);
  t.is(await client.ask('GET runs'), bulk('1'));
});

test('WATCH detects every change to a large collection, on replica and non-replica nodes', async (t) => {
  const cluster = await LiveServer.startCluster(4, {}, { smallElementsMax: 8 });
  t.teardown(() => Promise.all(cluster.map((live) => live.stop())).then(() => undefined));
  const clients = await Promise.all(cluster.map((live) => live.connect()));
  await clients[0].ask(`HSET long ${Array.from({ length: 100 }, (_, at) => FILLS.hash(at)).join(' ')}`);
  for (const [at, watching] of clients.entries()) {
    const other = await cluster[(at + 1) % cluster.length].connect();
    const changes = [
      () => other.ask(`HSET long f0 by${at}`),
      () => other.ask(`HDEL long f${10 + at}`),
      () => transact(other, [`HSET long f1 by${at}`]),
    ];
    for (const change of changes) {
      // Only the first change in each second rewrites the header row. Make that change here, so that the watched change
      // touches only elements.
      await other.ask('HINCRBY long count 1');
      await watching.ask('WATCH long');
      await change();
      t.is(await transact(watching, ['INCR done']), '*-1\r\n', `${change}`);
      await watching.ask('WATCH long');
      await other.ask('HGET long f0');
      t.regex(await transact(watching, ['HINCRBY long count 1']), /^\*1\r\n/);
    }
  }
});

test('WATCH ignores the sweep of the rows that an earlier collection has left', async (t) => {
  const cluster = await LiveServer.startCluster(1, {}, { smallElementsMax: 8 });
  t.teardown(() => Promise.all(cluster.map((live) => live.stop())).then(() => undefined));
  const [{ server }] = cluster;
  const client = await cluster[0].connect();
  const fill = (prefix: string) => `SADD long ${Array.from({ length: 20 }, (_, at) => prefix + at).join(' ')}`;
  await client.ask(fill('old'));
  await client.ask(`DEL long\r\n${fill('new')}\r\nWATCH long`);
  const { elements } = server.node.replica;
  const [owner] = elements.owners();
  await waitUntil('the sweep', 120_000, () => !elements.hasHidden(owner) || 'rows are left');
  t.is(await transact(client, ['SCARD long']), '*1\r\n:20\r\n');
});

longTest('concurrent WATCH-based increments in a large hash lose no updates', async (t) => {
  const cluster = await LiveServer.startCluster(3, {}, { smallElementsMax: 8 });
  t.teardown(() => Promise.all(cluster.map((live) => live.stop())).then(() => undefined));
  const clients = await Promise.all([...cluster, ...cluster, ...cluster].map((live) => live.connect()));
  await clients[0].ask(`HSET long count 0 ${Array.from({ length: 100 }, (_, at) => FILLS.hash(at)).join(' ')}`);
  const each = 10;
  const add = async (client: RawClient): Promise<void> => {
    for (let added = 0; added < each;) {
      const count = Number((await client.ask('WATCH long\r\nHGET long count')).split('\r\n')[2]);
      if ((await transact(client, [`HSET long count ${count + 1}`])) === '*1\r\n:0\r\n') added++;
    }
  };
  await Promise.all(clients.map(add));
  t.is(await clients[0].ask('HGET long count'), bulk(String(each * clients.length)));
});

test('inspecting a large collection is unaffected by keyspace events, and emits none', async (t) => {
  const live = await LiveServer.start({}, undefined, undefined, { smallElementsMax: 8 });
  t.teardown(() => live.stop());
  const [client, listener] = await Promise.all([live.connect(), live.connect()]);
  await client.ask(`RPUSH long ${Array.from({ length: 100 }, () => '"\\xff"').join(' ')}`);
  const inspect = () => client.ask('WATCH long\r\nMEMORY USAGE long\r\nOBJECT ENCODING long');
  const before = await inspect();
  await client.ask('CONFIG SET notify-keyspace-events KEA');
  await listener.ask('HELLO 3\r\nPSUBSCRIBE __keyspace*');
  t.is(await inspect(), before);
  await client.ask('LPOP long');
  let received = '';
  while (!received.includes('lpop')) received += await listener.ask('PING');
  t.is(received.match(/pmessage/g)?.length, 1);
});
