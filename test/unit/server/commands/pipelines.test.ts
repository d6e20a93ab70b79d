/** Pipelined requests on one connection take effect and are answered in order. */
import { setImmediate } from 'node:timers/promises';
import test from 'ava';
import { byMode } from '../../../run-mode.js';
import { Prng } from '../../../simulation/world/prng.js';
import { bulk, LiveServer } from './live-server.js';

test('a pipeline spanning several socket reads stays ordered when every second command must run alone', async (t) => {
  const live = await LiveServer.start();
  t.teardown(() => live.stop());
  const client = await live.connect();
  await client.ask('MSET a 1 b 2');
  const words = Array.from({ length: 8_000 }, (_, i) => `${i}`);
  const sent = words.map((word) => `*1\r\n$6\r\nDBSIZE\r\n*2\r\n$4\r\nECHO\r\n${bulk(word)}`).join('');
  t.is(await client.ask(sent), words.map((word) => `:2\r\n${bulk(word)}`).join(''));
});

test('requests that arrive in chunks during a client pause are answered in order', async (t) => {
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

/** A script that pushes to undeclared keys. */
const UNDECLARED_PUSH = `EVAL 'for i = 2, #ARGV do redis.call("rpush", ARGV[i], ARGV[1]) end'`;

test('pipelined writes to a key take effect in order, inside and outside transactions', async (t) => {
  const cluster = await LiveServer.startCluster(3);
  t.teardown(() => Promise.all(cluster.map((server) => server.stop())));
  const random = new Prng(11);
  const keys = ['a', 'b', 'c', 'd', 'e'];
  const push = (key: string, value: number): string => `RPUSH ${key} ${value}`;
  // The first script is slow enough to be run on its own. The second accesses an undeclared key.
  const scripts = ['for i = 1, 4e6 do end', 'redis.call("incr", "other" .. ARGV[1] % 7)', '', '', '', ''].map(
    (before) => `EVAL '${before} for i = 1, #KEYS do redis.call("rpush", KEYS[i], ARGV[1]) end'`,
  );
  const written = new Map(keys.map((key): [string, number[]] => [key, []]));
  const requests: string[] = [];
  for (let value = 0; value < byMode(150, 400); value++) {
    const chosen = [...new Set([random.pick(keys), random.pick(keys)])];
    for (const key of chosen) written.get(key)?.push(value);
    const kind = random.below(10);
    const script = scripts[kind === 0 && value % 40 > 0 ? 2 : kind];
    if (script !== undefined) requests.push(`${script} ${chosen.length} ${chosen.join(' ')} ${value}`);
    else if (kind === 7) requests.push(`${UNDECLARED_PUSH} 0 ${value} ${chosen.join(' ')}`);
    else if (kind === 8) requests.push('MULTI', `${UNDECLARED_PUSH} 0 ${value} ${chosen.join(' ')}`, 'EXEC');
    else if (kind === 6) requests.push('MULTI', ...chosen.map((key) => push(key, value)), 'EXEC');
    else requests.push(...chosen.map((key) => push(key, value)));
  }
  const clients = await Promise.all(cluster.map((server) => server.connect()));
  for (const [at, client] of clients.entries()) {
    await client.ask('DEL a b c d e');
    await client.ask(requests.join('\r\n'));
    for (const [key, values] of written) {
      const reply = await client.ask(`LRANGE ${key} 0 -1`);
      t.deepEqual(reply.match(/^\d+/gm)?.map(Number), values, `${key} through node ${at}`);
    }
  }
});

test('pipelined transactions on different keys do not wait for each other', async (t) => {
  const cluster = await LiveServer.startCluster(3);
  t.teardown(() => Promise.all(cluster.map((server) => server.stop())));
  const [holder, client, other] = await Promise.all(cluster.map((server) => server.connect()));
  const held = holder?.ask(`EVAL 'while true do end' 1 x`);
  while (cluster[0]?.server.node.counters.transactions === 0) await setImmediate();
  const replies = client?.ask('MULTI\r\nINCR x\r\nEXEC\r\nMULTI\r\nINCR y\r\nGET y\r\nEXEC');
  while ((await other?.ask('GET y')) !== bulk('1')) await setImmediate();
  // `SCRIPT KILL` affects one node, and the script runs either at its origin or at the key's leader.
  const killers = await Promise.all(cluster.map((server) => server.connect()));
  while (!(await Promise.all(killers.map((killer) => killer.ask('SCRIPT KILL')))).includes('+OK\r\n'))
    await setImmediate();
  await held;
  t.is(await replies, `+OK\r\n+QUEUED\r\n*1\r\n:1\r\n+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n:1\r\n${bulk('1')}`);
});

test('commands after an in-flight transaction have their own database and MULTI state', async (t) => {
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

test('all replies to a pipelined transaction are sent in one socket write', async (t) => {
  const cluster = await LiveServer.startCluster(3);
  t.teardown(() => Promise.all(cluster.map((server) => server.stop())));
  const [server] = cluster;
  const client = await server?.connect();
  const writes: number[] = [];
  // Take the best of several tries, because a busy machine may spread the requests over several ticks.
  for (let at = 0; at < 30; at++) {
    const before = server?.server.clients.totals.writes ?? 0;
    await client?.ask('MULTI\r\nSET a 1\r\nSET b 1\r\nSET c 1\r\nEXEC');
    writes.push((server?.server.clients.totals.writes ?? 0) - before);
  }
  t.is(Math.min(...writes), 1, writes.join(' '));
});

test('a script with many undeclared keys is rerun a few times, not once per key', async (t) => {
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
  t.true(Number(runs) < 20, `the script was rerun ${runs} times`);
});

test('a script with undeclared keys runs once if the local replicas match the leaders', async (t) => {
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
