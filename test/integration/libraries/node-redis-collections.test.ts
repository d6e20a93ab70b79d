/**
 * Tests the node-redis methods for hashes, sets, sorted sets and lists, with both RESP2 and RESP3 because the reply
 * formats differ.
 */
import test, { type ExecutionContext } from 'ava';
import { createClient } from 'redis';
import { longTest } from '../../long-test.js';
import { cluster } from '../shared-cluster.js';
import { assertReplies } from './assert-replies.js';
import { ROUNDS, retryInDoubt, runWithNodeKill } from './run-with-node-kill.js';

const VICTIM = 2;

async function open(t: ExecutionContext, index: number, RESP: 2 | 3 = 2) {
  const client = createClient({ RESP, socket: { host: '127.0.0.1', port: cluster.node(index).port } });
  client.on('error', (error: Error) => t.fail(error.message));
  await client.connect();
  t.teardown(() => client.destroy());
  return client;
}

for (const protocol of [2, 3] as const) {
  /** Each protocol uses separate keys. */
  const scoped = (key: string): string => `${key} ${protocol}`;

  test.serial(`node-redis: hashes, with RESP${protocol}`, async (t) => {
    const redis = await open(t, 0, protocol);
    const ada = scoped('ada');
    await assertReplies(t, [
      [redis.hSet(ada, { name: 'Ada', born: 1815 }), 2],
      [redis.hSet(ada, 'born', 1816), 0],
      [redis.hSetNX(ada, 'city', 'London'), 1],
      [redis.hGet(ada, 'name'), 'Ada'],
      [redis.hmGet(ada, ['city', 'none']), ['London', null]],
      [redis.hGetAll(ada).then((fields) => ({ ...fields })), { name: 'Ada', born: '1816', city: 'London' }],
      [redis.hKeys(ada), ['name', 'born', 'city']],
      [redis.hVals(ada), ['Ada', '1816', 'London']],
      [redis.hLen(ada), 3],
      [redis.hExists(ada, 'none'), 0],
      [redis.hStrLen(ada, 'city'), 6],
      [redis.hIncrBy(ada, 'born', -1), 1815],
      [redis.hIncrByFloat(ada, 'score', 0.5), '0.5'],
      [redis.hScan(ada, '0', { MATCH: 'c*' }), { cursor: '0', entries: [{ field: 'city', value: 'London' }] }],
      [redis.hExpire(ada, ['city', 'none'], 1000), [1, -2]],
      [redis.hPersist(ada, 'city'), [1]],
      [redis.hDel(ada, ['name', 'born', 'score']), 3],
      [redis.hRandField(ada), 'city'],
      [redis.hRandFieldCountWithValues(ada, 2), [{ field: 'city', value: 'London' }]],
      [redis.hGetAll('none').then((fields) => ({ ...fields })), {}],
    ]);
  });

  test.serial(`node-redis: sets, with RESP${protocol}`, async (t) => {
    const redis = await open(t, 1, protocol);
    const [odd, prime, both] = [scoped('odd'), scoped('prime'), scoped('both')];
    await assertReplies(t, [
      [redis.sAdd(odd, ['1', '3', '5']), 3],
      [redis.sAdd(prime, ['2', '3', '5']), 3],
      [redis.sCard(odd), 3],
      [redis.sMembers(odd), ['1', '3', '5']],
      [redis.sIsMember(odd, '2'), 0],
      [redis.smIsMember(odd, ['1', '2']), [1, 0]],
      [redis.sInter([odd, prime]), ['3', '5']],
      [redis.sUnion([odd, prime]), ['1', '2', '3', '5']],
      [redis.sDiff([odd, prime]), ['1']],
      [redis.sInterCard([odd, prime]), 2],
      [redis.sInterStore(both, [odd, prime]), 2],
      [redis.sMove(both, odd, '3'), 1],
      [redis.sRandMember(both), '5'],
      [redis.sRandMemberCount(both, -2), ['5', '5']],
      [redis.sScan(both, '0'), { cursor: '0', members: ['5'] }],
      [redis.sPop(both), '5'],
      [redis.sPopCount(both, 2), []],
      [redis.sRem(odd, ['1', '2']), 1],
      [redis.sort(odd, { DIRECTION: 'DESC' }), ['5', '3']],
      [redis.sUnionStore(both, [odd, prime]), 3],
      [redis.sDiffStore(both, [both, odd]), 1],
    ]);
  });

  test.serial(`node-redis: sorted sets, with RESP${protocol}`, async (t) => {
    const redis = await open(t, 2, protocol);
    const [board, others, united, cities] = [scoped('board'), scoped('others'), scoped('united'), scoped('cities')];
    const [ann, bob] = [
      { value: 'ann', score: 10 },
      { value: 'bob', score: 20.5 },
    ];
    const dan = { value: 'dan', score: Infinity };
    await assertReplies(t, [
      [redis.zAdd(board, [ann, bob, dan]), 3],
      [redis.zAdd(board, { value: 'ann', score: 5 }, { comparison: 'GT', CH: true }), 0],
      [redis.zAddIncr(board, { value: 'eve', score: 5 }, { condition: 'XX' }), null],
      [redis.zIncrBy(board, 0.5, 'bob'), 21],
      [redis.zIncrBy(board, -0.5, 'bob'), 20.5],
      [redis.zScore(board, 'dan'), Infinity],
      [redis.zmScore(board, ['bob', 'none']), [20.5, null]],
      [redis.zRank(board, 'bob'), 1],
      [redis.zRevRank(board, 'bob'), 1],
      [redis.zRange(board, 0, -1), ['ann', 'bob', 'dan']],
      [redis.zRangeWithScores(board, 0, 1), [ann, bob]],
      [redis.zRangeWithScores(board, '+inf', 20, { BY: 'SCORE', REV: true }), [dan, bob]],
      [redis.zRangeByScoreWithScores(board, 0, '(20.5'), [ann]],
      [redis.zCount(board, 10, '+inf'), 3],
      [redis.zScan(board, '0', { MATCH: 'a*' }), { cursor: '0', members: [ann] }],
      [redis.zAdd(others, { value: 'ann', score: 1 }), 1],
      [redis.zUnionWithScores([board, others], { AGGREGATE: 'MIN' }), [{ value: 'ann', score: 1 }, bob, dan]],
      [redis.zInter([{ key: board, weight: 2 }, { key: others, weight: 1 }]), ['ann']], // biome-ignore format: one call
      [redis.zDiffWithScores([board, others]), [bob, dan]],
      [redis.zUnionStore(united, [board, others]), 3],
      [redis.zRangeStore(others, united, 0, 0), 1],
      [redis.zPopMin(united), { value: 'ann', score: 11 }],
      [redis.zPopMaxCount(united, 5), [dan, bob]],
      [redis.zPopMin(united), null],
      [redis.zmPop([united, board], 'MIN'), { key: board, members: [ann] }],
      [redis.bzPopMax([united, board], 1), { key: board, ...dan }],
      [redis.bzmPop(1, board, 'MAX', { COUNT: 5 }), { key: board, members: [bob] }],
      [redis.zRemRangeByRank(others, 0, -1), 1],
      [redis.geoAdd(cities, { longitude: 13.4, latitude: 52.5, member: 'Berlin' }), 1],
      [redis.geoSearch(cities, { longitude: 13, latitude: 52 }, { radius: 100, unit: 'km' }), ['Berlin']],
    ]);
  });

  test.serial(`node-redis: lists, with RESP${protocol}`, async (t) => {
    const redis = await open(t, 0, protocol);
    const [list, other] = [scoped('list'), scoped('other')];
    await assertReplies(t, [
      [redis.rPush(list, ['b', 'c', 'd']), 3],
      [redis.lPush(list, 'a'), 4],
      [redis.lPushX(other, 'a'), 0],
      [redis.lRange(list, 0, -1), ['a', 'b', 'c', 'd']],
      [redis.lLen(list), 4],
      [redis.lIndex(list, 9), null],
      [redis.lPos(list, 'c'), 2],
      [redis.lPosCount(list, 'c', 0), [2]],
      [redis.lSet(list, -1, 'e'), 'OK'],
      [redis.lInsert(list, 'AFTER', 'a', 'a'), 5],
      [redis.lRem(list, 0, 'a'), 2],
      [redis.lMove(list, other, 'LEFT', 'RIGHT'), 'b'],
      [redis.rPopLPush(list, other), 'e'],
      [redis.blMove(other, list, 'LEFT', 'LEFT', 1), 'e'],
      [redis.brPopLPush(other, list, 1), 'b'],
      [redis.lmPop([other, list], 'LEFT'), [list, ['b']]],
      [redis.blPop([other, list], 1), { key: list, element: 'e' }],
      [redis.lPopCount(list, 2), ['c']],
      [redis.lPop(list), null],
      [redis.brPop(list, 0.01), null],
    ]);
  });
}

longTest(
  'node-redis: a shop workload on hashes, sets, sorted sets and lists keeps working while another node is killed',
  async (t) => {
    const redis = await open(t, 0);
    const other = await open(t, 1);
    await runWithNodeKill(cluster, VICTIM, async (index) => {
      const [buyer, cart, buyers, orders] = [`${index}`, `cart:${index}`, `buyers:${index % 7}`, `orders:${index}`];
      await retryInDoubt(() => redis.hSet(cart, { milk: 1, bread: 2 }));
      t.deepEqual({ ...(await other.hGetAll(cart)) }, { milk: '1', bread: '2' });
      await Promise.all([
        retryInDoubt(() => redis.sAdd(buyers, buyer)),
        retryInDoubt(() => redis.zAdd('best', { value: buyer, score: index })),
      ]);
      t.is(await other.sIsMember(buyers, buyer), 1);
      t.is(await other.zScore('best', buyer), index);
      await retryInDoubt(() => redis.multi().del([cart, orders]).rPush(orders, ['milk', 'bread']).exec());
      t.deepEqual(await other.lRange(orders, 0, -1), ['milk', 'bread']);
      t.is(await other.exists(cart), 0);
    });
    t.is(await other.zCard('best'), ROUNDS);
  },
);
