/** What becomes of a collection that two nodes have changed at once. The table in server/docs/commands.md promises it. */
import test, { type ExecutionContext } from 'ava';
import type { ActorId } from '../../../../cluster/versioning/actor.js';
import { Prng } from '../../../simulation/prng.js';
import { meet, Side } from '../../cluster/collections/side.js';

type Commands = readonly string[];

/** Both sides begin with what `before` has made. Returns what both read once they see each other again: the same. */
function merged(t: ExecutionContext, before: Commands, one: Commands, other: Commands, look: string): string {
  const sides = [new Side('1'.repeat(16) as ActorId), new Side('2'.repeat(16) as ActorId)] as const;
  for (const command of before) sides[0].run(...command.split(' '));
  sides[1].object = sides[0].object;
  for (const command of one) sides[0].run(...command.split(' '));
  for (const command of other) sides[1].run(...command.split(' '));
  meet(...sides);
  const [seen, same] = sides.map((side) => side.run(...look.split(' ')));
  t.is(same, seen);
  return seen ?? '';
}

test('fields of both sides are there, and of one field the newer value', (t) => {
  t.is(merged(t, ['HSET f 0'], ['HSET f 1 a 1'], ['HSET f 2 b 2'], 'HMGET f a b'), '2 1 2');
});

test('what both sides have added to a number adds up', (t) => {
  t.is(merged(t, ['HSET n 1'], ['HINCRBY n 5'], ['HINCRBY n 7'], 'HGET n'), '13');
  t.is(merged(t, ['ZADD 1 n'], ['ZINCRBY 5 n'], ['ZINCRBY 7 n'], 'ZSCORE n'), '13');
});

test('what was added to a number adds up though the field gets another expiry', (t) => {
  const count = ['HINCRBY n 1', 'HPEXPIREAT 9999999999999 FIELDS 1 n'];
  t.is(merged(t, [], count, count, 'HGET n'), '2');
  t.is(merged(t, count, count, [...count, 'HPERSIST FIELDS 1 n'], 'HGET n'), '3');
});

test('nothing that was added to a number is lost or counts twice, whoever meets whom', (t) => {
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

test('what was added to a number before one side has removed it does not come back', (t) => {
  t.is(merged(t, ['HINCRBY n 9'], ['HSET o x'], ['HDEL n', 'HINCRBY n 5'], 'HGET n'), '5');
  t.is(merged(t, ['HINCRBY n 9'], ['HSET o x'], ['DEL', 'HINCRBY n 5'], 'HGET n'), '5');
  t.is(merged(t, ['HINCRBY n 9'], ['HINCRBY n 1'], ['HDEL n', 'HINCRBY n 5'], 'HGET n'), '15', 'it was written since');
  t.is(merged(t, ['ZINCRBY 9 n'], ['ZADD 1 o'], ['ZREM n', 'ZINCRBY 5 n'], 'ZSCORE n'), '5');
});

test('a score stays a number where both sides have added infinity', (t) => {
  t.is(merged(t, ['ZADD 1 n'], ['ZINCRBY inf n'], ['ZINCRBY -inf n'], 'ZSCORE n'), '0');
  t.is(merged(t, ['ZINCRBY inf n'], ['ZINCRBY 1 n'], ['ZINCRBY 1 n'], 'ZSCORE n'), 'inf');
});

test('members of both sides are there, and what one side has removed is gone', (t) => {
  t.is(merged(t, ['SADD 1 2'], ['SADD 3', 'SREM 1'], ['SADD 4'], 'SMEMBERS'), '2 3 4');
  t.is(merged(t, ['SADD 1'], ['SREM 1'], ['SREM 1', 'SADD 1'], 'SMEMBERS'), '1', 'a removal takes what it has seen');
});

test('of two scores of one member the newer one stays', (t) => {
  const members = merged(t, ['ZADD 1 a 2 b'], ['ZADD 5 a'], ['ZADD 4 a 3 c', 'ZREM b'], 'ZRANGE 0 -1 WITHSCORES');
  t.is(members, 'c 3 a 4');
});

test('what both sides have pushed is there, in one order', (t) => {
  const list = merged(t, ['RPUSH m'], ['RPUSH a b', 'LPUSH x'], ['RPUSH c d', 'LPOP'], 'LRANGE 0 -1').split(' ');
  t.deepEqual(list.toSorted(), ['a', 'b', 'c', 'd', 'x']);
  t.is(list[0], 'x');
  t.is(list.indexOf('b'), list.indexOf('a') + 1, 'what was pushed together stays together');
  t.is(list.indexOf('d'), list.indexOf('c') + 1);
});

test('a deletion takes what it has seen', (t) => {
  t.is(merged(t, ['HSET f 0 g 0'], ['DEL'], ['HSET f 1'], 'HGETALL'), 'f 1');
  t.is(merged(t, ['SADD 1 2'], ['SADD 3'], ['DEL'], 'SMEMBERS'), '3');
});

test('of two types the newer one stays', (t) => {
  t.is(merged(t, ['SADD 1'], ['DEL', 'HSET f v'], ['DEL', 'RPUSH a'], 'LRANGE 0 -1'), 'a');
});
