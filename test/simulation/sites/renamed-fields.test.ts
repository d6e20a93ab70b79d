/** The TTLs of fields in a hash that a `RENAME` replaces at linked sites. */
import test from 'ava';
import { SWEEP_PERIOD_MS } from '../../../cluster/repair/tombstones/limits.js';
import { firstExpiryMs } from '../../../cluster/versioning/expired.js';
import { TEST_TIMEOUT_MS } from '../fixtures/test-timeout.js';
import { caughtUp, LOGGED, linkedSites, rowsAt, SINGLE, send } from './linked-sites.js';

const LARGE_COUNT = 600;
const SITE = { ...SINGLE, ...LOGGED };
const SWEEPS_MS = 3 * SWEEP_PERIOD_MS;

const fields = (count: number) => Array.from({ length: count }, (_, at) => `f${at} 1`).join(' ');

for (const [size, count] of Object.entries({ small: 1, large: LARGE_COUNT })) {
  test.serial(`a renamed field of a ${size} hash takes the longer TTL of an older concurrent value`, async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    const [area, a, b] = await linkedSites([SITE, SITE]);
    await send(a, `hset k ${fields(count)}`);
    await caughtUp(a, b);
    area.cut(a, b, SWEEP_PERIOD_MS);
    await send(a, 'hset k f old');
    await a.advance(10);
    await send(b, `hset source f new ${fields(count)}`);
    await send(b, `hpexpire source ${SWEEPS_MS} fields 1 f`);
    await send(b, 'rename source k');
    await a.advance(2 * SWEEPS_MS);
    for (const site of [a, b]) {
      t.is(await send(site, 'hget k f'), 'new');
      t.is(await send(site, 'hlen k'), `:${count + 1}`);
    }
  });
}

test.serial('a RENAME over a field that has just expired leaves no row due for expiry', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const [, a, b] = await linkedSites([SITE, SITE]);
  for (const key of ['source', 'k']) await send(a, `hset ${key} ${fields(LARGE_COUNT)}`);
  await a.advance(SWEEPS_MS);
  await send(a, 'hexpire k 2 fields 1 f1');
  await a.advance(2 * SWEEP_PERIOD_MS);
  await send(a, 'rename source k');
  await a.advance(4 * SWEEPS_MS);
  for (const site of [a, b]) {
    t.is(await send(site, 'hget k f1'), '1');
    t.is([...(await rowsAt(site)).values()].filter((row) => firstExpiryMs(row) !== 0).length, 0);
  }
});
