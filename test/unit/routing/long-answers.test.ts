import test from 'ava';
import type { NodeId } from '../../../cluster/ring/ring.js';
import { decodeReply, type ForwardedReply } from '../../../cluster/routing/forwarded.js';
import { comeLater, LongAnswers } from '../../../cluster/routing/long-answers.js';

const timers = {
  after: () => ({ stop: () => undefined }),
  every: () => ({ stop: () => undefined }),
  endOfTurn: () => undefined,
};

test('a reply that comes later is kept until it is fetched', (t) => {
  const own = new LongAnswers(timers, 'ab'.repeat(20) as NodeId);
  const told: ForwardedReply[] = [];
  const reply = own.later((first) => told.push(first));
  const [first] = told;
  t.true(first?.previous !== undefined && comeLater(first.previous));
  const id = 1;
  t.deepEqual([...own.piece(id, 0)], [0]);
  t.deepEqual([...own.piece(id, 0)], [0]);
  const answers = { failure: undefined, applied: false, previous: Buffer.from('answers'), object: undefined };
  reply(answers);
  t.deepEqual(decodeReply(own.piece(id, 0)), answers);
  t.is(own.piece(id, 0).length, 0);
  t.is(told.length, 1);
});
