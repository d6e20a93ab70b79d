/** A site that has missed a flush rewrites rows of a large collection. Their flushed elements stay deleted. */
import test from 'ava';
import { type Address, isElement } from '../../../cluster/ring/address.js';
import type { Scenario } from '../fixtures/scenario.js';
import { TEST_TIMEOUT_MS } from '../fixtures/test-timeout.js';
import { DB } from '../world/row-name.js';
import type { WideArea } from '../world/wide-area.js';
import { caughtUp, expectAt, holdBack, LOGGED, linkedSites, nodeOf, SINGLE, send } from './linked-sites.js';

const SITE = { ...SINGLE, ...LOGGED };
const CUT_MS = 5_000;
/** Enough that a count does not load the collection. */
const ADDED = 5_000;

const many = (count: number, item: (at: number) => string): string =>
  Array.from({ length: count }, (_, at) => item(at)).join(' ');

/** Flushes at `a` while it is cut off from `b`, which then runs the commands. */
async function missFlush(area: WideArea, a: Scenario, b: Scenario, ...commands: string[]): Promise<void> {
  area.cut(a, b, CUT_MS);
  await a.waitFor(nodeOf(a).databases.flush([DB]));
  await a.advance(CUT_MS / 2);
  for (const command of commands) await send(b, command);
  await a.advance(CUT_MS);
}

for (const [type, increment, add, pair, count] of [
  ['hash', 'hincrby k n 1', 'hset k', (name: string) => `${name} 1`, 'hlen k'],
  ['sorted set', 'zincrby k 1 n', 'zadd k', (name: string) => `1 ${name}`, 'zcard k'],
] as const)
  test.serial(`a ${type} does not count a flushed element whose versions were merged later`, async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    const [area, a, b] = await linkedSites([SITE, SITE]);
    area.cut(a, b, CUT_MS);
    await send(a, increment);
    await send(b, `${add} ${pair('n')} ${many(600, (at) => pair(`old${at}`))}`);
    await a.advance(CUT_MS);
    await caughtUp(a, b);
    await missFlush(area, a, b, `${add} ${many(ADDED, (at) => pair(`new${at}`))}`);
    await caughtUp(a, b);
    await t.notThrowsAsync(expectAt([a, b], count, `:${ADDED}`));
  });

test.serial('a loaded list does not take flushed elements from a row that arrives late', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const [area, a, b] = await linkedSites([SITE, SITE]);
  await send(b, `rpush k ${many(600, (at) => `old${at}`)}`);
  await caughtUp(a, b);
  const isPopped = (row: Address): boolean => nodeOf(b).replica.peek(row)?.includes('old') === true;
  const release = holdBack((row) => isElement(row) && isPopped(row));
  await missFlush(area, a, b, 'lpop k', 'rpush k new');
  t.is(await send(a, 'lrange k 0 -1'), 'new');
  release();
  await caughtUp(a, b);
  await t.notThrowsAsync(expectAt([a, b], 'lrange k 0 -1', 'new'));
});
