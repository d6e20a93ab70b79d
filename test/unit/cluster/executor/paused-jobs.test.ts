import test from 'ava';
import type { Keys } from '../../../../cluster/executor/keys.js';
import { addressAt } from '../../address-at.js';
import { ScriptedNode } from '../../scripted-node.js';

const WANTED = [{ address: addressAt(0, 0, 'k'), reads: true }];

test('after a paused job, queued jobs run in order and new ones run synchronously again', async (t) => {
  const scripted = await ScriptedNode.open({ nodes: 1 });
  const session = scripted.core.openSession();
  const ran: string[] = [];
  const ends = new Map<string, () => void>();
  const send = (name: string, pauses: boolean, done: () => void = () => undefined): void => {
    const run = (_within: Keys, end: () => void): void => {
      ran.push(name);
      if (pauses) ends.set(name, end);
      else end();
    };
    session.transact(WANTED, run, (failure) => {
      t.is(failure, undefined);
      done();
    });
  };
  let ranSynchronously = false;
  send('paused', true);
  // The client sends a fourth job when the second completes, while the third is still in flight.
  send('second', false, () => {
    send('fourth', false);
    ranSynchronously = ran.includes('fourth');
  });
  send('third', false);
  await scripted.advance(1);
  t.deepEqual(ran, ['paused']);
  ends.get('paused')?.();
  await scripted.advance(10);
  t.deepEqual(ran, ['paused', 'second', 'third', 'fourth']);
  t.true(ranSynchronously);
});
