import test from 'ava';
import { LOG_LINES_MAX, LOG_WINDOW_MS } from '../../../../cluster/wire/limits.js';
import { RateLimitedLog } from '../../../../cluster/wire/rate-limited-log.js';
import { FakeWorld } from './fake-world.js';

function quietLog() {
  const world = new FakeWorld();
  const { clock, log } = world.node();
  return { world, quiet: new RateLimitedLog(clock, log) };
}

test('a window has a few lines, and the next one tells how many were left out', (t) => {
  const { world, quiet } = quietLog();
  for (let i = 0; i < 1000; i++) quiet.warn(`stranger ${i}`, { i }, 'refused');
  t.is(world.log.length, LOG_LINES_MAX);
  world.advance(LOG_WINDOW_MS);
  quiet.warn('stranger', {}, 'refused');
  t.deepEqual(world.log.at(-1)?.fields, { suppressedBefore: 1000 - LOG_LINES_MAX });
  quiet.warn('another', {}, 'refused');
  t.deepEqual(world.log.at(-1)?.fields, {});
});

test('who tries again and again has one line in a window, and leaves room for the others', (t) => {
  const { world, quiet } = quietLog();
  for (let i = 0; i < 1000; i++) quiet.warn('the same', {}, 'refused');
  quiet.warn('another', {}, 'refused');
  t.deepEqual(
    world.log.map(({ fields }) => fields.suppressedBefore),
    [undefined, 999],
  );
});
