/** Tests that `cartwheel verify` finds every kind of difference and reports no false ones. */
import test from 'ava';
import { FaultyProxy } from '../../../scripts/harness/faulty-proxy.js';
import { RedisProcess } from '../../commands/redis-process.js';
import { longTest } from '../../long-test.js';
import { byMode, SEED } from '../../run-mode.js';
import { LiveServer } from '../../unit/server/commands/live-server.js';
import { RandomWriter } from './random-writer.js';
import { assertFindsEach, REDIS_7_CASES, REDIS_8_CASES } from './verify-cases.js';
import { copyKeys, runVerify, send } from './verify-run.js';

const library = (name: string, result: number): string[] => [
  ...['FUNCTION', 'LOAD', 'REPLACE'],
  `#!lua name=${name}\nredis.register_function('${name}', function() return ${result} end)`,
];

let redis: RedisProcess;
let nodes: LiveServer[];
let other: LiveServer;
let port: number;

test.before(async () => {
  redis = await RedisProcess.start(['--databases', '32']);
  // With this scope, a plain SCAN returns only the keys of one node.
  nodes = await LiveServer.startCluster(2, { scanScope: 'node' });
  other = await LiveServer.start();
  port = nodes[0].port;
});

test.beforeEach(async () => {
  await Promise.all([redis.port, port, other.port].map((each) => send(each, 'FLUSHALL', 'FUNCTION FLUSH')));
});

test.after.always(() => Promise.all([redis, other, ...nodes].map((server) => server.stop())));

longTest('each kind of difference from a Redis is listed with its reason', async (t) => {
  await assertFindsEach(t, redis.port, port, REDIS_7_CASES);
});

longTest('differences in field TTLs, idempotency state and arrays are listed', async (t) => {
  await assertFindsEach(t, other.port, port, REDIS_8_CASES);
});

longTest(`an exact copy of random data has no differences, and verify writes nothing (seed ${SEED})`, async (t) => {
  await new RandomWriter(redis.port, { seed: SEED, shortTtlMs: false }).write(byMode(1000, 20_000));
  await copyKeys(redis.port, port, [0, 1, 5]);
  await send(redis.port, 'CONFIG RESETSTAT');
  const { isSame, findings, output } = await runVerify(redis.port, port);
  t.deepEqual({ isSame, findings }, { isSame: true, findings: [] });
  t.regex(output, /^keys compared: \d{3}\nresult: no differences\n$/);

  const [statistics, writes] = await send(redis.port, 'INFO commandstats', 'ACL CAT write');
  const used = [...String(statistics).matchAll(/^cmdstat_([^:]+)/gm)].map(([, name]) => name);
  t.true(used.includes('xpending'));
  t.deepEqual(
    used.filter((name) => String(writes).split(',').includes(name) || name === 'pfcount'),
    [],
  );
});

longTest('equal values with different encodings are not differences', async (t) => {
  const same = [
    'PFADD dense a b c',
    'PFADD counted a',
    'ZADD scores 0.1 a 1e21 b -0 c',
    'SET far v PXAT 9223372036854775807',
  ];
  await send(redis.port, ...same, 'SADD set 1 2 3', 'HSET hash a 1 b 2', 'PFCOUNT counted', 'PFDEBUG TODENSE dense');
  await send(port, ...same, 'SADD set 3 2 1', 'HSET hash b 2 a 1');
  t.notDeepEqual(await send(redis.port, 'GET dense'), await send(port, 'GET dense'));
  t.like(await runVerify(redis.port, port), { isSame: true, findings: [] });
});

test.serial('all databases and binary key names are compared', async (t) => {
  const name = (byte: number): Buffer => Buffer.from([byte, 0x22, 0x0a]);
  await send(redis.port, ['SET', name(0xfe), 'v'], 'SELECT 3', 'SET moved v', 'SELECT 20', 'SET high v');
  await send(port, ['SET', name(0xff), 'v'], 'SELECT 15', 'SET moved v');
  t.deepEqual((await runVerify(redis.port, port)).findings, [
    'different: db 0 "\\xfe\\"\\n": missing in the cluster',
    'different: db 0 "\\xff\\"\\n": only in the cluster',
    'different: db 15 "moved": only in the cluster',
    'different: db 20 "high": missing in the cluster: the cluster has no database 20',
    'different: db 3 "moved": missing in the cluster',
  ]);
});

longTest('extra keys are found on every node and on every page of a scan', async (t) => {
  const pairs = (prefix: string): string[] => Array.from({ length: 2500 }, (_, at) => [`${prefix}${at}`, 'v']).flat();
  await send(redis.port, ['MSET', ...pairs('theirs')]);
  await send(port, ['MSET', ...pairs('ours')]);
  const { findings, output } = await runVerify(redis.port, port);
  t.is(new Set(findings).size, 5000);
  t.regex(output, /^result: 5,000 different, 0 unverified$/m);
});

longTest('function libraries are compared, and --allow-extra accepts what only one side has', async (t) => {
  await send(redis.port, library('same', 1), library('changed', 1), library('theirs', 1), 'MSET theirs v shared v');
  await send(port, library('same', 1), library('changed', 2), library('ours', 1), 'MSET ours v shared w');
  const listed = async (...flags: string[]): Promise<string[]> =>
    (await runVerify(redis.port, port, ...flags)).findings.map((line) => line.split(': ')[1]).sort();
  const always = ['db 0 "shared"', 'function library changed'];
  const theirs = ['db 0 "theirs"', 'function library theirs'];
  const ours = ['db 0 "ours"', 'function library ours'];
  t.deepEqual(await listed(), [...always, ...theirs, ...ours].sort());
  t.deepEqual(await listed('--allow-extra', 'cluster'), [...always, ...theirs].sort());
  t.deepEqual(await listed('--allow-extra', 'source'), [...always, ...ours].sort());
});

test.serial('--ttl-tolerance-ms accepts close expiry times, but not a missing one', async (t) => {
  await send(redis.port, ...['near', 'far', 'lost'].map((key) => `SET ${key} v PXAT 4102444800000`));
  await send(port, 'SET near v PXAT 4102444800500', 'SET far v PXAT 4102444800501', 'SET lost v');
  const { findings } = await runVerify(redis.port, port, '--ttl-tolerance-ms', '500');
  t.deepEqual(
    findings.map((line) => line.split('"')[1]),
    ['far', 'lost'],
  );
});

longTest('siblings are compared with another Cartwheel, and listed against a Redis', async (t) => {
  const writeSiblings = async (at: number, key: string, ...values: string[]): Promise<void> => {
    const [[token]] = (await send(at, `GET ${key} CONTEXT`)) as [[Buffer]];
    for (const value of values) await send(at, ['SET', key, value, 'CONTEXT', token]);
  };
  for (const key of ['same', 'fewer', 'changed']) await writeSiblings(port, key, 'milk', 'eggs');
  await writeSiblings(other.port, 'same', 'milk', 'eggs');
  await writeSiblings(other.port, 'fewer', 'eggs');
  await writeSiblings(other.port, 'changed', 'tea', 'eggs');
  t.deepEqual((await runVerify(other.port, port)).findings, [
    'different: db 0 "changed": sibling: "tea" at the source, "milk" in the cluster',
    'different: db 0 "fewer": number of siblings: 1 at the source, 2 in the cluster',
  ]);

  await send(redis.port, 'MSET same eggs fewer eggs changed milk');
  t.is((await runVerify(redis.port, port)).findings.length, 3);
  t.deepEqual((await runVerify(redis.port, port, '--ignore-siblings')).findings, [
    'different: db 0 "changed": value: "milk" at the source, "eggs" in the cluster',
  ]);
});

test.serial('a large key is read in pages, so a difference near its start ends the reading', async (t) => {
  const elements = Array.from({ length: 100 }, (_, at) => Buffer.alloc(50_000, at));
  await send(redis.port, ['RPUSH', 'large', ...elements]);
  await send(port, ['RPUSH', 'large', ...elements.with(20, Buffer.from('x'))]);
  const proxy = await FaultyProxy.start(redis.port);
  t.teardown(() => proxy.close());
  const ranges: number[] = [];
  proxy.onRequest = (chunk) => {
    const [, first, last] = /LRANGE\r\n.*\r\nlarge\r\n.*\r\n(\d+)\r\n.*\r\n(\d+)/.exec(String(chunk)) ?? [];
    if (first !== undefined) ranges.push(Number(last) - Number(first) + 1);
  };
  t.regex((await runVerify(proxy.port, port)).findings.join(), /"large": element 20: 50,000 bytes/);
  // `verify` adapts the page size to the element size seen on the first page. The recheck reads the same pages.
  t.deepEqual(ranges, [16, 5, 16, 5]);
});

test.serial('a cluster is not compared with itself', async (t) => {
  for (const node of nodes) await t.throwsAsync(runVerify(node.port, port), { message: /the same server or cluster/ });
});
