/** Commands that read or change very many elements yield to other commands between steps. */

import assert from 'node:assert/strict';
import test from 'ava';
import { dataTypeOf, type KeyContext } from '../../../../cluster/collections/key-command.js';
import type { LiveValue } from '../../../../cluster/collections/live-value.js';
import { OneRow } from '../../../../cluster/collections/one-row.js';
import { NO_DOTS } from '../../../../cluster/collections/rollback-log.js';
import { nodeRandom } from '../../../../cluster/ports/node-random.js';
import type { ActorId } from '../../../../cluster/versioning/actor.js';
import type { CollectionType, Element } from '../../../../cluster/versioning/collection.js';
import { LARGE } from '../../../../cluster/versioning/kinds.js';
import { encodeHeader } from '../../../../cluster/versioning/large-collection.js';
import { ITEMS_PER_STEP } from '../../../../server/datatypes/work.js';
import { COMMANDS, heldOf, requestOf } from './partition-side.js';

const SIZE = 4 * ITEMS_PER_STEP;
const dot = { actor: '0a'.repeat(8) as ActorId, counter: 1 };
const KEY: KeyContext = {
  nowMs: 1,
  random: nodeRandom,
  position: 0,
  valueBytesMax: 2 ** 20,
  isManyRows: true,
  ...NO_DOTS,
  nextDot: () => dot,
};

function emptyValue(type: CollectionType, held = heldOf(null)): LiveValue {
  const live = OneRow.open(dataTypeOf(COMMANDS, type), held, KEY);
  assert(live !== undefined);
  return live;
}

/** Returns the reply, and how often the command has paused. */
function run(live: LiveValue, words: readonly string[], inPause?: () => void): { answer: Buffer; pauses: number } {
  live.log.beginCommand();
  const running = COMMANDS.decode(requestOf(words)).run(live, KEY);
  if (Buffer.isBuffer(running)) return { answer: running, pauses: 0 };
  for (let pauses = 0; ; pauses++) {
    const { done, value } = running.next();
    if (done === true) return { answer: value, pauses };
    inPause?.();
  }
}

/** The elements of a stream with a consumer group positioned at its end. */
const STREAM_ELEMENTS = ((): readonly Element[] => {
  const stream = emptyValue('stream');
  for (let at = 1; at <= SIZE; at++) run(stream, ['xadd', 'key', `${at}-0`, 'f', 'v']);
  run(stream, ['xgroup', 'key', 'create', 'g', '$']);
  return [...stream.each()];
})();

/** A large collection. Its scores rise with its names. */
function opened(type: CollectionType): LiveValue {
  const elements = Array.from({ length: type === 'stream' ? 0 : SIZE }, (_, at): Element => {
    const value = Buffer.alloc(type === 'set' ? 0 : 8);
    if (type !== 'set') value.writeDoubleLE(at);
    return { name: nameOf(at), value, dot, expiryMs: 0 };
  });
  const newest = {
    kind: LARGE,
    tombstone: false,
    expiryMs: 0,
    value: encodeHeader({ type, hidden: new Map(), grownFrom: new Map() }),
    dot,
  };
  const live = emptyValue(type, { ...heldOf(null), newest });
  live.applyChanges(
    new Map((type === 'stream' ? STREAM_ELEMENTS : elements).map((element) => [element.name, element])),
  );
  return live;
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
  // A stream has two extra elements: the metadata of its node and of its consumer group.
  ['stream', 'xrange', ['-', '+'], SIZE + 2],
  ['stream', 'xtrim', ['maxlen', '1'], 3],
  ['stream', 'xadd', ['maxlen', '1', '*', 'f', 'v'], 3],
  ['stream', 'xreadgroup', ['g', 'c', '>', '1', '', ''], SIZE + 2],
];

for (const [type, name, words, left] of CASES) {
  test(`a long ${name} pauses, and other commands in between do not change its answer`, (t) => {
    const request = [name, 'key', ...words];
    const [inSteps, uninterrupted] = [opened(type), opened(type)];
    const { answer, pauses } = run(inSteps, request, () => run(emptyValue('list'), ['lrange', 'other', '0', '-1']));
    t.true(pauses >= SIZE / ITEMS_PER_STEP - 1, `${pauses}`);
    const expected = run(uninterrupted, request).answer;
    // For random replies, only the length can be compared.
    if (name === 'spop' || name === 'hrandfield') t.is(answer.length, expected.length);
    else t.true(answer.equals(expected));
    t.is([...inSteps.each()].length, left);
    t.is(inSteps.log.drain().changes.size, uninterrupted.log.drain().changes.size);
  });
}

test('a command that reads few elements never pauses, even as the first on a collection', (t) => {
  const cases: readonly (readonly [CollectionType, ...string[]])[] = [
    ['hash', 'hscan', '0'],
    ['hash', 'hrandfield', '3'],
    ['set', 'sscan', '0'],
    ['set', 'spop'],
    ['zset', 'zscan', '0'],
    ['zset', 'zrange', '0', '1'],
    ['zset', 'zrevrank', nameOf(1)],
    ['stream', 'xgroup', 'create', 'other', '$'],
    ['stream', 'xgroup', 'setid', 'g', '$'],
  ];
  for (const [type, name, ...words] of cases) {
    t.is(run(opened(type), [name, 'key', ...words]).pauses, 0, name);
  }
});
