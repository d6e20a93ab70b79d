/**
 * Tests the ioredis methods for hashes, sets, sorted sets and lists. Commands issued in the same tick are sent as one
 * pipeline.
 */
import test, { type ExecutionContext } from 'ava';
import { Redis } from 'ioredis';
import { waitUntil } from '../../../scripts/harness/processes/wait.js';
import { longTest } from '../../long-test.js';
import { READY_MS } from '../processes.js';
import { cluster } from '../shared-cluster.js';
import { assertReplies } from './assert-replies.js';

const MANY = 2000;
const BYTES = Buffer.from([0, 255, 13, 10]);

function open(t: ExecutionContext, index: number): Redis {
  const client = new Redis(cluster.node(index).port, '127.0.0.1', { enableAutoPipelining: true });
  client.on('error', (error: Error) => t.fail(error.message));
  t.teardown(() => client.disconnect());
  return client;
}

test.serial('ioredis: hashes', async (t) => {
  const redis = open(t, 0);
  await assertReplies(t, [
    [redis.hset('ada', { name: 'Ada', born: 1815 }), 2],
    [redis.hset('ada', 'born', 1816, 'city', 'London'), 1],
    [redis.hset('ada', new Map([['score', '1']])), 1],
    [redis.hmset('ada', { born: 1815 }), 'OK'],
    [redis.hsetnx('ada', 'name', 'Augusta'), 0],
    [redis.hget('ada', 'name'), 'Ada'],
    [redis.hget('ada', 'none'), null],
    [redis.hmget('ada', 'city', 'none', 'born'), ['London', null, '1815']],
    [redis.hgetall('ada'), { name: 'Ada', born: '1815', city: 'London', score: '1' }],
    [redis.hkeys('ada'), ['name', 'born', 'city', 'score']],
    [redis.hvals('ada'), ['Ada', '1815', 'London', '1']],
    [redis.hlen('ada'), 4],
    [redis.hexists('ada', 'city'), 1],
    [redis.hstrlen('ada', 'city'), 6],
    [redis.hincrby('ada', 'score', 41), 42],
    [redis.hincrbyfloat('ada', 'score', 0.5), '42.5'],
    [redis.hscan('ada', 0, 'MATCH', 'c*'), ['0', ['city', 'London']]],
    [redis.hdel('ada', 'name', 'born', 'city', 'none'), 3],
    [redis.hrandfield('ada', 1, 'WITHVALUES'), ['score', '42.5']],
    [redis.hgetall('none'), {}],
    [redis.hset('bytes', BYTES, BYTES), 1],
    [redis.hgetBuffer('bytes', BYTES), BYTES],
    [redis.type('ada'), 'hash'],
  ]);
});

test.serial('ioredis: sets', async (t) => {
  const redis = open(t, 1);
  await assertReplies(t, [
    [redis.sadd('odd', 1, 3, 5, 5), 3],
    [redis.sadd('prime', ['2', '3', '5']), 3],
    [redis.scard('odd'), 3],
    [redis.smembers('odd'), ['1', '3', '5']],
    [redis.sismember('odd', 2), 0],
    [redis.smismember('odd', 1, 2, 3), [1, 0, 1]],
    [redis.sinter('odd', 'prime'), ['3', '5']],
    [redis.sunion('odd', 'prime'), ['1', '2', '3', '5']],
    [redis.sdiff('odd', 'prime'), ['1']],
    [redis.sintercard(2, 'odd', 'prime', 'LIMIT', 1), 1],
    [redis.sinterstore('both', 'odd', 'prime'), 2],
    [redis.sunionstore('all', 'odd', 'prime'), 4],
    [redis.sdiffstore('all', 'all', 'both'), 2],
    [redis.smembers('all'), ['1', '2']],
    [redis.smove('all', 'both', 1), 1],
    [redis.smembers('both'), ['1', '3', '5']],
    [redis.srem('both', 1, 3, 7), 2],
    [redis.srandmember('both'), '5'],
    [redis.srandmember('both', -2), ['5', '5']],
    [redis.sscan('both', 0, 'COUNT', 10), ['0', ['5']]],
    [redis.spop('both'), '5'],
    [redis.spop('both', 3), []],
    [redis.exists('both'), 0],
    [redis.sadd('bytes of a set', BYTES), 1],
    [redis.smembersBuffer('bytes of a set'), [BYTES]],
  ]);
});

test.serial('ioredis: sorted sets', async (t) => {
  const redis = open(t, 2);
  await assertReplies(t, [
    [redis.zadd('board', 10, 'ann', 20, 'bob', 30.5, 'cat'), 3],
    [redis.zadd('board', 'NX', 1, 'ann'), 0],
    [redis.zadd('board', 'XX', 'CH', 15, 'ann', 1, 'dan'), 1],
    [redis.zadd('board', 'GT', 'CH', 10, 'ann'), 0],
    [redis.zadd('board', 'INCR', 5, 'ann'), '20'],
    [redis.zincrby('board', 1, 'ann'), '21'],
    [redis.zscore('board', 'cat'), '30.5'],
    [redis.zmscore('board', 'ann', 'none'), ['21', null]],
    [redis.zcard('board'), 3],
    [redis.zrank('board', 'ann'), 1],
    [redis.zrevrank('board', 'bob'), 2],
    [redis.zrange('board', 0, '-1'), ['bob', 'ann', 'cat']],
    [redis.zrange('board', 0, '0', 'WITHSCORES'), ['bob', '20']],
    [redis.zrange('board', '+inf', '(20', 'BYSCORE', 'REV', 'WITHSCORES'), ['cat', '30.5', 'ann', '21']],
    [redis.zrevrange('board', 0, 1), ['cat', 'ann']],
    [redis.zrangebyscore('board', '(20', '+inf', 'LIMIT', 1, 5), ['cat']],
    [redis.zrevrangebyscore('board', 21, '-inf', 'WITHSCORES'), ['ann', '21', 'bob', '20']],
    [redis.zcount('board', 21, 30), 1],
    [redis.zscan('board', 0, 'MATCH', 'c*'), ['0', ['cat', '30.5']]],
    [redis.zadd('others', 1, 'ann', 2, 'eve'), 2],
    [redis.zunion(2, 'board', 'others', 'WEIGHTS', 1, 10), ['bob', 'eve', 'cat', 'ann']],
    [redis.zinter(2, 'board', 'others', 'AGGREGATE', 'MAX', 'WITHSCORES'), ['ann', '21']],
    [redis.zdiff(2, 'board', 'others'), ['bob', 'cat']],
    [redis.zinterstore('common', 2, 'board', 'others'), 1],
    [redis.zunionstore('united', 2, ['board', 'others'], 'AGGREGATE', 'MIN'), 4],
    [redis.zrange('united', 0, '-1', 'WITHSCORES'), ['ann', '1', 'eve', '2', 'bob', '20', 'cat', '30.5']],
    [redis.zrangestore('top', 'united', 0, 1, 'REV'), 2],
    [redis.zpopmin('united'), ['ann', '1']],
    [redis.zpopmax('united', 2), ['cat', '30.5', 'bob', '20']],
    [redis.zmpop(2, 'ann', 'top', 'MIN', 'COUNT', 5), ['top', [['bob', '20'], ['cat', '30.5']]]], // biome-ignore format: a reply
    [redis.zremrangebyscore('board', '-inf', 20), 1],
    [redis.zremrangebyrank('board', 0, 0), 1],
    [redis.zrandmember('board', 1, 'WITHSCORES'), ['cat', '30.5']],
    [redis.zrem('board', 'cat', 'none'), 1],
    [redis.zadd('names', 0, 'a', 0, 'b', 0, 'c'), 3],
    [redis.zrangebylex('names', '[b', '+'), ['b', 'c']],
    [redis.zlexcount('names', '-', '(c'), 2],
    [redis.bzpopmin('none', 'names', 1), ['names', 'a', '0']],
    [redis.bzpopmax('names', 0), ['names', 'c', '0']],
    [redis.geoadd('cities', 13.4, 52.5, 'Berlin', 2.35, 48.85, 'Paris'), 2],
    [redis.geosearch('cities', 'FROMLONLAT', 13, 52, 'BYRADIUS', 100, 'km', 'ASC'), ['Berlin']],
  ]);
});

test.serial('ioredis: lists', async (t) => {
  const redis = open(t, 0);
  await assertReplies(t, [
    [redis.rpush('list', 'b', 'c', 'd'), 3],
    [redis.lpush('list', 'a', 'z'), 5],
    [redis.rpushx('none', 'a'), 0],
    [redis.lrange('list', 0, -1), ['z', 'a', 'b', 'c', 'd']],
    [redis.llen('list'), 5],
    [redis.lindex('list', -2), 'c'],
    [redis.lpos('list', 'c'), 3],
    [redis.lpos('list', 'c', 'COUNT', 0), [3]],
    [redis.lset('list', 0, 'y'), 'OK'],
    [redis.linsert('list', 'BEFORE', 'b', 'a'), 6],
    [redis.lrem('list', 1, 'a'), 1],
    [redis.lpop('list'), 'y'],
    [redis.rpop('list', 2), ['d', 'c']],
    [redis.rpop('none'), null],
    [redis.rpoplpush('list', 'other'), 'b'],
    [redis.lmove('other', 'list', 'LEFT', 'RIGHT'), 'b'],
    [redis.brpoplpush('list', 'other', 1), 'b'],
    [redis.blmove('other', 'list', 'LEFT', 'LEFT', 1), 'b'],
    [redis.lmpop(2, 'other', 'list', 'RIGHT', 'COUNT', 1), ['list', ['a']]],
    [redis.ltrim('list', 1, -1), 'OK'],
    [redis.exists('list'), 0],
    [redis.rpush('bytes of a list', BYTES), 1],
    [redis.blpopBuffer('list', 'bytes of a list', 0), [Buffer.from('bytes of a list'), BYTES]],
  ]);
});

longTest('ioredis: scan streams return every element of a large collection, through any node', async (t) => {
  const names = Array.from({ length: MANY }, (_, index) => `name ${index}`);
  const writer = open(t, 0);
  await writer.hset('many fields', Object.fromEntries(names.map((name) => [name, 'v'])));
  await writer.sadd('many members', names);
  await writer.zadd('many scores', ...names.flatMap((name, index) => [index, name]));
  for (const index of cluster.nodes.keys()) {
    const redis = open(t, index);
    for (const [stream, isPair] of [
      [redis.hscanStream('many fields', { count: 500 }), true],
      [redis.sscanStream('many members', { count: 500 }), false],
      [redis.zscanStream('many scores', { count: 500 }), true],
    ] as const) {
      const found = new Set<string>();
      for await (const page of stream) {
        (page as string[]).forEach((name, position) => {
          if (!isPair || position % 2 === 0) found.add(name);
        });
      }
      t.deepEqual([...found].sort(), [...names].sort());
    }
  }
});

test.serial('ioredis: clients blocked on different nodes are served in arrival order', async (t) => {
  const watchers = [open(t, 0), open(t, 1), open(t, 2)];
  const countWaiting = async (): Promise<number> => {
    const infos = await Promise.all(watchers.map((watcher) => watcher.info('clients')));
    return infos.reduce((sum, info) => sum + Number(/blocked_clients:(\d+)/.exec(info)?.[1]), 0);
  };
  const waiting: Promise<unknown>[] = [];
  for (const index of [2, 0, 1, 2, 1, 0]) {
    waiting.push(open(t, index).blpop('jobs', 'later jobs', 0));
    await waitUntil('one more client is blocked', READY_MS, async () => {
      const count = await countWaiting();
      return count === waiting.length || `only ${count}`;
    });
    // A node's clock can lag by a message's delay. Writes carry this node's time to the leaders of their keys.
    await Promise.all(Array.from({ length: 40 }, (_, key) => watchers[index].incr(`tick:${key}`)));
  }
  await watchers[0]?.rpush('jobs', ...waiting.keys());
  t.deepEqual(
    await Promise.all(waiting),
    waiting.map((_, index) => ['jobs', `${index}`]),
  );
});
