/** A site makes a collection large after it has received the rows, but not the header, of another site's conversion. */
import test from 'ava';
import { SWEEP_PERIOD_MS } from '../../../cluster/repair/tombstones/limits.js';
import { isElement } from '../../../cluster/ring/address.js';
import { sampledVariants } from '../../run-mode.js';
import { TEST_TIMEOUT_MS } from '../fixtures/test-timeout.js';
import { caughtUp, FOREVER_MS, holdBack, LOGGED, linkedSites, SINGLE, send } from './linked-sites.js';

const COUNT = 600;
const SITE = { ...SINGLE, ...LOGGED };
const SWEEPS_MS = 3 * SWEEP_PERIOD_MS;
const TYPES = [
  { add: 'sadd', element: '%', remove: 'srem', count: 'scard', list: 'smembers k' },
  { add: 'hset', element: '% 1', remove: 'hdel', count: 'hlen', list: 'hkeys k' },
  { add: 'zadd', element: '1 %', remove: 'zrem', count: 'zcard', list: 'zrange k 0 -1' },
];
const VARIANTS = TYPES.flatMap((type) => [false, true].map((isCopied) => ({ ...type, isCopied })));

const many = (element: string, prefix: string) =>
  Array.from({ length: COUNT }, (_, at) => element.replace('%', prefix + at)).join(' ');

for (const { add, element, remove, count, list, isCopied } of sampledVariants(VARIANTS, 3)) {
  test.serial(`a conversion does not undo ${remove} under the late header of ${isCopied ? 'copy' : add}`, async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    const [area, a, b] = await linkedSites([SITE, SITE]);
    const removed = element.replace('%', 'removed');
    await send(a, `${add} source ${removed} ${many(element, 'copied')}`);
    await send(a, `${add} k ${removed}`);
    await caughtUp(a, b);
    const release = holdBack((address) => !isElement(address));
    t.teardown(release);
    await send(a, `${add} k ${many(element, 'a')}`);
    await send(a, isCopied ? 'copy source k replace' : `${remove} k removed`);
    await a.advance(SWEEPS_MS);
    area.cut(a, b, SWEEP_PERIOD_MS);
    await send(b, `${add} k ${many(element, 'b')}`);
    await send(a, `${remove} k removed`);
    release();
    await a.advance(2 * SWEEPS_MS);
    for (const site of [a, b]) {
      t.is(await send(site, `${count} k`), `:${2 * COUNT}`);
      t.false((await send(site, list)).includes('removed'));
    }
  });
}

/** A swept member of a set gets a new dot, which the deletion does not cover (`forgotten-deletion.test.ts`). */
const KEY_REMOVALS = TYPES.filter(({ add }) => add !== 'sadd').flatMap((type) =>
  ['del k', 'copy source k replace'].map((removal) => ({ ...type, removal })),
);

for (const { add, element, list, removal } of sampledVariants(KEY_REMOVALS, 3)) {
  test.serial(`a conversion by ${add} does not undo a late ${removal} whose rows were swept`, async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    const [area, a, b] = await linkedSites([SITE, SITE]);
    await send(a, `${add} source ${many(element, 'copied')}`);
    await send(a, `${add} k ${element.replace('%', 'removed')}`);
    await caughtUp(a, b);
    const release = holdBack((address) => !isElement(address));
    t.teardown(release);
    for (const line of [`${add} k ${many(element, 'a')}`, removal]) await send(a, line);
    await a.advance(SWEEPS_MS);
    area.cut(a, b, SWEEP_PERIOD_MS);
    await send(b, `${add} k ${many(element, 'kept')}`);
    release();
    await a.advance(2 * SWEEPS_MS);
    for (const site of [a, b]) {
      const elements = await send(site, list);
      t.false(elements.includes('removed'));
      t.is(elements.match(/kept/g)?.length, COUNT);
    }
  });
}

test.serial('the fields that a conversion has overwritten stay deleted if its header never arrives', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const [area, a, b] = await linkedSites([SITE, SITE]);
  await send(a, 'hset k old 1');
  await caughtUp(a, b);
  const release = holdBack((address) => !isElement(address));
  t.teardown(release);
  await send(a, `hset k old 2 ${many('% 1', 'a')}`);
  await a.advance(1_000);
  area.cut(a, b, FOREVER_MS);
  for (const line of ['del k', 'hset k small 1', `hset k ${many('% 1', 'b')}`]) await send(b, line);
  t.is(await send(b, 'hlen k'), `:${COUNT + 1}`);
});
