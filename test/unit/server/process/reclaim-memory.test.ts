import test from 'ava';
import type { Timers } from '../../../../cluster/ports/timers.js';
import { startBufferLimiter, startMemoryReclaimer } from '../../../../server/process/reclaim-memory.js';

const MIB = 1024 * 1024;

/** Given the memory in use at each poll, in MiB, returns the indexes of the polls that trigger garbage collection. */
function collectedAt(held: readonly number[]): number[] {
  const timer = { stop: () => undefined };
  const collected: number[] = [];
  let poll = (): void => undefined;
  let at = 0;
  const timers: Pick<Timers, 'every'> = {
    every: (_ms, run) => {
      poll = run;
      return timer;
    },
  };
  startMemoryReclaimer(
    timers,
    () => held[at] * MIB,
    () => void collected.push(at),
  );
  for (; at < held.length; at++) poll();
  return collected;
}

test('garbage is collected once, after memory use has dropped sharply and levelled off', (t) => {
  t.deepEqual(collectedAt([10, 200, 150, 80, 10, 10, 10, 10]), [5]);
});

test('a small drop in memory use triggers no garbage collection', (t) => {
  t.deepEqual(collectedAt([200, 150, 150, 200, 120, 120]), []);
  t.deepEqual(collectedAt([6, 1, 1, 1]), []);
});

test('dead buffers are collected only if they pile up in a process that exceeds its size, with a heap that is quick to mark', (t) => {
  const collectionsOf = (residentMib: number, heapMib: number): number => {
    let [bufferMib, count, poll] = [100, 0, (): void => undefined];
    const every: Timers['every'] = (_ms, run) => {
      poll = run;
      return { stop: () => undefined };
    };
    const use = () => ({
      bufferBytes: bufferMib * MIB,
      heapBytes: heapMib * MIB,
      residentBytes: () => residentMib * MIB,
    });
    startBufferLimiter(
      { every },
      () => 64 * MIB,
      use,
      () => {
        [bufferMib, count] = [100, count + 1];
      },
    );
    for (let left = 50; left > 0; left--, bufferMib++) poll();
    return count;
  };
  t.deepEqual([collectionsOf(320, 30), collectionsOf(300, 30), collectionsOf(320, 200)], [2, 0, 0]);
});
