/** Transactions and commands on several keys, at a node that is no replica of their long collections, beside `redis-server`. */
import test from 'ava';
import { Redis } from 'ioredis';
import { FETCH_BYTES } from '../../cluster/compat/limits.js';
import { type CommandArgs, KEY_TYPES, randomCommand } from '../../scripts/verify/chaos/differential-commands.js';
import { byMode } from '../run-mode.js';
import { readsOf } from '../simulation/element-reads.js';
import { Prng } from '../simulation/prng.js';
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
// All keys have this tag.
await clients[0].set('{t}', '');
const leadAt = cluster.findIndex(({ server: { node } }) =>
  node.replica.peek(node.openSession().addressOf(0, Buffer.from('{t}'))),
);
const [near, far] = [clients[leadAt], clients[1 - leadAt]];
const reads = readsOf(cluster[leadAt].server.node.replica.elements);

test.after.always(async () => {
  for (const client of [...clients, theirs]) client.disconnect();
  await Promise.all(cluster.map((server) => server.stop()));
  await redis.stop();
});

function run(client: Redis, commands: readonly CommandArgs[]): Promise<unknown[]> {
  return Promise.all(commands.map(([name, ...rest]) => client.call(`${name}`, rest)));
}

function inOneStep(client: Redis, commands: readonly CommandArgs[]): Promise<unknown> {
  return client.multi(commands.map((words) => [...words])).exec();
}

for (const [at, type] of KEY_TYPES.entries()) {
  const keys = [`{t}one${at}`, `{t}other${at}`];
  test.serial(
    `random transactions on what ${type.fill('', [0])[0][0]} has made are answered as by Redis`,
    async (t) => {
      t.timeout(TIMEOUT_MS);
      for (const client of [near, theirs]) for (const key of keys) await run(client, type.fill(key, ELEMENTS));
      const prng = new Prng(at);
      for (let step = 0; step < STEPS; step++) {
        const [key, other] = prng.chance(0.5) ? keys : keys.toReversed();
        const commands = Array.from({ length: prng.between(1, 4) }, () => randomCommand(type, key, other, COUNT, prng));
        const ours = await (prng.chance(0.8) ? inOneStep(far, commands) : inOneStep(near, commands));
        t.deepEqual(ours, await inOneStep(theirs, commands), JSON.stringify(commands));
      }
      t.deepEqual(await run(near, keys.map(type.readAll)), await run(theirs, keys.map(type.readAll)));
    },
  );
}

test.serial('a queue is worked on at its ends, and a hash at the fields that are named', async (t) => {
  t.timeout(TIMEOUT_MS);
  for (const at of ELEMENTS) await near.rpush('{t}queue', at);
  await near.hset(
    '{t}hash',
    ELEMENTS.flatMap((at) => [at, at]),
  );
  await near.hlen('{t}hash');
  reads.length = 0;
  t.deepEqual(await far.brpop('{t}queue', 0), ['{t}queue', `${COUNT - 1}`]);
  t.is(await far.lmove('{t}queue', '{t}active', 'LEFT', 'LEFT'), '0');
  t.deepEqual(await far.multi().lpush('{t}queue', 'new').hincrby('{t}hash', '7', 1).exec(), [
    [null, COUNT - 1],
    [null, 8],
  ]);
  t.true(reads.reduce((sum, rows) => sum + rows, 0) < COUNT / 10, `${reads}`);
});

test.serial('WATCH sees a field that another client has written', async (t) => {
  await far.watch('{t}hash');
  await near.hset('{t}hash', '500', 'changed');
  t.is(await far.multi().hset('{t}hash', '1', 'never').exec(), null);
});

test.serial('what a transaction has deleted does not show when the key is long again', async (t) => {
  await far.multi().del('{t}hash').exec();
  await near.hset(
    '{t}hash',
    ELEMENTS.slice(0, 100).flatMap((at) => [`new${at}`, at]),
  );
  t.deepEqual([await near.hlen('{t}hash'), await near.hget('{t}hash', '7')], [100, null]);
});

test.serial('a collection that is longer than a message is renamed, also in place of another', async (t) => {
  t.timeout(TIMEOUT_MS);
  const value = 'x'.repeat(FETCH_BYTES / 3);
  const count = Math.ceil((16 * 2 ** 20) / value.length) + 1;
  for (let at = 0; at < count; at++) await near.hset('{t}wide', `${at}`, value);
  t.is(await far.rename('{t}wide', '{t}hash'), 'OK');
  t.deepEqual(
    await run(near, [
      ['hlen', '{t}hash'],
      ['exists', '{t}wide'],
      ['hstrlen', '{t}hash', count - 1],
    ]),
    [count, 0, value.length],
  );
});
