/** Tests how concurrent changes to a collection on two nodes are merged, as documented in server/docs/conflicts.md. */
import test, { type ExecutionContext } from 'ava';
import type { ActorId } from '../../../../cluster/versioning/actor.js';
import { Prng } from '../../../simulation/world/prng.js';
import { meet, Side } from '../../cluster/collections/partition-side.js';

type Commands = readonly string[];

/**
 * Starts two nodes from the state that `before` creates, runs `one` and `other` on them concurrently, and merges.
 * Asserts that both give the same reply to `query`, and returns it.
 */
function merged(t: ExecutionContext, before: Commands, one: Commands, other: Commands, query: string): string {
  const sides = [new Side('1'.repeat(16) as ActorId), new Side('2'.repeat(16) as ActorId)] as const;
  for (const command of before) sides[0].run(...command.split(' '));
  sides[1].object = sides[0].object;
  for (const command of one) sides[0].run(...command.split(' '));
  for (const command of other) sides[1].run(...command.split(' '));
  meet(...sides);
  const [seen, same] = sides.map((side) => side.run(...query.split(' ')));
  t.is(same, seen);
  return seen ?? '';
}

test('a merged hash has the fields of both nodes, and the newer value wins a conflict', (t) => {
  t.is(merged(t, ['HSET f 0'], ['HSET f 1 a 1'], ['HSET f 2 b 2'], 'HMGET f a b'), '2 1 2');
});

test('concurrent increments are summed', (t) => {
  t.is(merged(t, ['HSET n 1'], ['HINCRBY n 5'], ['HINCRBY n 7'], 'HGET n'), '13');
  t.is(merged(t, ['ZADD 1 n'], ['ZINCRBY 5 n'], ['ZINCRBY 7 n'], 'ZSCORE n'), '13');
});

test("concurrent increments are summed even if the field's expiry changes", (t) => {
  const count = ['HINCRBY n 1', 'HPEXPIREAT 9999999999999 FIELDS 1 n'];
  t.is(merged(t, [], count, count, 'HGET n'), '2');
  t.is(merged(t, count, count, [...count, 'HPERSIST FIELDS 1 n'], 'HGET n'), '3');
});

test('no increment is lost or counted twice in any merge order', (t) => {
  const random = new Prng(5);
  for (let round = 0; round < 200; round++) {
    const sides = ['1', '2', '3'].map((digit) => new Side(digit.repeat(16) as ActorId));
    const isScore = round % 2 === 0;
    let total = 0;
    for (let step = 0; step < 25; step++) {
      const [side, other] = [random.pick(sides), random.pick(sides)];
      const by = 1 + random.below(9);
      if (random.chance(0.5)) {
        total += by;
        side.run(...(isScore ? ['ZINCRBY', `${by}`, 'n'] : ['HINCRBY', 'n', `${by}`]));
      } else if (random.chance(0.3)) {
        side.run(...(isScore ? ['ZADD', '1', 'o'] : ['HPEXPIREAT', '9999999999999', 'FIELDS', '1', 'n']));
      } else if (side !== other) meet(side, other);
    }
    const [first, second, third] = sides as [Side, Side, Side];
    for (const [one, other] of [
      [first, second],
      [second, third],
      [first, third],
      [first, second],
    ] as const)
      meet(one, other);
    for (const side of sides) t.is(Number(side.run(isScore ? 'ZSCORE' : 'HGET', 'n')), total);
  }
});

test('increments made before a deletion do not reappear', (t) => {
  t.is(merged(t, ['HINCRBY n 9'], ['HSET o x'], ['HDEL n', 'HINCRBY n 5'], 'HGET n'), '5');
  t.is(merged(t, ['HINCRBY n 9'], ['HSET o x'], ['DEL', 'HINCRBY n 5'], 'HGET n'), '5');
  t.is(merged(t, ['HINCRBY n 9'], ['HINCRBY n 1'], ['HDEL n', 'HINCRBY n 5'], 'HGET n'), '6');
  t.is(merged(t, ['ZINCRBY 9 n'], ['ZADD 1 o'], ['ZREM n', 'ZINCRBY 5 n'], 'ZSCORE n'), '5');
});

test('concurrent infinite increments never make a score NaN', (t) => {
  t.is(merged(t, ['ZADD 1 n'], ['ZINCRBY inf n'], ['ZINCRBY -inf n'], 'ZSCORE n'), '0');
  t.is(merged(t, ['ZINCRBY inf n'], ['ZINCRBY 1 n'], ['ZINCRBY 1 n'], 'ZSCORE n'), 'inf');
});

test('a merged set reflects the additions and removals of both nodes', (t) => {
  t.is(merged(t, ['SADD 1 2'], ['SADD 3', 'SREM 1'], ['SADD 4'], 'SMEMBERS'), '2 3 4');
  t.is(
    merged(t, ['SADD 1'], ['SREM 1'], ['SREM 1', 'SADD 1'], 'SMEMBERS'),
    '1',
    'a removal affects only the additions that it observed',
  );
});

test('the newer of two concurrent scores wins', (t) => {
  const members = merged(t, ['ZADD 1 a 2 b'], ['ZADD 5 a'], ['ZADD 4 a 3 c', 'ZREM b'], 'ZRANGE 0 -1 WITHSCORES');
  t.is(members, 'c 3 a 4');
});

test('a merged list has the pushes of both nodes, in the same order on each', (t) => {
  const list = merged(t, ['RPUSH m'], ['RPUSH a b', 'LPUSH x'], ['RPUSH c d', 'LPOP'], 'LRANGE 0 -1').split(' ');
  t.deepEqual(list.toSorted(), ['a', 'b', 'c', 'd', 'x']);
  t.is(list[0], 'x');
  t.is(list.indexOf('b'), list.indexOf('a') + 1, 'elements of one push stay adjacent');
  t.is(list.indexOf('d'), list.indexOf('c') + 1);
});

test('DEL removes only the elements that it observed', (t) => {
  t.is(merged(t, ['HSET f 0 g 0'], ['DEL'], ['HSET f 1'], 'HGETALL'), 'f 1');
  t.is(merged(t, ['SADD 1 2'], ['SADD 3'], ['DEL'], 'SMEMBERS'), '3');
});

test('the newer of two concurrently written types wins', (t) => {
  t.is(merged(t, ['SADD 1'], ['DEL', 'HSET f v'], ['DEL', 'RPUSH a'], 'LRANGE 0 -1'), 'a');
});
