import test from 'ava';
import { MalformedFields } from '../../../../../cluster/bytes/byte-fields.js';
import { Partitioner } from '../../../../../cluster/ring/partitioner.js';
import {
  type BlockingMessage,
  decodeMessage,
  decodeOutcome,
  encodeMessage,
  encodeOutcome,
} from '../../../../../cluster/services/blocking/blocking-message.js';

const PARTITIONS = 64;
const address = new Partitioner(PARTITIONS).addressOf(3, Buffer.from('\x00k\xff', 'latin1'));
const MESSAGES: readonly BlockingMessage[] = [
  { kind: 'enter', entries: [{ id: 2 ** 50, type: 'zset', address }] },
  {
    kind: 'enter',
    entries: [
      { id: 1, type: 'stream', address },
      { id: 2, type: 'stream', group: 'a\xff', address },
    ],
  },
  { kind: 'sets', left: [1, 2], entered: [{ id: 3, type: 'list', keys: '\x00k\xff' }] },
  { kind: 'sets', left: [], entered: [{ id: 4, type: 'stream', keys: 'k', group: 'g', digest: 5 }] },
  { kind: 'leave', entries: [] },
  { kind: 'call', id: 7 },
  { kind: 'call', id: 7, key: '\x00k\xff' },
];

test('a blocking message round-trips', (t) => {
  for (const message of MESSAGES)
    t.deepEqual(decodeMessage(encodeMessage(message), new Partitioner(PARTITIONS)), message);
});

test('a malformed blocking message is rejected', (t) => {
  const [enter] = MESSAGES;
  const bytes = encodeMessage(enter as BlockingMessage);
  for (let length = 0; length < bytes.length; length++) {
    t.throws(() => decodeMessage(bytes.subarray(0, length), new Partitioner(PARTITIONS)), {
      instanceOf: MalformedFields,
    });
  }
  t.throws(() => decodeMessage(Buffer.of(9), new Partitioner(PARTITIONS)), { instanceOf: MalformedFields });
});

test('an empty or unknown wake-up response decodes as gone', (t) => {
  for (const outcome of ['served', 'nothing', 'gone'] as const) t.is(decodeOutcome(encodeOutcome(outcome)), outcome);
  t.is(decodeOutcome(Buffer.alloc(0)), 'gone');
  t.is(decodeOutcome(Buffer.of(9)), 'gone');
});
