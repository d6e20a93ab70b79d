import { simulateCollections } from '../../../test/simulation/collections.js';
import { simulateLeads } from '../../../test/simulation/leads.js';
import { simulateOnce } from '../../../test/simulation/once.js';
import { simulateRising } from '../../../test/simulation/rising.js';
import { type SimulationOptions, type SimulationResult, simulate } from '../../../test/simulation/simulation.js';
import { simulateStrict } from '../../../test/simulation/strict.js';
import { SCENES, simulateTransfers } from '../../../test/simulation/transfers.js';
import { TROUBLES, type TroubleKind } from '../../../test/simulation/troubles.js';

/** Of the runs that look at one thing. */
const SMALL_MS_MAX = 5_000;
const COLLECTIONS_MS_MAX = 3_000;
/** These take several times as long as the other runs, so not each seed has them. */
const SEEDS_A_TRANSFER = 8;
const SEEDS_A_COLLECTION = 32;
const SEEDS_OF_LEADS = 4;

const ALONE = { leads: simulateLeads, once: simulateOnce, strict: simulateStrict };

/**
 * All runs of a seed: under faults of every kind, and, unless some were chosen, under short pauses, where reads show the last
 * value. Some seeds also run transactions in one of their scenes, or collections under one kind of trouble.
 */
export async function runSeed(options: SimulationOptions): Promise<SimulationResult> {
  if (options.only !== undefined) return runOnly(ALONE[options.only], options);
  const result = await simulate(options);
  if (result.violations.length > 0 || options.faults !== undefined) return result;
  const { seed } = options;
  const durationMs = Math.min(options.durationMs, SMALL_MS_MAX);
  const rising = await simulateRising({ seed, durationMs });
  const scene = turnOf(Object.values(SCENES), seed, SEEDS_A_TRANSFER);
  const transfers = scene && (await simulateTransfers({ seed, durationMs, ...scene }));
  const trouble = turnOf(Object.keys(TROUBLES) as TroubleKind[], seed, SEEDS_A_COLLECTION);
  const collectionsMs = Math.min(durationMs, COLLECTIONS_MS_MAX);
  const collections = trouble && (await simulateCollections({ seed, durationMs: collectionsMs, troubles: [trouble] }));
  const leads = seed % SEEDS_OF_LEADS === 1 ? await simulateLeads({ seed, durationMs }) : undefined;
  const others = [rising, transfers, collections, leads].filter((each) => each !== undefined);
  return {
    ...result,
    violations: others.flatMap(({ violations }) => violations),
    events: others.reduce((sum, { events }) => sum + events, result.events),
  };
}

async function runOnly(
  run: typeof simulateLeads,
  { seed, durationMs, print }: SimulationOptions,
): Promise<SimulationResult> {
  const { done, ...result } = await run({ seed, durationMs, print });
  return { ...result, seed, simulatedMs: durationMs, summary: `${done} requests took effect` };
}

/** Every so many seeds one of `all`, each in its turn. */
function turnOf<T>(all: readonly T[], seed: number, seedsEach: number): T | undefined {
  return seed % seedsEach === 0 ? all[(seed / seedsEach) % all.length] : undefined;
}
