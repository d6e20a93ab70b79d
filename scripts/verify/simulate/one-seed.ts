import { simulateCollections } from '../../../test/simulation/collections.js';
import { simulateOnce } from '../../../test/simulation/exactly-once.js';
import { INJECTORS, type InjectorKind } from '../../../test/simulation/fault-injectors.js';
import { simulateLeaders } from '../../../test/simulation/leaders.js';
import { simulateMonotonicReads } from '../../../test/simulation/monotonic-reads.js';
import { simulateOrder } from '../../../test/simulation/server/order/run.js';
import { simulateServer } from '../../../test/simulation/server/run.js';
import { type SimulationOptions, type SimulationResult, simulate } from '../../../test/simulation/simulation.js';
import { simulateStrict } from '../../../test/simulation/strict.js';
import { simulateTransactions, VARIANTS } from '../../../test/simulation/transactions.js';

/** Maximum simulated duration of the runs that focus on a single feature. */
const FOCUSED_MS_MAX = 5_000;
const COLLECTIONS_MS_MAX = 3_000;
/** These simulations are several times slower than the others, so they run only once per this many seeds. */
const SEEDS_PER_TRANSFER_RUN = 8;
const SEEDS_PER_COLLECTION_RUN = 32;
const SEEDS_PER_LEADER_RUN = 4;

const FOCUSED_RUNS = { leads: simulateLeaders, once: simulateOnce, strict: simulateStrict };

/**
 * Runs all simulations of a seed: one under every kind of fault and, unless `faults` is set, one of the whole server and
 * one that checks for stale reads under short pauses. Some seeds also run a transaction scenario, collections under one
 * kind of fault, or the leader simulation.
 */
export async function runSeed(options: SimulationOptions): Promise<SimulationResult> {
  if (options.only === 'server') return { ...(await simulateServer(options)), seed: options.seed };
  if (options.only === 'order') return { ...(await simulateOrder(options)), seed: options.seed, paths: {} };
  if (options.only !== undefined) return runOnly(FOCUSED_RUNS[options.only], options);
  const result = await simulate(options);
  if (result.violations.length > 0 || options.faults !== undefined) return result;
  const { seed } = options;
  const durationMs = Math.min(options.durationMs, FOCUSED_MS_MAX);
  const rising = await simulateMonotonicReads({ seed, durationMs });
  const scenario = pickForSeed(Object.values(VARIANTS), seed, SEEDS_PER_TRANSFER_RUN);
  const transfers = scenario && (await simulateTransactions({ seed, durationMs, ...scenario }));
  const fault = pickForSeed(Object.keys(INJECTORS) as InjectorKind[], seed, SEEDS_PER_COLLECTION_RUN);
  const collectionsMs = Math.min(durationMs, COLLECTIONS_MS_MAX);
  const collections = fault && (await simulateCollections({ seed, durationMs: collectionsMs, faults: [fault] }));
  const leaders = seed % SEEDS_PER_LEADER_RUN === 1 ? await simulateLeaders({ seed, durationMs }) : undefined;
  const server = await simulateServer({ seed });
  const others = [server, rising, transfers, collections, leaders].filter((each) => each !== undefined);
  return {
    ...result,
    paths: server.paths,
    violations: others.flatMap(({ violations }) => violations),
    events: others.reduce((sum, { events }) => sum + events, result.events),
  };
}

async function runOnly(
  run: typeof simulateLeaders,
  { seed, durationMs, print }: SimulationOptions,
): Promise<SimulationResult> {
  const { done, ...result } = await run({ seed, durationMs, print });
  return { ...result, seed, simulatedMs: durationMs, summary: `${done} requests took effect` };
}

/** For every `period`-th seed, picks an element of `all` round-robin. Returns undefined for other seeds. */
function pickForSeed<T>(all: readonly T[], seed: number, period: number): T | undefined {
  return seed % period === 0 ? all[(seed / period) % all.length] : undefined;
}
