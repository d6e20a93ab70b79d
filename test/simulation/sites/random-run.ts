/** Three sites write to the same keys during faults. Afterwards every key is checked at every site. */

import type { Scenario } from '../fixtures/scenario.js';
import { Prng } from '../world/prng.js';
import { caughtUp, convergeExceptReaped, DAY_MS, HOUR_MS, LOGGED, linkedSites } from './linked-sites.js';
import { Clients } from './random-clients.js';
import { Faults, STEP_MS, STEPS_PER_ROUND } from './random-faults.js';
import { KINDS, type Model, SHORT_TTL_MS } from './random-models.js';

/** The server's default. */
const CLOCK_ENTRIES_MAX = 10;
const PIPELINES_PER_KEY = 15;
/** The share of writes that go to any earlier key, whose tombstones may have been reaped. */
const REVISIT_CHANCE = 0.03;
const RECONNECT_MS = 2_000;
const FINISH_US = 600_000_000;
const KEYS_CHECKED_AT_ONCE = 100;

export interface RunOptions {
  readonly seed: number;
  readonly writes: number;
  /** Reaping runs under load from the second round on. */
  readonly rounds: number;
  /** For each site. The first must have several nodes, so that some site is always up. */
  readonly nodes: readonly [number, number, number];
  /** A client sends up to this many writes to one key at once. */
  readonly pipelineMax: number;
  readonly smallElementsMax: number;
  onProgress(text: string): void;
}

type RunResult = Clients['counts'] &
  Faults['counts'] & { violations: string[]; reaped: number[]; reapedUnderLoad: number[]; traceHash: string };

export async function runRandomWrites(options: RunOptions): Promise<RunResult> {
  const { seed, writes, rounds, nodes, pipelineMax, smallElementsMax, onProgress } = options;
  const steps = rounds * STEPS_PER_ROUND;
  const pipelinesPerStep = Math.ceil((2 * writes) / steps / (1 + pipelineMax));
  const [a, b, c] = nodes.map((count) => ({
    ...LOGGED,
    smallElementsMax,
    clockEntriesMax: CLOCK_ENTRIES_MAX,
    nodes: count,
  }));
  // The third site's log overflows in a cut of a few seconds.
  const [area, ...sites] = await linkedSites(
    [a, { ...b, partitionCount: 16 }, { ...c, link: { logBytesMax: 1_000 * pipelinesPerStep } }],
    seed,
  );
  const random = new Prng(seed);
  const clients = new Clients(random, sites);
  const faults = new Faults(area, clients);
  const models: Model[] = [];
  const newModel = (): Model => {
    const { name, create } = KINDS[models.length % KINDS.length];
    const model = create(clients, `${name}:${models.length}`);
    models.push(model);
    return model;
  };
  const active = Array.from({ length: Math.max(KINDS.length, pipelinesPerStep) }, newModel);

  for (let step = 1; step <= steps; step++) {
    while (clients.counts.writes < (writes * step) / steps) {
      if (random.chance(1 / PIPELINES_PER_KEY)) active[models.length % active.length] = newModel();
      const [model, via] = [random.pick(random.chance(REVISIT_CHANCE) ? models : active), clients.connect()];
      for (let left = model.hasManyKeys ? 1 : random.between(1, pipelineMax); left > 0; left--) model.write(via);
    }
    // A fault hits these writes in flight, either within their site or on a link.
    const delayMs = random.below(random.pick([5, STEP_MS]));
    await sites[0].advance(delayMs);
    await faults.step();
    await sites[0].advance(STEP_MS - delayMs);
    if (step % (STEPS_PER_ROUND / 4) === 0) onProgress(`${clients.counts.writes} of ${writes} writes`);
  }

  for (const site of sites) await site.small.recover(SHORT_TTL_MS * 1_000);
  await caughtUp(...sites);
  const reapedUnderLoad = faults.reaped;
  onProgress('waiting for the grace period');
  // The first day starts the grace period of the last tombstones, and the second ends it.
  for (let day = 0; day < 2; day++) {
    await area.skip(DAY_MS + HOUR_MS);
    await sites[0].advance(RECONNECT_MS);
    await caughtUp(...sites);
  }
  onProgress('reaping');
  await finish(sites[0], faults.reap());
  const violations = [...clients.errors];
  for (const site of sites) {
    onProgress(`checking ${models.length} keys at ${site.node(1).host}`);
    violations.push(...site.small.violations, ...(await violationsAt(clients, site, models)));
  }
  if (violations.length === 0) await convergeExceptReaped(...sites);
  const traceHash = sites[0].small.trace.hash;
  return { violations, traceHash, reapedUnderLoad, ...clients.counts, ...faults.counts, reaped: faults.reaped };
}

async function violationsAt(clients: Clients, site: Scenario, models: readonly Model[]): Promise<string[]> {
  const found: string[] = [];
  const queue = models.values();
  const workers = Array.from({ length: KEYS_CHECKED_AT_ONCE }, async () => {
    for (const model of queue) {
      for (const text of await model.violationsAt(clients.connect(site))) {
        found.push(`${model.key} at ${site.node(1).host}: ${text}`);
      }
    }
  });
  await finish(site, Promise.all(workers));
  return found;
}

/** Like `Scenario.waitFor`, for work that grows with the data and can take minutes of simulated time. */
async function finish(site: Scenario, work: Promise<unknown>): Promise<void> {
  const { scheduler } = site.small;
  let isOver = false;
  void Promise.allSettled([work]).then(() => {
    isOver = true;
  });
  await scheduler.run(scheduler.nowUs + FINISH_US, () => isOver);
  await site.waitFor(work);
}
