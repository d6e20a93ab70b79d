import { randomBytes } from 'node:crypto';
import { connect } from 'node:net';
import { buffer } from 'node:stream/consumers';
import test from 'ava';
import { delayedEcho } from './delayed-echo.js';

test('a delaying proxy adds its round trip, and keeps the order of more bytes than its window', async (t) => {
  const proxy = await delayedEcho(t);
  for (const bytes of [randomBytes(1), randomBytes(6 * 2 ** 20)]) {
    const startMs = performance.now();
    t.true(bytes.equals(await buffer(connect(proxy.port, '127.0.0.1').end(bytes))));
    // Each of the two timers rounds to a millisecond.
    t.true(performance.now() - startMs >= 76);
  }
});
