import test from 'ava';
import { longTest } from '../../long-test.js';
import { byMode } from '../../run-mode.js';
import { TEST_TIMEOUT_MS } from '../fixtures/test-timeout.js';
import { replayCommand } from './replay.js';
import { type SimulationOptions, simulate } from './simulation.js';

const SEEDS = byMode(4, 60);
const DURATION_MS = 3_000;
const LONG_RUN_MS = byMode(20_000, 240_000);

/**
 * Runs a simulation. If it fails, returns a report with the violations, the end of the trace and the replay command.
 */
async function violationsOf(options: SimulationOptions): Promise<string | undefined> {
  const { violations, recent, summary } = await simulate(options);
  if (violations.length === 0) return undefined;
  const command = `replay: ${replayCommand(options)}`;
  return [`seed ${options.seed}`, summary, ...violations, ...recent.slice(-60), command].join('\n');
}

const QUARTER = SEEDS / 4;
for (let part = 0; part < 4; part++) {
  const first = part * QUARTER;
  test.serial(`clusters with seeds ${first} to ${first + QUARTER - 1} uphold their guarantees`, async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    for (let seed = first; seed < first + QUARTER; seed++) {
      t.is(await violationsOf({ seed, durationMs: DURATION_MS }), undefined);
    }
  });
}

longTest(`a cluster upholds its guarantees for ${LONG_RUN_MS / 1000} simulated seconds`, async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  t.is(await violationsOf({ seed: 1, durationMs: LONG_RUN_MS, pace: 1, nodes: 3, durability: 'log' }), undefined);
});

test.serial('a seed reproduces the same run, even alongside another simulation', async (t) => {
  const seeds = byMode([11, 12], [11, 12, 13]);
  const alone = [];
  for (const seed of seeds) alone.push(await simulate({ seed, durationMs: 3_000 }));
  const together = await Promise.all(seeds.map((seed) => simulate({ seed, durationMs: 3_000 })));
  for (const [i, result] of alone.entries()) {
    t.is(together[i]?.traceHash, result.traceHash);
    t.is(together[i]?.events, result.events);
  }
  t.is(new Set(alone.map(({ traceHash }) => traceHash)).size, seeds.length);
});
