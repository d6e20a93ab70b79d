import test from 'ava';
import { MalformedFields } from '../../../../../cluster/bytes/byte-fields.js';
import {
  encodeUpdate,
  GREETING,
  MessageBatch,
  readMessage,
  type SubscriptionUpdate,
} from '../../../../../cluster/services/pubsub/message.js';
import { QUERY_KIND } from '../../../../../cluster/wire/queries.js';

const unexpected = (): never => {
  throw new Error('there are no messages');
};

const UPDATE: SubscriptionUpdate = {
  process: 0xfedcba98,
  part: 'first',
  topics: [
    { kind: 'channel', name: '\x00\xff', count: 3 },
    { kind: 'pattern', name: 'a*', count: 2 ** 32 - 1 },
    { kind: 'shard', name: '', count: 0 },
  ],
};

test('a subscription update round-trips', (t) => {
  t.deepEqual(readMessage(encodeUpdate(UPDATE), unexpected), UPDATE);
  t.is(readMessage(GREETING, unexpected), 'greeting');
});

test('the messages of a batch arrive in their order, and the next batch begins empty', (t) => {
  const batch = new MessageBatch();
  const long = Buffer.alloc(100_000, 'x');
  for (let round = 0; round < 2; round++) {
    batch.add('channel', '\xff', Buffer.from('one'));
    batch.add('shard', '', long);
    batch.add('channel', 'c', Buffer.alloc(0));
    const query = batch.take();
    t.true(batch.isEmpty);
    t.is(query[0], QUERY_KIND.messages);
    const arrived: unknown[] = [];
    const taken = readMessage(query.subarray(1), (...message) => arrived.push(message));
    t.is(taken, 'messages');
    t.deepEqual(arrived, [
      ['channel', '\xff', Buffer.from('one')],
      ['shard', '', long],
      ['channel', 'c', Buffer.alloc(0)],
    ]);
  }
});

test('a malformed pub/sub message is rejected', (t) => {
  const batch = new MessageBatch();
  batch.add('channel', 'channel', Buffer.from('message'));
  const query = batch.take().subarray(1);
  const truncated = [query, encodeUpdate(UPDATE)].flatMap((bytes) => [bytes.subarray(0, -1), bytes.subarray(0, 3)]);
  const ofPatterns = Buffer.from(query);
  ofPatterns[1] = 1;
  for (const body of [...truncated, ofPatterns, Buffer.of(9), Buffer.alloc(0)]) {
    t.throws(() => readMessage(body, () => undefined), { instanceOf: MalformedFields }, body.toString('hex'));
  }
});
