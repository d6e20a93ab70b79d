/** After a type conflict, a small collection can hold elements whose rows were swept. Its conversion keeps them. */
import test from 'ava';
import { SWEEP_PERIOD_MS } from '../../../cluster/repair/tombstones/limits.js';
import { TEST_TIMEOUT_MS } from '../fixtures/test-timeout.js';
import { caughtUp, LOGGED, linkedSites, SINGLE, send } from './linked-sites.js';

const COUNT = 600;
const SITE = { ...SINGLE, ...LOGGED };
const SWEEPS_MS = 3 * SWEEP_PERIOD_MS;
const FOREVER_MS = 3_000_000;

const many = (prefix: string) => Array.from({ length: COUNT }, (_, at) => prefix + at).join(' ');

for (const [add, count] of Object.entries({ sadd: 'scard k', rpush: 'llen k' })) {
  test.serial(`a conversion by ${add} keeps an element that has outlived a type conflict`, async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    const [area, a, b, c] = await linkedSites([SITE, SITE, SITE]);
    await send(a, `${add} k old`);
    await caughtUp(a, b, c);
    // The horizon stops.
    for (const site of [a, b]) area.cut(site, c, FOREVER_MS);
    area.cut(a, b, SWEEP_PERIOD_MS);
    for (const line of [`${add} k ${many('a')}`, 'del k', 'set k 1']) {
      await send(a, line);
      await a.advance(1_000);
    }
    await send(b, `${add} k late`);
    await a.advance(2 * SWEEPS_MS);
    for (const site of [a, b]) t.is(await send(site, count), ':2');
    await send(b, `${add} k ${many('b')}`);
    await a.advance(SWEEPS_MS);
    for (const site of [a, b]) t.is(await send(site, count), `:${COUNT + 2}`);
  });

  test.serial(`a conversion by ${add} keeps an absorbed element that has outlived a type conflict`, async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    const [area, a, b, c] = await linkedSites([SITE, SITE, SITE]);
    // The horizon stops, and site c never sees the large collection.
    area.cut(b, c, FOREVER_MS);
    area.cut(a, b, SWEEP_PERIOD_MS);
    await send(b, `${add} k ${many('b')}`);
    await send(a, `${add} k old`);
    await a.advance(2_000);
    area.cut(a, c, 3 * SWEEPS_MS);
    await a.advance(SWEEPS_MS);
    await send(a, 'del k');
    await a.advance(SWEEPS_MS);
    await send(a, 'set k 1');
    await a.advance(1_000);
    await send(c, `${add} k late`);
    await a.advance(2 * SWEEPS_MS);
    for (const site of [a, c]) t.is(await send(site, count), ':2');
    await send(a, `${add} k ${many('a')}`);
    await a.advance(SWEEPS_MS);
    for (const site of [a, c]) t.is(await send(site, count), `:${COUNT + 2}`);
  });

  test.serial(`a conversion by ${add} keeps an element that only the header of a hash has hidden`, async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    const [area, a, b, c, hub] = await linkedSites([SITE, SITE, SITE, SITE]);
    for (const site of [b, c]) area.cut(a, site, FOREVER_MS);
    area.cut(b, c, FOREVER_MS);
    await send(hub, `${add} k old`);
    await send(b, 'hset k f 1');
    await a.advance(2_000);
    await send(c, `${add} k ${many('c')}`);
    await a.advance(1_000);
    await send(b, `hset k ${many('f').replaceAll(' ', ' 1 ')} 1`);
    await a.advance(SWEEPS_MS);
    t.is(await send(a, count), ':1');
    await send(a, `${add} k ${many('a')}`);
    t.regex(await send(a, add === 'sadd' ? 'smembers k' : 'lrange k 0 -1'), /old/);
  });
}
