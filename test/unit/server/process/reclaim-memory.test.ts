import test from 'ava';
import type { Timers } from '../../../../cluster/ports/timers.js';
import { startMemoryReclaimer } from '../../../../server/process/reclaim-memory.js';

const MIB = 1024 * 1024;

/** The looks at which garbage is collected, where so many MiB are held at each. */
function collectedAt(held: readonly number[]): number[] {
  const timer = { stop: () => undefined };
  const collected: number[] = [];
  let look = (): void => undefined;
  let at = 0;
  const timers: Pick<Timers, 'every'> = {
    every: (_ms, run) => {
      look = run;
      return timer;
    },
  };
  startMemoryReclaimer(
    timers,
    () => held[at] * MIB,
    () => void collected.push(at),
  );
  for (; at < held.length; at++) look();
  return collected;
}

test('garbage is collected once, when much has gone and no more goes', (t) => {
  t.deepEqual(collectedAt([10, 200, 150, 80, 10, 10, 10, 10]), [5]);
});

test('no garbage is collected where little goes', (t) => {
  t.deepEqual(collectedAt([200, 150, 150, 200, 120, 120]), []);
  t.deepEqual(collectedAt([6, 1, 1, 1]), []);
});
