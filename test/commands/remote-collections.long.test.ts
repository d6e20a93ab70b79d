/**
 * Compares transactions and multi-key commands with `redis-server`, through a node that is not a replica of the large
 * collections they use.
 */

import test from 'ava';
import { Redis } from 'ioredis';
import { THRESHOLDS } from '../../cluster/thresholds.js';
import { type CommandArgs, KEY_TYPES, randomCommand } from '../../scripts/verify/chaos/differential-commands.js';
import { longTest } from '../long-test.js';
import { byMode } from '../run-mode.js';
import { recordReads } from '../simulation/fixtures/element-reads.js';
import { Prng } from '../simulation/world/prng.js';
import { LiveServer } from '../unit/server/commands/live-server.js';
import { RedisProcess } from './redis-process.js';

const COUNT = 1_000;
const STEPS = byMode(25, 150);
const TIMEOUT_MS = 300_000;
const ELEMENTS = Array.from({ length: COUNT }, (_, at) => at);

const redis = await RedisProcess.start();
const cluster = await LiveServer.startCluster(2, { n: 1, r: 1, w: 1 }, { smallElementsMax: 16 });
const clients = cluster.map(({ port }) => new Redis(port));
const theirs = new Redis(redis.port);
// All keys share this hash tag, so this key locates their leader.
await clients[0].set('{t}', '');
const leaderIndex = cluster.findIndex(({ server: { node } }) =>
  node.replica.peek(node.openSession().addressOf(0, Buffer.from('{t}'))),
);
const [local, remote] = [clients[leaderIndex], clients[1 - leaderIndex]];
const reads = recordReads(cluster[leaderIndex].server.node.replica.elements);

test.after.always(async () => {
  for (const client of [...clients, theirs]) client.disconnect();
  await Promise.all(cluster.map((server) => server.stop()));
  await redis.stop();
});

function run(client: Redis, commands: readonly CommandArgs[]): Promise<unknown[]> {
  return Promise.all(commands.map(([name, ...rest]) => client.call(`${name}`, rest)));
}

function runTransaction(client: Redis, commands: readonly CommandArgs[]): Promise<unknown> {
  return client.multi(commands.map((words) => [...words])).exec();
}

for (const [at, type] of KEY_TYPES.entries()) {
  const keys = [`{t}one${at}`, `{t}other${at}`];
  test.serial(
    `random transactions on a remote collection built with ${type.fill('', [0])[0][0]} match Redis`,
    async (t) => {
      t.timeout(TIMEOUT_MS);
      for (const client of [local, theirs]) for (const key of keys) await run(client, type.fill(key, ELEMENTS));
      const prng = new Prng(at);
      for (let step = 0; step < STEPS; step++) {
        const [key, other] = prng.chance(0.5) ? keys : keys.toReversed();
        const commands = Array.from({ length: prng.between(1, 4) }, () => randomCommand(type, key, other, COUNT, prng));
        const ours = await (prng.chance(0.8) ? runTransaction(remote, commands) : runTransaction(local, commands));
        t.deepEqual(ours, await runTransaction(theirs, commands), JSON.stringify(commands));
      }
      t.deepEqual(await run(local, keys.map(type.readAll)), await run(theirs, keys.map(type.readAll)));
    },
  );
}

test.serial('commands on remote collections read only the ends of a list and the named fields of a hash', async (t) => {
  t.timeout(TIMEOUT_MS);
  for (const at of ELEMENTS) await local.rpush('{t}queue', at);
  await local.hset(
    '{t}hash',
    ELEMENTS.flatMap((at) => [at, at]),
  );
  await local.hlen('{t}hash');
  reads.length = 0;
  t.deepEqual(await remote.brpop('{t}queue', 0), ['{t}queue', `${COUNT - 1}`]);
  t.is(await remote.lmove('{t}queue', '{t}active', 'LEFT', 'LEFT'), '0');
  t.deepEqual(await remote.multi().lpush('{t}queue', 'new').hincrby('{t}hash', '7', 1).exec(), [
    [null, COUNT - 1],
    [null, 8],
  ]);
  t.true(reads.reduce((sum, rows) => sum + rows, 0) < COUNT / 10, `${reads}`);
});

test.serial('WATCH sees a field that another client has written', async (t) => {
  await remote.watch('{t}hash');
  await local.hset('{t}hash', '500', 'changed');
  t.is(await remote.multi().hset('{t}hash', '1', 'never').exec(), null);
});

test.serial('fields deleted by a transaction do not reappear when the hash becomes large again', async (t) => {
  await remote.multi().del('{t}hash').exec();
  await local.hset(
    '{t}hash',
    ELEMENTS.slice(0, 100).flatMap((at) => [`new${at}`, at]),
  );
  t.deepEqual([await local.hlen('{t}hash'), await local.hget('{t}hash', '7')], [100, null]);
});

longTest('RENAME moves a collection that exceeds the message size limit over an existing key', async (t) => {
  t.timeout(TIMEOUT_MS);
  const value = 'x'.repeat(THRESHOLDS.fetchBytes / 3);
  const count = Math.ceil((16 * 2 ** 20) / value.length) + 1;
  for (let at = 0; at < count; at++) await local.hset('{t}wide', `${at}`, value);
  t.is(await remote.rename('{t}wide', '{t}hash'), 'OK');
  t.deepEqual(
    await run(local, [
      ['hlen', '{t}hash'],
      ['exists', '{t}wide'],
      ['hstrlen', '{t}hash', count - 1],
    ]),
    [count, 0, value.length],
  );
});
