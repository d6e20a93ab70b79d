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

const TOLD: SubscriptionUpdate = {
  process: 0xfedcba98,
  part: 'first',
  topics: [
    { kind: 'channel', name: '\x00\xff', count: 3 },
    { kind: 'pattern', name: 'a*', count: 2 ** 32 - 1 },
    { kind: 'shard', name: '', count: 0 },
  ],
};

test('what is told arrives as it was sent', (t) => {
  t.deepEqual(readMessage(encodeUpdate(TOLD), unexpected), TOLD);
  t.is(readMessage(GREETING, unexpected), 'greeting');
});

test('the messages of a batch arrive in their order, and the next batch begins empty', (t) => {
  const batch = new MessageBatch();
  const long = Buffer.alloc(100_000, 'x');
  for (let round = 0; round < 2; round++) {
    batch.add('channel', '\xff', Buffer.from('one'));
    batch.add('shard', '', long);
    batch.add('channel', 'c', Buffer.alloc(0));
    const question = batch.take();
    t.true(batch.isEmpty);
    t.is(question[0], QUERY_KIND.messages);
    const arrived: unknown[] = [];
    const taken = readMessage(question.subarray(1), (...message) => arrived.push(message));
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
  const question = batch.take().subarray(1);
  const cut = [question, encodeUpdate(TOLD)].flatMap((whole) => [whole.subarray(0, -1), whole.subarray(0, 3)]);
  const ofPatterns = Buffer.from(question);
  ofPatterns[1] = 1;
  for (const body of [...cut, ofPatterns, Buffer.of(9), Buffer.alloc(0)]) {
    t.throws(() => readMessage(body, () => undefined), { instanceOf: MalformedFields }, body.toString('hex'));
  }
});
