import { type SimulationOptions, type SimulationResult, simulate } from '../../../test/simulation/random/simulation.js';
import { simulateMonotonicReads } from '../../../test/simulation/reads/monotonic-reads.js';
import { simulateOrder } from '../../../test/simulation/server/order/run.js';
import { PROFILES } from '../../../test/simulation/server/profiles/profiles.js';
import { simulateServer } from '../../../test/simulation/server/run.js';
import { simulateSearch } from '../../../test/simulation/server/search/run.js';
import { simulateSketches } from '../../../test/simulation/sketches/run.js';
import { simulateStrict } from '../../../test/simulation/strict/strict.js';

/** Maximum simulated duration of the runs that focus on a single feature. */
const FOCUSED_MS_MAX = 5_000;
/** These profiles are several times slower than the other simulations, so only one seed in `period` runs them. */
const OCCASIONAL_PROFILES = [
  { name: 'leads', period: 4 },
  { name: 'transactions', period: 8 },
  { name: 'collections', period: 32 },
] as const;

/**
 * Runs all simulations of a seed: one under every kind of fault and, unless `faults` is set, one of the whole server
 * and one that checks for stale reads under short pauses. Some seeds also run profiles of the whole server.
 */
export async function runSeed(options: SimulationOptions): Promise<SimulationResult> {
  if (options.only === 'server') return { ...(await simulateServer(options)), seed: options.seed };
  if (options.only === 'order') return { ...(await simulateOrder(options)), seed: options.seed, paths: {} };
  if (options.only === 'search') return { ...(await simulateSearch(options)), seed: options.seed };
  if (options.only === 'sketches') return simulateSketches(options);
  if (options.only === 'strict') return runStrict(options);
  if (options.only !== undefined) return { ...(await PROFILES[options.only](options)), seed: options.seed, paths: {} };
  const result = await simulate(options);
  if (result.violations.length > 0 || options.faults !== undefined) return result;
  const { seed } = options;
  const durationMs = Math.min(options.durationMs, FOCUSED_MS_MAX);
  const rising = await simulateMonotonicReads({ seed, durationMs });
  const server = await simulateServer({ seed });
  const others: Pick<SimulationResult, 'violations' | 'events'>[] = [server, rising];
  for (const { name, period } of OCCASIONAL_PROFILES) {
    // Consecutive seeds of a profile take its variants in turn.
    const run = { seed: seed / period, durationMs };
    if (seed % period === 0) others.push(await PROFILES[name](run));
  }
  return {
    ...result,
    paths: server.paths,
    violations: others.flatMap(({ violations }) => violations),
    events: others.reduce((sum, { events }) => sum + events, result.events),
  };
}

async function runStrict({ seed, durationMs, print }: SimulationOptions): Promise<SimulationResult> {
  const { done, ...result } = await simulateStrict({ seed, durationMs, print });
  return { ...result, seed, simulatedMs: durationMs, summary: `${done} requests took effect` };
}
