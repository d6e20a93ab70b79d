/** Many requests on one connection: they are answered, and take effect, in their order. */
import { setImmediate } from 'node:timers/promises';
import test from 'ava';
import { byMode } from '../../../run-mode.js';
import { Prng } from '../../../simulation/prng.js';
import { bulk, LiveServer } from './live-server.js';

test('a pipeline that takes several reads is answered in its order, though each second command runs alone', async (t) => {
  const live = await LiveServer.start();
  t.teardown(() => live.stop());
  const client = await live.connect();
  await client.ask('MSET a 1 b 2');
  const words = Array.from({ length: 8_000 }, (_, i) => `${i}`);
  const sent = words.map((word) => `*1\r\n$6\r\nDBSIZE\r\n*2\r\n$4\r\nECHO\r\n${bulk(word)}`).join('');
  t.is(await client.ask(sent), words.map((word) => `:2\r\n${bulk(word)}`).join(''));
});

test('what came in pieces while a client was paused is answered in its order', async (t) => {
  const live = await LiveServer.start();
  t.teardown(() => live.stop());
  const client = await live.connect();
  await client.ask('PING');
  const [connection] = live.server.clients;
  if (connection === undefined) return t.fail('no client');
  live.server.pause.begin(600_000, false);
  for (const piece of ['*2\r\n$4\r\nECHO\r\n$4\r\nzero\r\n', 'DBSIZE\r\nECHO one\r\n', 'ECHO two\r\n', 'DBSIZE\r\n']) {
    const { bytesIn } = connection;
    client.socket.write(piece);
    while (connection.bytesIn === bytesIn) await setImmediate();
  }
  const replies = client.ask('ECHO three');
  live.server.pause.end();
  t.is(await replies, `${bulk('zero')}:0\r\n${bulk('one')}${bulk('two')}:0\r\n${bulk('three')}`);
});

/** Pushes to keys that it does not name. */
const UNNAMED = `EVAL 'for i = 2, #ARGV do redis.call("rpush", ARGV[i], ARGV[1]) end'`;

test('what a client does to a key in a pipeline takes effect in its order, within transactions and without', async (t) => {
  const cluster = await LiveServer.startCluster(3);
  t.teardown(() => Promise.all(cluster.map((server) => server.stop())));
  const random = new Prng(11);
  const keys = ['a', 'b', 'c', 'd', 'e'];
  const push = (key: string, value: number): string => `RPUSH ${key} ${value}`;
  // The first ones take so long that they run alone, the second ones turn out to need another key.
  const scripts = ['for i = 1, 4e6 do end', 'redis.call("incr", "other" .. ARGV[1] % 7)', '', '', '', ''].map(
    (before) => `EVAL '${before} for i = 1, #KEYS do redis.call("rpush", KEYS[i], ARGV[1]) end'`,
  );
  const written = new Map(keys.map((key): [string, number[]] => [key, []]));
  const asked: string[] = [];
  for (let value = 0; value < byMode(150, 400); value++) {
    const chosen = [...new Set([random.pick(keys), random.pick(keys)])];
    for (const key of chosen) written.get(key)?.push(value);
    const kind = random.below(10);
    const script = scripts[kind === 0 && value % 40 > 0 ? 2 : kind];
    if (script !== undefined) asked.push(`${script} ${chosen.length} ${chosen.join(' ')} ${value}`);
    else if (kind === 7) asked.push(`${UNNAMED} 0 ${value} ${chosen.join(' ')}`);
    else if (kind === 8) asked.push('MULTI', `${UNNAMED} 0 ${value} ${chosen.join(' ')}`, 'EXEC');
    else if (kind === 6) asked.push('MULTI', ...chosen.map((key) => push(key, value)), 'EXEC');
    else asked.push(...chosen.map((key) => push(key, value)));
  }
  const clients = await Promise.all(cluster.map((server) => server.connect()));
  for (const [at, client] of clients.entries()) {
    await client.ask('DEL a b c d e');
    await client.ask(asked.join('\r\n'));
    for (const [key, values] of written) {
      const reply = await client.ask(`LRANGE ${key} 0 -1`);
      t.deepEqual(reply.match(/^\d+/gm)?.map(Number), values, `${key} through node ${at}`);
    }
  }
});

test('transactions that a client has under way on one connection do not wait for each other', async (t) => {
  const cluster = await LiveServer.startCluster(3);
  t.teardown(() => Promise.all(cluster.map((server) => server.stop())));
  const [holder, client, other] = await Promise.all(cluster.map((server) => server.connect()));
  const held = holder?.ask(`EVAL 'while true do end' 1 x`);
  while (cluster[0]?.server.node.counters.transactions === 0) await setImmediate();
  const replies = client?.ask('MULTI\r\nINCR x\r\nEXEC\r\nMULTI\r\nINCR y\r\nGET y\r\nEXEC');
  while ((await other?.ask('GET y')) !== bulk('1')) await setImmediate();
  while ((await other?.ask('SCRIPT KILL')) !== '+OK\r\n') await setImmediate();
  await held;
  t.is(await replies, `+OK\r\n+QUEUED\r\n*1\r\n:1\r\n+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n:1\r\n${bulk('1')}`);
});

test('what follows a transaction has its own database and transaction, while that is under way', async (t) => {
  const cluster = await LiveServer.startCluster(3);
  t.teardown(() => Promise.all(cluster.map((server) => server.stop())));
  const client = await cluster[0]?.connect();
  const lines = [
    'MULTI',
    'SET a 0',
    'EXEC',
    'SELECT 1',
    'SET a 1',
    'MULTI',
    'GET a',
    'SELECT 2',
    'SET a 2',
    'EXEC',
    'GET a',
  ];
  const replies = await client?.ask([...lines, 'MULTI', 'SELECT 0', 'GET a', 'EXEC', 'GET a'].join('\r\n'));
  const ok = '+OK\r\n';
  const queued = '+QUEUED\r\n';
  const first = `${ok}${queued}*1\r\n${ok}${ok}${ok}`;
  const second = `${ok}${queued.repeat(3)}*3\r\n${bulk('1')}${ok}${ok}${bulk('2')}`;
  t.is(replies, `${first}${second}${ok}${queued.repeat(2)}*2\r\n${ok}${bulk('0')}${bulk('0')}`);
});

test('all replies to a transaction that came at once leave with one write', async (t) => {
  const cluster = await LiveServer.startCluster(3);
  t.teardown(() => Promise.all(cluster.map((server) => server.stop())));
  const [server] = cluster;
  const client = await server?.connect();
  const writes: number[] = [];
  // On a busy machine some of the requests may have their turn later than others.
  for (let at = 0; at < 30; at++) {
    const before = server?.server.clients.totals.writes ?? 0;
    await client?.ask('MULTI\r\nSET a 1\r\nSET b 1\r\nSET c 1\r\nEXEC');
    writes.push((server?.server.clients.totals.writes ?? 0) - before);
  }
  t.is(Math.min(...writes), 1, writes.join(' '));
});

test('a script that goes through many keys which it does not name runs a few times, and not once for each', async (t) => {
  const cluster = await LiveServer.startCluster(3);
  t.teardown(() => Promise.all(cluster.map((server) => server.stop())));
  const client = await cluster[0]?.connect();
  const jobs = Array.from({ length: 1_500 }, (_, at) => `job:${at}`);
  await client?.ask(`MSET ${jobs.map((job) => `${job} open`).join(' ')}`);
  await client?.ask(`RPUSH jobs ${jobs.join(' ')}`);
  const close = `local closed = 0
    for _, job in ipairs(redis.call("lrange", KEYS[1], 0, -1)) do
      if redis.call("getset", job, "closed") == "open" then closed = closed + 1 end
    end
    return closed`;
  t.is(await client?.ask(`EVAL '${close.replaceAll('\n', ' ')}' 1 jobs`), ':1500\r\n');
  const runs = /transactions_run_again:(\d+)/.exec((await client?.ask('INFO dynamo')) ?? '')?.[1];
  t.true(Number(runs) < 20, `it ran ${runs} times more`);
});

test('scripts on keys that they do not name run once, where the leads hold what their node holds', async (t) => {
  const cluster = await LiveServer.startCluster(3);
  t.teardown(() => Promise.all(cluster.map((server) => server.stop())));
  const client = await cluster[0]?.connect();
  const jobs = Array.from({ length: 60 }, (_, at) => `job:${(at * 37) % 60}`);
  await client?.ask(`RPUSH jobs ${jobs.join(' ')}`);
  const count = 'return redis.call("hincrby", redis.call("lpop", KEYS[1]), "tries", 1)';
  const all = jobs.map(() => `EVAL '${count}' 1 jobs`).join('\r\n');
  t.is(await client?.ask(all), ':1\r\n'.repeat(jobs.length));
  await client?.ask(`RPUSH jobs ${jobs.join(' ')}`);
  t.is(await client?.ask(all), ':2\r\n'.repeat(jobs.length));
  t.regex((await client?.ask('INFO dynamo')) ?? '', /transactions_run_again:0\r/);
  t.is(await (await cluster[1]?.connect())?.ask('HGET job:37 tries'), '$1\r\n2\r\n');
});
