/** The metadata of merging must not grow with the number of updates or restarts. */
import test from 'ava';
import { byMode } from '../../run-mode.js';
import type { Scenario } from '../fixtures/scenario.js';
import { TEST_TIMEOUT_MS } from '../fixtures/test-timeout.js';
import { caughtUp, LOGGED, linkedSites, restartAll, rowsAt, SINGLE } from '../sites/linked-sites.js';

const FIRST_UPDATES = 1_000;
/** A restart's old actor stays in the clocks until it is settled, so restarts are tens of seconds apart. */
const [UPDATES, RESTARTS] = byMode([4_000, 2], [100_000, 20]);
/** Each site updates each key this often per step. */
const PIPELINE = byMode(5, 10);
const STEP_MS = 200;

const UPDATE_OF: Record<string, (at: number) => string[]> = {
  limiter: () => ['incr limiter', 'pexpire limiter 1000 NX'],
  'hash-limiter': (at) => [`hincrby hash-limiter user:${at % 3} 1`, 'pexpire hash-limiter 1000 NX'],
  session: (at) => [`hset session seen ${1_000_000 + at}`, `hset session page ${at % 10}`, 'expire session 1800'],
  cart: (at) => [at % 7 === 6 ? `hdel cart item:${at % 5}` : `hincrby cart item:${at % 5} 1`],
};

test.serial(
  `rows grow less than twofold from ${FIRST_UPDATES} to ${UPDATES} updates and ${RESTARTS} restarts`,
  async (t) => {
    const [, ...sites] = await linkedSites([SINGLE, SINGLE].map((each) => ({ ...each, ...LOGGED })));
    let count = 0;
    const updateUntil = async (end: number): Promise<void> => {
      t.timeout(TEST_TIMEOUT_MS);
      while (count < end) {
        const requests = sites.flatMap((site) =>
          Array.from({ length: PIPELINE }, () => count++)
            .flatMap((at) => Object.values(UPDATE_OF).flatMap((update) => update(at)))
            .map((line) => site.command(site.node(1), ...line.split(' '))),
        );
        await sites[0].advance(STEP_MS);
        for (const { answer } of requests) if (!/^:?\d+$/.test(answer ?? '')) t.fail(`an update got ${answer}`);
      }
      await caughtUp(...sites);
    };
    await updateUntil(FIRST_UPDATES);
    const first = await sizesAt(sites);
    for (let restart = 1; restart <= RESTARTS; restart++) {
      await restartAll(sites[restart % 2]);
      await updateUntil(FIRST_UPDATES + ((UPDATES - FIRST_UPDATES) * restart) / RESTARTS);
    }
    const last = await sizesAt(sites);
    t.log('bytes:', first, last);
    for (const key of Object.keys(UPDATE_OF)) t.true(last[key] <= 2 * first[key], key);
  },
);

async function sizesAt(sites: readonly Scenario[]): Promise<Record<string, number>> {
  const sizes: Record<string, number> = {};
  for (const site of sites)
    for (const [key, row] of await rowsAt(site)) sizes[key] = Math.max(sizes[key] ?? 0, row.length);
  return sizes;
}
