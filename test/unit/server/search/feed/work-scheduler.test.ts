import test from 'ava';
import { CANCELLED, WorkScheduler } from '../../../../../server/search/feed/work-scheduler.js';
import { SLICE_US_MAX, SLICE_US_MIN } from '../../../../../server/search/limits.js';
import type { Work } from '../../../../../server/search/work.js';

const STEP_US = 200;

function begin() {
  const world = { nowUs: 0, released: 0, slices: [] as (() => void)[] };
  const never = () => ({ stop: () => undefined });
  const scheduler = new WorkScheduler(
    { nowMs: () => 0, monotonicUs: () => world.nowUs },
    { after: never, every: never, endOfTick: (slice) => void world.slices.push(slice) },
  );
  function* work(steps: number): Work<number> {
    try {
      for (let left = steps; left > 0; left--) {
        world.nowUs += STEP_US;
        yield;
      }
      return steps;
    } finally {
      world.released++;
    }
  }
  /** Returns the duration of the slice. */
  const tick = (othersUs: number): number => {
    world.nowUs += othersUs;
    const startUs = world.nowUs;
    world.slices.shift()?.();
    return world.nowUs - startUs;
  };
  return { world, scheduler, work, tick };
}

test('short work ends within one slice beside long work', async (t) => {
  const { scheduler, work, tick } = begin();
  void scheduler.run(work(10_000));
  tick(0);
  const short = scheduler.run(work(3));
  tick(0);
  t.is(await short, 3);
});

test('a slice lasts as long as the rest of the tick, within limits', (t) => {
  const { scheduler, work, tick } = begin();
  void scheduler.run(work(10_000));
  t.deepEqual([0, 5000, 100_000].map(tick), [SLICE_US_MIN, 5000, SLICE_US_MAX]);
});

test('cancelled work releases what it holds, and an error rejects only its own task', async (t) => {
  const { world, scheduler, work, tick } = begin();
  const cancelled = scheduler.run(work(10_000), () => world.nowUs > 1000);
  const closed = scheduler.run(work(10_000));
  const failing = work(1);
  failing.next = () => {
    throw new Error('failed');
  };
  const failed = t.throwsAsync(scheduler.run(failing), { message: 'failed' });
  tick(0);
  scheduler.close();
  await failed;
  t.deepEqual([await cancelled, await closed, await scheduler.run(work(1))], [CANCELLED, CANCELLED, CANCELLED]);
  t.is(world.released, 2);
});
