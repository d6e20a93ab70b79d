/** Replicates from a live Redis with `REPLICAOF` and `cartwheel follow`, under write load and faults. */
import test, { type ExecutionContext } from 'ava';
import type { Redis } from 'ioredis';
import { waitUntil } from '../../scripts/harness/processes/wait.js';
import { longTest } from '../long-test.js';
import { byMode } from '../run-mode.js';
import { connect, connectEmptied, FollowRun, startSource } from './migration/follow-fixtures.js';
import { READY_MS, TestCluster } from './processes.js';

/** How many keys of each type are written in every pass. */
const KEYS = byMode(4, 20);
/** Pause between write passes, so that replication can keep up. */
const PAUSE_MS = 200;

let cluster: TestCluster;

test.before(async () => {
  cluster = await TestCluster.start();
});

test.after.always(() => cluster.close());

longTest('REPLICAOF stays exact under load through failures of the link, of nodes and of the source', async (t) => {
  const { redis, theirs, ours } = await setUp(t);
  const writer = new Writer(theirs);
  await writer.pass(10);
  const [first, second, third] = ours;

  t.is(await second.call('REPLICAOF', '127.0.0.1', redis.port), 'OK');
  await writer.untilReplicated(third);
  await t.throwsAsync(third.set('key', 'of ours'), { message: /^READONLY/ });
  await t.throwsAsync(first.eval("return redis.call('SET', 'key', 'of ours')", 0), { message: /^READONLY/ });
  await untilLinkUp(first, redis.port);

  await theirs.call('CLIENT', 'KILL', 'TYPE', 'replica');
  await writer.untilReplicated(third);
  await cluster.node(0).kill();
  await writer.pass(10);
  await cluster.revive(0);
  await writer.untilReplicated(third);
  // Kill the node that runs the replication link.
  await cluster.node(1).kill();
  await writer.pass(10);
  await cluster.revive(1);
  await writer.untilReplicated(third);
  t.deepEqual(await contentOf(third), await contentOf(theirs));
  // Only the first sync was a full sync. All later ones were partial.
  t.regex(await theirs.info('stats'), /^sync_full:1\r$/m);

  await theirs.call('DEBUG', 'RESTART').catch(() => undefined);
  await writer.pass(10);
  await writer.untilReplicated(third);
  t.deepEqual(await contentOf(third), await contentOf(theirs));

  t.is(await first.call('REPLICAOF', 'NO', 'ONE'), 'OK');
  await theirs.set('key', 'of theirs');
  await third.set('key', 'of ours');
  t.is(await third.get('key'), 'of ours');
});

test.serial(
  'cartwheel follow resumes after SIGKILL, survives the loss of its target node, and exits on Ctrl-C',
  async (t) => {
    const { redis, theirs, ours } = await setUp(t);
    const [, , third] = ours;
    const { port } = cluster.node(0);
    const writer = new Writer(theirs);
    await writer.pass(10);
    await third.set('there', 'before');
    const refused = new FollowRun(t, redis.url, port);
    t.is(await refused.ended, 1);
    t.regex(refused.output, /this cluster has keys: --replace deletes them/);

    const killed = new FollowRun(t, redis.url, port, ['--replace']);
    await writer.untilReplicated(third);
    await untilLinkUp(third, redis.port);
    await killed.end('SIGKILL');
    await writer.pass(3);
    const run = new FollowRun(t, redis.url, port);
    await writer.untilReplicated(third);
    await Promise.all([cluster.node(0).kill(), writer.pass(3)]);
    await writer.untilReplicated(third);
    t.is(await run.end(), 0, run.output);
    t.deepEqual(await contentOf(third), await contentOf(theirs));
    t.regex(await theirs.info('stats'), /^sync_full:1\r$/m);
    t.is(await third.set('key', 'of ours'), 'OK');
  },
);

/** Starts a new Redis, flushes the cluster, and connects a client to each node. */
async function setUp(t: ExecutionContext) {
  const redis = await startSource(t, ['--enable-debug-command', 'yes']);
  await connectEmptied(t, cluster.node(0).port);
  return { redis, theirs: redis.client, ours: cluster.ports.map((port) => connect(t, port)) };
}

/** Writes to the source with mostly non-idempotent commands, so that a replayed command shows in the data. */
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

  /** Keeps writing until a new write reaches our node, then waits until the node has caught up. */
  async untilReplicated(ours: Redis): Promise<void> {
    const seen = async (): Promise<number> => Number(await ours.get('seen'));
    const from = this.#passes;
    await waitUntil(
      'replication makes progress',
      READY_MS,
      async () => {
        await this.pass(1);
        await this.redis.set('seen', this.#passes);
        const pass = await seen();
        return pass > from || `it has seen pass ${pass} of ${this.#passes}`;
      },
      PAUSE_MS,
    );
    await waitUntil(
      'replication has caught up',
      READY_MS,
      async () => (await seen()) === this.#passes || 'it is behind',
    );
  }
}

/** The follower publishes its link state and resume offset to the nodes with a short delay. */
function untilLinkUp(ours: Redis, sourcePort: number): Promise<void> {
  return waitUntil('ROLE says that the link is up', READY_MS, async () => {
    const role = String(await ours.call('ROLE'));
    return role.startsWith(`slave,127.0.0.1,${sourcePort},connected,`) || role;
  });
}

/** Returns all keys and values of the databases in use, in a canonical order. */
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
