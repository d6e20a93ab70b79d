/** Commands that look at very many elements, or change them, let others have their turn between. */
import test from 'ava';
import type { KeyHeld } from '../../../cluster/collections/data-type.js';
import type { OpenKey } from '../../../cluster/executor/keys.js';
import type { ActorId } from '../../../cluster/version/actor.js';
import type { CollectionType, Element } from '../../../cluster/version/collection.js';
import { LARGE } from '../../../cluster/version/kinds.js';
import { encodeHead } from '../../../cluster/version/large-collection.js';
import { commandSetOf, encodeRequest } from '../../../server/collections/key-function.js';
import { ITEMS_A_STEP } from '../../../server/collections/work.js';
import { keyFunctions } from '../../../server/commands/table.js';

const SIZE = 4 * ITEMS_A_STEP;
const dot = { actor: '0a'.repeat(8) as ActorId, counter: 1 };
const openWith = commandSetOf(keyFunctions);

/** The elements of a stream with a group that has had all entries. */
const OF_STREAM = ((): readonly Element[] => {
  const stream = openWith({ newest: undefined, seen: new Map(), flushedUpTo: 0, nowMs: 1, dot: () => dot });
  const bytesOf = (words: readonly string[]): Buffer[] => words.map((word) => Buffer.from(word));
  for (let at = 1; at <= SIZE; at++) stream.run(encodeRequest(bytesOf(['xadd', 'key', `${at}-0`, 'f', 'v']), 2));
  stream.run(encodeRequest(bytesOf(['xgroup', 'key', 'create', 'g', '$']), 2));
  return stream.elements();
})();

/** A large collection. Its scores rise with its names. */
function opened(type: CollectionType): OpenKey {
  const elements = Array.from({ length: type === 'stream' ? 0 : SIZE }, (_, at): Element => {
    const value = Buffer.alloc(type === 'set' ? 0 : 8);
    if (type !== 'set') value.writeDoubleLE(at);
    return { name: nameOf(at), value, dot, expiryMs: 0 };
  });
  const newest = {
    kind: LARGE,
    tombstone: false,
    expiryMs: 0,
    value: encodeHead({ type, hidden: new Map() }),
    dot,
  };
  const held: KeyHeld = { newest, elements, seen: new Map(), flushedUpTo: 0, nowMs: 1, dot: () => dot };
  return openWith(type === 'stream' ? { ...held, elements: OF_STREAM } : held);
}

function nameOf(at: number): string {
  return `name ${String(at).padStart(6, '0')}`;
}

const NAMES = Array.from({ length: SIZE }, (_, at) => nameOf(at));

const CASES: readonly (readonly [CollectionType, name: string, words: readonly string[], left: number])[] = [
  ['hash', 'hdel', NAMES.slice(1), 1],
  ['hash', 'hgetall', [], SIZE],
  ['hash', 'hrandfield', [`${SIZE - 1}`], SIZE],
  ['hash', 'hset', NAMES.flatMap((name) => [name, 'new']), SIZE],
  ['set', 'srem', NAMES.slice(1), 1],
  ['set', 'sadd', NAMES, SIZE],
  ['set', 'spop', [`${SIZE - 1}`], 1],
  ['zset', 'zrem', NAMES.slice(1), 1],
  ['zset', 'zadd', NAMES.flatMap((name) => ['-1', name]), SIZE],
  ['zset', 'zremrangebyrank', ['1', '-1'], 1],
  ['zset', 'zremrangebyscore', ['1', 'inf'], 1],
  ['zset', 'zpopmax', [`${SIZE - 1}`], 1],
  ['list', 'ltrim', ['0', '0'], 1],
  ['list', 'rpop', [`${SIZE - 1}`], 1],
  ['list', 'linsert', ['before', 'none', 'new'], SIZE],
  ['list', 'lrem', ['0', 'none'], SIZE],
  ['list', 'lpos', ['none'], SIZE],
  // A stream also has what its node and its group have noted.
  ['stream', 'xrange', ['-', '+'], SIZE + 2],
  ['stream', 'xtrim', ['maxlen', '1'], 3],
  ['stream', 'xadd', ['maxlen', '1', '*', 'f', 'v'], 3],
  ['stream', 'xgroup', ['create', 'other', '$'], SIZE + 3],
  ['stream', 'xgroup', ['setid', 'g', '$'], SIZE + 2],
  ['stream', 'xreadgroup', ['g', 'c', '>', '1', '', ''], SIZE + 2],
];

for (const [type, name, words, left] of CASES) {
  test(`others have their turn during a long ${name}${name === 'xgroup' ? ` ${words[0]}` : ''}, and its answer is the same`, async (t) => {
    const request = encodeRequest(
      [name, 'key', ...words].map((word) => Buffer.from(word)),
      2,
    );
    const [inSteps, atOnce] = [opened(type), opened(type)];
    let isOver = false;
    let turns = 0;
    const count = (): void => {
      turns++;
      if (!isOver) setImmediate(count);
    };
    setImmediate(count);
    const answer = await inSteps.runInSteps(request);
    isOver = true;
    t.true(turns >= SIZE / ITEMS_A_STEP - 1, `${turns}`);
    const whole = atOnce.run(request);
    // What is drawn by chance only has the same length.
    if (name === 'spop' || name === 'hrandfield') t.is(answer.length, whole.length);
    else t.true(answer.equals(whole));
    t.is(inSteps.elements().length, left);
    t.deepEqual(new Set(inSteps.changes()?.keys()).size, new Set(atOnce.changes()?.keys()).size);
  });
}

test('what looks at few elements has nothing to prepare, also as the first command', (t) => {
  const cases: readonly (readonly [CollectionType, ...string[]])[] = [
    ['hash', 'hscan', '0'],
    ['hash', 'hrandfield', '3'],
    ['set', 'sscan', '0'],
    ['set', 'spop'],
    ['zset', 'zscan', '0'],
    ['zset', 'zrange', '0', '1'],
    ['zset', 'zrevrank', nameOf(1)],
  ];
  for (const [type, name, ...words] of cases) {
    const args = [name, 'key', ...words].map((word) => Buffer.from(word));
    t.true(Buffer.isBuffer(opened(type).runInSteps(encodeRequest(args, 2))), name);
  }
});
