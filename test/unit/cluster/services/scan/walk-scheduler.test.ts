import test from 'ava';
import { WALK_KEYS_IN_FLIGHT_MAX, WALK_KEYS_PER_TICK } from '../../../../../cluster/services/scan/limits.js';
import { WalkScheduler } from '../../../../../cluster/services/scan/walk-scheduler.js';
import { SteppedTurns } from '../../../server/net/admission/stepped-turns.js';

const HALF = WALK_KEYS_PER_TICK / 2;

/** Lets all promises that can settle now. */
function settled(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

test('steps begin at once as long as there is room in the turn, and in order in the turns to come', async (t) => {
  const turns = new SteppedTurns();
  const walks = new WalkScheduler(turns.timers);
  const begun: string[] = [];
  const step = (name: string, count: number) =>
    walks.run(count, async () => {
      begun.push(name);
    });
  const all = [
    step('a', HALF),
    step('b', HALF),
    step('c', HALF),
    step('huge', WALK_KEYS_IN_FLIGHT_MAX * 2),
    step('d', 1),
  ];
  t.deepEqual(begun, ['a', 'b']);
  await settled();
  turns.turn();
  await settled();
  t.deepEqual(begun, ['a', 'b', 'c']);
  while (turns.isBusy) {
    turns.turn();
    await settled();
  }
  await Promise.all(all);
  t.deepEqual(begun, ['a', 'b', 'c', 'huge', 'd']);
});

test('steps that do not end hold up others only once they are about very many keys', async (t) => {
  const turns = new SteppedTurns();
  const walks = new WalkScheduler(turns.timers);
  let begun = 0;
  const ends: (() => void)[] = [];
  for (let i = 0; i < 6; i++) {
    void walks.run(WALK_KEYS_PER_TICK, () => {
      begun++;
      return new Promise<void>((resolve) => ends.push(resolve));
    });
  }
  while (turns.isBusy) {
    turns.turn();
    await settled();
  }
  t.is(begun, WALK_KEYS_IN_FLIGHT_MAX / WALK_KEYS_PER_TICK);
  ends[0]?.();
  await settled();
  turns.turn();
  await settled();
  t.is(begun, WALK_KEYS_IN_FLIGHT_MAX / WALK_KEYS_PER_TICK + 1);
});
