import assert from 'node:assert/strict';
import test from 'ava';
import { actorBytes } from '../../../../cluster/versioning/actor.js';
import { objectError } from '../../../../cluster/versioning/codec.js';
import { encodeReplacing } from '../../../../cluster/versioning/encoded.js';
import { applyPatch, patchOf } from '../../../../cluster/versioning/patch.js';
import { byMode, SEED } from '../../../run-mode.js';
import { Prng } from '../../../simulation/world/prng.js';
import { Side } from '../collections/partition-side.js';
import { ACTORS } from './objects.js';

const objectOf = (counter: number, bytes: number[]) =>
  encodeReplacing(undefined, actorBytes(ACTORS[0]), counter, {
    tombstone: false,
    expiryMs: 0,
    value: Buffer.from(bytes),
  });

test('a patch rebuilds its object from its base, and from no other', (t) => {
  for (let seed = SEED; seed < SEED + byMode(300, 3_000); seed++) {
    const random = new Prng(seed);
    const alphabet = random.pick([1, 2, 256]);
    const bytesOf = (length: number) => Array.from({ length }, () => random.below(alphabet));
    const value = bytesOf(random.between(600, 3_000));
    const [base, twin] = [objectOf(1, value), objectOf(1, value.with(9, value[9] ^ 1))];
    for (let left = random.pick([0, 1, 5, 60]); left > 0; left--) {
      const moved = value.splice(random.between(0, value.length), random.below(60));
      value.splice(random.between(0, value.length), 0, ...(random.chance(0.5) ? moved : bytesOf(random.below(10))));
    }
    const object = objectOf(2, value);
    const patch = patchOf(base, object, -1_000) ?? assert.fail(`seed ${seed}`);
    t.true(applyPatch(Buffer.concat([base, Buffer.from('trailer')]), patch)?.equals(object), `seed ${seed}`);
    t.is(applyPatch(twin, patch) ?? applyPatch(object, patch), undefined);
    patch[random.below(patch.length)] = random.below(256);
    t.is(objectError(applyPatch(base, patch) ?? base), undefined);
  }
});

const numbers = Array.from({ length: 400 }, (_, at) => `${at}`);
const pairs = numbers.flatMap((at) => [at, at]);
const document = JSON.stringify(Object.fromEntries(numbers.map((at) => [`f${at}`, `value ${at}`])));

for (const [create, ...changes] of [
  [
    ['HSET', ...pairs],
    ['HSET', '200', 'longer'],
    ['HDEL', '7'],
    ['HINCRBY', '9', '1'],
  ],
  [
    ['ZADD', ...pairs],
    ['ZADD', '3', '390'],
    ['ZINCRBY', '300', '5'],
    ['ZPOPMIN', '50'],
  ],
  [
    ['RPUSH', ...numbers.map(() => 'the same long value, again and again')],
    ['LPUSH', 'new'],
    ['LPOP', '9'],
  ],
  [
    ['JSON.SET', '$', document],
    ['JSON.SET', '$.f200', '1'],
    ['JSON.NUMINCRBY', '$.f200', '1'],
  ],
]) {
  test(`small changes after ${create[0]} have short patches`, (t) => {
    const side = new Side(ACTORS[0]);
    side.run(...create);
    for (const words of changes) {
      const base = side.object ?? assert.fail();
      side.run(...words);
      const { length } = patchOf(base, side.object ?? assert.fail(), 1_024) ?? base;
      t.true(side.object !== base && length < 400, `${words}: ${length} bytes`);
    }
  });
}
