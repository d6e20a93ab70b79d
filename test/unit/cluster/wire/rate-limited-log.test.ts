import test from 'ava';
import { LOG_LINES_MAX, LOG_WINDOW_MS } from '../../../../cluster/wire/limits.js';
import { RateLimitedLog } from '../../../../cluster/wire/rate-limited-log.js';
import { FakeWorld } from './fake-world.js';

function openLog() {
  const world = new FakeWorld();
  const { clock, log } = world.node();
  return { world, limited: new RateLimitedLog(clock, log) };
}

test('a log window has a line limit, and the next window reports the suppressed count', (t) => {
  const { world, limited } = openLog();
  for (let i = 0; i < 1000; i++) limited.warn(`stranger ${i}`, { i }, 'refused');
  t.is(world.log.length, LOG_LINES_MAX);
  world.advance(LOG_WINDOW_MS);
  limited.warn('stranger', {}, 'refused');
  t.deepEqual(world.log.at(-1)?.fields, { suppressedBefore: 1000 - LOG_LINES_MAX });
  limited.warn('another', {}, 'refused');
  t.deepEqual(world.log.at(-1)?.fields, {});
});

test('a repeating source gets one line per window and does not crowd out others', (t) => {
  const { world, limited } = openLog();
  for (let i = 0; i < 1000; i++) limited.warn('the same', {}, 'refused');
  limited.warn('another', {}, 'refused');
  t.deepEqual(
    world.log.map(({ fields }) => fields.suppressedBefore),
    [undefined, 999],
  );
});
