import test from 'ava';
import { WALK_KEYS_IN_FLIGHT_MAX, WALK_KEYS_PER_TICK } from '../../../../../cluster/services/scan/limits.js';
import { WalkScheduler } from '../../../../../cluster/services/scan/walk-scheduler.js';
import { ManualTicks } from '../../../server/net/admission/manual-ticks.js';

const HALF = WALK_KEYS_PER_TICK / 2;

function flushPromises(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

test('walk steps start immediately within the tick budget, and the rest in order on later ticks', async (t) => {
  const ticks = new ManualTicks();
  const walks = new WalkScheduler(ticks.timers);
  const started: string[] = [];
  const step = (name: string, count: number) =>
    walks.run(count, async () => {
      started.push(name);
    });
  const all = [
    step('a', HALF),
    step('b', HALF),
    step('c', HALF),
    step('huge', WALK_KEYS_IN_FLIGHT_MAX * 2),
    step('d', 1),
  ];
  t.deepEqual(started, ['a', 'b']);
  await flushPromises();
  ticks.tick();
  await flushPromises();
  t.deepEqual(started, ['a', 'b', 'c']);
  while (ticks.isBusy) {
    ticks.tick();
    await flushPromises();
  }
  await Promise.all(all);
  t.deepEqual(started, ['a', 'b', 'c', 'huge', 'd']);
});

test('unfinished walk steps block others only at the in-flight key limit', async (t) => {
  const ticks = new ManualTicks();
  const walks = new WalkScheduler(ticks.timers);
  let started = 0;
  const ends: (() => void)[] = [];
  for (let i = 0; i < 6; i++) {
    void walks.run(WALK_KEYS_PER_TICK, () => {
      started++;
      return new Promise<void>((resolve) => ends.push(resolve));
    });
  }
  while (ticks.isBusy) {
    ticks.tick();
    await flushPromises();
  }
  t.is(started, WALK_KEYS_IN_FLIGHT_MAX / WALK_KEYS_PER_TICK);
  ends[0]?.();
  await flushPromises();
  ticks.tick();
  await flushPromises();
  t.is(started, WALK_KEYS_IN_FLIGHT_MAX / WALK_KEYS_PER_TICK + 1);
});
