/** Moving from a running Redis: `REPLICAOF` and `cartwheel follow`, while clients write to the source and things break. */
import { spawn } from 'node:child_process';
import test, { type ExecutionContext } from 'ava';
import { Cluster, Redis } from 'ioredis';
import { NODE_PROGRAM, nodeFlags } from '../../scripts/processes/node-start.js';
import { freePorts } from '../../scripts/processes/ports.js';
import { waitUntil } from '../../scripts/processes/wait.js';
import { RedisProcess } from '../commands/redis-process.js';
import { READY_MS, runProgram, TestCluster } from './processes.js';

const PROGRAM = [...nodeFlags(), NODE_PROGRAM];
/** So many keys of each kind are written again and again. */
const KEYS = 20;
/** Of three masters. */
const SLOT_RANGES = [
  ['0', '5000'],
  ['5001', '10000'],
  ['10001', '16383'],
];
const MANY = Array.from({ length: 300 }, (_, index) => index);
/** Between passes, so that the source is not faster than a copy can be. */
const PAUSE_MS = 200;

test.serial('a copy is exact though the link, a node and the source break while clients write', async (t) => {
  const { cluster, redis, theirs, ours } = await bothSides(t);
  const writer = new Writer(theirs);
  await writer.pass(10);
  const [first, second, third] = ours;

  t.is(await second.call('REPLICAOF', '127.0.0.1', redis.port), 'OK');
  await writer.untilFollowed(third);
  await t.throwsAsync(third.set('key', 'of ours'), { message: /^READONLY/ });
  await t.throwsAsync(first.eval("return redis.call('SET', 'key', 'of ours')", 0), { message: /^READONLY/ });
  await untilNoted(first, redis.port);

  await theirs.call('CLIENT', 'KILL', 'TYPE', 'replica');
  await writer.untilFollowed(third);
  await cluster.node(0).kill();
  await writer.pass(10);
  await cluster.revive(0);
  await writer.untilFollowed(third);
  // The node that copies.
  await cluster.node(1).kill();
  await writer.pass(10);
  await cluster.revive(1);
  await writer.untilFollowed(third);
  t.deepEqual(await contentOf(third), await contentOf(theirs));
  // It was copied once. After that, only what came next was sent.
  t.regex(await theirs.info('stats'), /^sync_full:1\r$/m);

  await theirs.call('DEBUG', 'RESTART').catch(() => undefined);
  await writer.pass(10);
  await writer.untilFollowed(third);
  t.deepEqual(await contentOf(third), await contentOf(theirs));

  t.is(await first.call('REPLICAOF', 'NO', 'ONE'), 'OK');
  await theirs.set('key', 'of theirs');
  await third.set('key', 'of ours');
  t.is(await third.get('key'), 'of ours');
});

test.serial('cartwheel follow goes on where it was killed, and ends by Ctrl-C', async (t) => {
  const { cluster, redis, theirs, ours } = await bothSides(t);
  const [, , third] = ours;
  const [port = 0] = cluster.ports;
  const writer = new Writer(theirs);
  await writer.pass(10);
  const args = [...PROGRAM, 'follow', `redis://127.0.0.1:${redis.port}`, '--port', `${port}`];
  await third.set('there', 'before');
  t.regex((await runProgram(process.execPath, args)).errorOutput, /this cluster has keys: --replace deletes them/);

  const killed = spawn(process.execPath, [...args, '--replace'], { stdio: 'ignore' });
  t.teardown(() => killed.kill('SIGKILL'));
  await writer.untilFollowed(third);
  await untilNoted(third, redis.port);
  killed.kill('SIGKILL');
  await writer.pass(10);
  const going = spawn(process.execPath, args, { stdio: 'ignore' });
  t.teardown(() => going.kill('SIGKILL'));
  const ended = new Promise((resolve) => going.on('exit', resolve));
  await writer.untilFollowed(third);
  t.is(await third.exists('there'), 0);
  t.deepEqual(await contentOf(third), await contentOf(theirs));
  t.regex(await theirs.info('stats'), /^sync_full:1\r$/m);
  going.kill('SIGINT');
  t.is(await ended, 0);
  t.is(await third.set('key', 'of ours'), 'OK');
});

test.serial('all masters of a Redis Cluster are followed', async (t) => {
  const busPorts = await freePorts(SLOT_RANGES.length);
  const [cluster, ...masters] = await Promise.all([
    TestCluster.start({ nodeCount: 1 }),
    ...busPorts.map((port) => RedisProcess.start(['--cluster-enabled', 'yes', '--cluster-port', `${port}`])),
  ]);
  const clients = masters.map(({ port }) => new Redis(port));
  const [ours, theirs] = [new Redis(cluster.node(0).port), new Cluster([{ host: '127.0.0.1', port: masters[0].port }])];
  t.teardown(async () => {
    for (const client of [ours, theirs, ...clients]) client.disconnect();
    await Promise.all([cluster, ...masters].map((one) => ('close' in one ? one.close() : one.stop())));
  });
  for (const [at, client] of clients.entries()) {
    await client.call('CLUSTER', 'ADDSLOTSRANGE', ...SLOT_RANGES[at]);
    await client.call('CLUSTER', 'MEET', '127.0.0.1', masters[0].port, busPorts[0]);
  }
  for (const client of clients) {
    await waitUntil('the masters know each other', READY_MS, async () => {
      return (
        /cluster_state:ok.*cluster_known_nodes:3/s.test(String(await client.call('CLUSTER', 'INFO'))) || 'they do not'
      );
    });
  }
  const write = (): Promise<unknown> => Promise.all(MANY.map((key) => theirs.incr(`key ${key}`)));
  await write();
  t.is(await ours.call('REPLICAOF', '127.0.0.1', masters[1].port), 'OK');
  for (let passes = 2; passes <= 4; passes++) {
    await write();
    await waitUntil('all has come', READY_MS, async () => {
      const counts = await ours.mget(MANY.map((key) => `key ${key}`));
      return counts.every((count) => count === `${passes}`) || `the counts are ${[...new Set(counts)]}`;
    });
  }
});

/** A cluster, a Redis, and a client of each node. */
async function bothSides(t: ExecutionContext) {
  const [cluster, redis] = await Promise.all([
    TestCluster.start(),
    RedisProcess.start([
      '--enable-debug-command',
      'yes',
      '--repl-diskless-sync-delay',
      '0',
      '--repl-backlog-size',
      '100mb',
    ]),
  ]);
  const theirs = new Redis(redis.port);
  const ours = cluster.ports.map((port) => new Redis(port, { maxRetriesPerRequest: null }));
  t.teardown(async () => {
    for (const client of [theirs, ...ours]) client.disconnect();
    await Promise.all([cluster.close(), redis.stop()]);
  });
  return { cluster, redis, theirs, ours };
}

/** Writes to the source what a wrong copy would show: nearly all of it counts twice if it is repeated. */
class Writer {
  #passes = 0;

  constructor(private readonly redis: Redis) {}

  async pass(times: number): Promise<void> {
    for (let left = times; left > 0; left--) {
      this.#passes++;
      const at = this.#passes;
      const pipeline = this.redis.pipeline();
      for (let key = 0; key < KEYS; key++) {
        pipeline.incr(`count ${key}`);
        pipeline.rpush(`list ${key}`, at, `element ${at}`);
        pipeline.lpop(`list ${key}`);
        pipeline.append(`text ${key}`, `${at},`);
        pipeline.hincrby(`hash ${key}`, `field ${at % 3}`, at);
        pipeline.xadd(`stream ${key}`, 'MAXLEN', 15, '*', 'at', at);
        pipeline.call('MULTI');
        pipeline.incr(`count ${key}`);
        pipeline.sadd(`set ${key}`, at);
        pipeline.zincrby(`zset ${key}`, 1.5, `member ${at % 4}`);
        pipeline.call('EXEC');
        pipeline.set(`brief ${key} ${at}`, at, 'EX', 100_000);
      }
      pipeline.rename('list 1', 'list 2').del('set 1').select(3).incr('count').select(0);
      await pipeline.exec();
    }
  }

  /** Writes on until a node of ours has something of now, and then waits until it has all. */
  async untilFollowed(ours: Redis): Promise<void> {
    const seen = async (): Promise<number> => Number(await ours.get('seen'));
    const from = this.#passes;
    await waitUntil(
      'the copy goes on',
      READY_MS,
      async () => {
        await this.pass(1);
        await this.redis.set('seen', this.#passes);
        const pass = await seen();
        return pass > from || `it has seen pass ${pass} of ${this.#passes}`;
      },
      PAUSE_MS,
    );
    await waitUntil('the copy has all', READY_MS, async () => (await seen()) === this.#passes || 'it is behind');
  }
}

/** Who copies tells the nodes a little later that it follows, and where another could go on. */
function untilNoted(ours: Redis, sourcePort: number): Promise<void> {
  return waitUntil('ROLE says that the link is up', READY_MS, async () => {
    const role = String(await ours.call('ROLE'));
    return role.startsWith(`slave,127.0.0.1,${sourcePort},connected,`) || role;
  });
}

/** All keys of the databases that are written to, with their values in one order. */
async function contentOf(redis: Redis): Promise<ReadonlyMap<string, unknown>> {
  const content = new Map<string, unknown>();
  for (const db of [3, 0]) {
    await redis.select(db);
    for await (const names of redis.scanStream({ count: 1000 })) {
      for (const name of names as string[]) content.set(`${db} ${name}`, await valueIn(redis, name));
    }
  }
  return new Map([...content].sort(([one], [other]) => (one < other ? -1 : 1)));
}

async function valueIn(redis: Redis, name: string): Promise<unknown> {
  const expiry = await redis.call('PEXPIRETIME', name);
  switch (await redis.type(name)) {
    case 'string':
      return [expiry, await redis.get(name)];
    case 'list':
      return [expiry, await redis.lrange(name, 0, -1)];
    case 'set':
      return [expiry, (await redis.smembers(name)).sort()];
    case 'zset':
      return [expiry, await redis.zrange(name, '0', '-1', 'WITHSCORES')];
    case 'hash':
      return [expiry, Object.entries(await redis.hgetall(name)).sort()];
    default:
      return [expiry, await redis.xrange(name, '-', '+')];
  }
}
