/** Moving from a running Redis: `REPLICAOF` and `cartwheel follow`, while clients write to the source and things break. */
import test, { type ExecutionContext } from 'ava';
import type { Redis } from 'ioredis';
import { waitUntil } from '../../scripts/harness/processes/wait.js';
import { longTest } from '../long-test.js';
import { byMode } from '../run-mode.js';
import { connect, connectEmptied, FollowRun, startSource } from './migration/follow-fixtures.js';
import { READY_MS, TestCluster } from './processes.js';

/** How many keys of each type are written in every pass. */
const KEYS = byMode(4, 20);
/** Between passes, so that the source is not faster than a copy can be. */
const PAUSE_MS = 200;

let cluster: TestCluster;

test.before(async () => {
  cluster = await TestCluster.start();
});

test.after.always(() => cluster.close());

longTest('a copy is exact though the link, a node and the source break while clients write', async (t) => {
  const { redis, theirs, ours } = await bothSides(t);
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

test.serial('cartwheel follow resumes after it was killed, survives the named node, and ends on Ctrl-C', async (t) => {
  const { redis, theirs, ours } = await bothSides(t);
  const [, , third] = ours;
  const { port } = cluster.node(0);
  const writer = new Writer(theirs);
  await writer.pass(10);
  await third.set('there', 'before');
  const refused = new FollowRun(t, redis.url, port);
  t.is(await refused.ended, 1);
  t.regex(refused.output, /this cluster has keys: --replace deletes them/);

  const killed = new FollowRun(t, redis.url, port, ['--replace']);
  await writer.untilFollowed(third);
  await untilNoted(third, redis.port);
  await killed.end('SIGKILL');
  await writer.pass(3);
  const run = new FollowRun(t, redis.url, port);
  await writer.untilFollowed(third);
  await Promise.all([cluster.node(0).kill(), writer.pass(3)]);
  await writer.untilFollowed(third);
  t.is(await run.end(), 0, run.output);
  t.deepEqual(await contentOf(third), await contentOf(theirs));
  t.regex(await theirs.info('stats'), /^sync_full:1\r$/m);
  t.is(await third.set('key', 'of ours'), 'OK');
});

/** A new Redis, and a client of each node of the emptied cluster. */
async function bothSides(t: ExecutionContext) {
  const redis = await startSource(t, ['--enable-debug-command', 'yes']);
  await connectEmptied(t, cluster.node(0).port);
  return { redis, theirs: redis.client, ours: cluster.ports.map((port) => connect(t, port)) };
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
