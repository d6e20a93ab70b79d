/** Tests custom ioredis commands defined by Lua scripts, auto-pipelined together with ordinary commands. */
import test, { type ExecutionContext } from 'ava';
import { Cluster, Redis, type Result } from 'ioredis';
import { cluster } from '../shared-cluster.js';

declare module 'ioredis' {
  interface RedisCommander<Context> {
    pay(from: string, to: string, amount: number): Result<[number, number] | null, Context>;
  }
}

const ACCOUNTS = 10;
const START = 100;
const PAYMENTS = 300;

const OPTIONS = {
  enableAutoPipelining: true,
  keyPrefix: 'account:',
  scripts: {
    pay: {
      numberOfKeys: 2,
      lua: `
        if tonumber(redis.call('GET', KEYS[1])) < tonumber(ARGV[1]) then return false end
        return { redis.call('DECRBY', KEYS[1], ARGV[1]), redis.call('INCRBY', KEYS[2], ARGV[1]) }`,
    },
  },
};

function open(t: ExecutionContext, index: number): Redis {
  const client = new Redis(cluster.node(index).port, '127.0.0.1', OPTIONS);
  client.on('error', (error: Error) => t.fail(error.message));
  t.teardown(() => client.disconnect());
  return client;
}

function openCluster(t: ExecutionContext): Cluster {
  const client = new Cluster(
    cluster.ports.map((port) => ({ host: '127.0.0.1', port })),
    OPTIONS,
  );
  client.on('error', (error: Error) => t.fail(error.message));
  t.teardown(() => client.disconnect());
  return client;
}

test.serial('ioredis: pipelined custom and built-in commands each get their own reply, in order', async (t) => {
  // Only the first node is sent the script. The other nodes fetch it from there.
  for (const index of cluster.nodes.keys()) {
    const client = open(t, index);
    t.deepEqual(
      await Promise.all([
        client.mset({ ada: 5, bob: 0 }),
        client.pay('ada', 'bob', 3),
        client.get('ada'),
        client.pay('ada', 'bob', 3),
        client.pay('bob', 'ada', 1),
        client.mget('ada', 'bob'),
      ]),
      ['OK', [2, 3], '2', null, [2, 3], ['3', '2']],
    );
    const [wrong, right] = await Promise.allSettled([client.pay('nobody', 'ada', 1), client.pay('ada', 'bob', 1)]);
    t.is(wrong.status, 'rejected');
    t.like(right, { status: 'fulfilled', value: [2, 3] });
  }
});

test.serial('ioredis: a cluster client routes a custom command by its keys', async (t) => {
  const client = openCluster(t);
  const tags = Array.from({ length: ACCOUNTS }, (_, index) => `{${index}}`);
  t.deepEqual(
    await Promise.all(
      tags.flatMap((tag) => [
        client.set(`${tag}:a`, 5),
        client.set(`${tag}:b`, 0),
        client.pay(`${tag}:a`, `${tag}:b`, 3),
      ]),
    ),
    tags.flatMap(() => ['OK', 'OK', [2, 3]]),
  );
});

test.serial('ioredis: concurrent scripted payments through all nodes preserve the total balance', async (t) => {
  const clients = [open(t, 0), open(t, 1), open(t, 2)];
  const names = Array.from({ length: ACCOUNTS }, (_, index) => `${index}`);
  const nameOf = (index: number): string => `${index % ACCOUNTS}`;
  await clients[0]?.mset(Object.fromEntries(names.map((name) => [name, START])));
  await Promise.all(
    clients.flatMap((client, which) =>
      Array.from({ length: PAYMENTS / clients.length }, (_, index) =>
        client.pay(nameOf(index), nameOf(index * 3 + which + 1), (index * 7) % 60),
      ),
    ),
  );
  for (const index of cluster.nodes.keys()) {
    const amounts = (await open(t, index).mget(names)).map(Number);
    t.is(
      amounts.reduce((sum, amount) => sum + amount, 0),
      ACCOUNTS * START,
    );
    t.true(amounts.every((amount) => amount >= 0));
  }
});
