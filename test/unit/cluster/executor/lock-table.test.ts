import test from 'ava';
import { LockTable } from '../../../../cluster/executor/lock-table.js';
import { ManualWorld } from '../storage/disk/manual-world.js';

test('a key has one lock holder at a time, in the order of arrival; other keys are not held up', (t) => {
  const table = new LockTable(new ManualWorld());
  const begun: string[] = [];
  const enter = (key: string, name: string): void => table.lock(key, () => begun.push(name));
  enter('k', 'k1');
  enter('k', 'k2');
  enter('other', 'o1');
  enter('k', 'k3');
  t.deepEqual(begun, ['k1', 'o1']);
  table.unlock('k');
  t.deepEqual(begun, ['k1', 'o1', 'k2']);
  table.unlock('other');
  table.unlock('k');
  t.deepEqual(begun, ['k1', 'o1', 'k2', 'k3']);
  table.unlock('k');
  enter('k', 'k4');
  t.is(begun.at(-1), 'k4');
});

test('50,000 waiters that unlock synchronously do not overflow the stack', (t) => {
  const table = new LockTable(new ManualWorld());
  let begun = 0;
  table.lock('k', () => undefined);
  for (let i = 0; i < 50_000; i++) {
    table.lock('k', () => {
      begun++;
      table.unlock('k');
    });
  }
  t.is(begun, 0);
  table.unlock('k');
  t.is(begun, 50_000);
});

test('50,000 waiters that unlock later get the lock in order, without rescanning the queue', (t) => {
  const table = new LockTable(new ManualWorld());
  const begun: number[] = [];
  for (let i = 0; i < 50_000; i++) table.lock('k', () => begun.push(i));
  let oneAtATime = true;
  for (let i = 1; i <= 50_000; i++) {
    oneAtATime &&= begun.length === i;
    table.unlock('k');
  }
  t.true(oneAtATime);
  t.is(begun.length, 50_000);
  t.true(begun.every((name, i) => name === i));
});

test('a lock requested by its holder is granted after the unlock', (t) => {
  const table = new LockTable(new ManualWorld());
  const begun: string[] = [];
  table.lock('k', () => {
    begun.push('first');
    table.lock('k', () => begun.push('second'));
    begun.push('first goes on');
    table.unlock('k');
  });
  table.lock('k', () => begun.push('late'));
  t.deepEqual(begun, ['first', 'first goes on', 'second']);
});
