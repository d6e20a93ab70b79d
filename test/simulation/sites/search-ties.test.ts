/** The order of tied hits depends only on the writes of clients. */
import test from 'ava';
import { TEST_TIMEOUT_MS } from '../fixtures/test-timeout.js';
import { caughtUp, LOGGED, linkedSites, SINGLE, send } from './linked-sites.js';

const SITE = { ...SINGLE, ...LOGGED };
const CUT_MS = 1_000;
const MANY_FIELDS = Array.from({ length: 600 }, (_, at) => `f${at} 1`).join(' ');

test.serial('a hash keeps its place among ties when a leader merges its small and large versions', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const [area, a, b] = await linkedSites([SITE, SITE]);
  await send(a, 'ft.create idx schema n numeric');
  await caughtUp(a, b);
  area.cut(a, b, CUT_MS);
  await send(a, 'hincrby merged n 1');
  await a.advance(10);
  await send(b, `hset merged n 5 ${MANY_FIELDS}`);
  await a.advance(10);
  await send(a, 'hset later n 1');
  await a.advance(CUT_MS);
  await caughtUp(a, b);
  for (const site of [a, b, a]) {
    t.is(await send(site, 'ft.search idx * nocontent'), ':2 merged later');
    t.is(await send(site, 'hget merged n'), '6');
    await caughtUp(a, b);
  }
});
