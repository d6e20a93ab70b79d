/**
 * `npm run bench -- --strict`: compares strict mode with the default mode and with other stores, in alternating runs
 * with the same kind of client.
 */
import { cpuTimeUs } from '../../harness/processes/cpu-time.js';
import { textTable } from '../../harness/text-table.js';
import { cartwheelStore, type DurableStore, etcdStore, redisStore } from './durable-stores.js';
import { measured } from './measurement.js';
import { medianRun } from './median.js';
import { PLAIN } from './plan.js';
import type { SideBySide } from './report.js';
import type { Run, RunLength } from './rounds.js';

const KEYS = 10_000;
const VALUE = 'x'.repeat(PLAIN.valueBytes);
const TESTS = ['set', 'get'] as const;

export async function measureStrict({ rounds, runSeconds }: RunLength): Promise<SideBySide[]> {
  const stores = [
    await cartwheelStore('durability', 'fsync'),
    await cartwheelStore('strict', 'yes'),
    await redisStore(),
    await etcdStore(),
  ].filter((store) => store !== undefined);
  for (const store of stores) {
    let next = 0;
    await run(store, 'set', () => (next < KEYS ? next++ : undefined));
  }
  const tests: SideBySide[] = [];
  for (const test of TESTS) {
    const runs = stores.map((): Run[] => []);
    // The first round only warms up.
    for (let round = 0; round <= rounds; round++) {
      for (const [at, store] of stores.entries()) {
        const one = await run(store, test, (elapsedMs) =>
          elapsedMs < runSeconds * 1000 ? Math.floor(Math.random() * KEYS) : undefined,
        );
        if (round > 0) runs[at].push(one);
      }
    }
    const systems = stores.map(({ name }, at) => ({ name, ...medianRun(runs[at]) }));
    tests.push({ test: test === 'set' ? 'SET' : 'GET', pipeline: 1, systems });
  }
  return tests;
}

/** The first store is the baseline for ratios. */
export function strictTable(tests: readonly SideBySide[]): string {
  const rows = tests.flatMap(({ test, systems }) =>
    systems.map(({ name, operationsPerSecond, p50Ms, p99Ms, cpuUs }) => [
      `${test}  ${name}`,
      operationsPerSecond.toFixed(0),
      (operationsPerSecond / systems[0].operationsPerSecond).toFixed(2),
      p50Ms.toFixed(1),
      p99Ms.toFixed(1),
      cpuUs?.toFixed(0) ?? '',
    ]),
  );
  return textTable(['three nodes', 'a second', 'ratio', 'p50 ms', 'p99 ms', 'CPU µs each'], rows);
}

/** Runs the test until `nextKey` returns undefined. Its argument is 0 for the first request of each connection. */
async function run(
  store: DurableStore,
  test: (typeof TESTS)[number],
  nextKey: (elapsedMs: number) => number | undefined,
): Promise<Run> {
  const clients = await Promise.all(Array.from({ length: PLAIN.connections }, store.open));
  const usedUs = (): number | undefined => cpuTimeUs(store.pids);
  const [latenciesMs, beganMs, beforeUs] = [[] as number[], performance.now(), usedUs()];
  await Promise.all(
    clients.map(async (client) => {
      for (let key = nextKey(0); key !== undefined; key = nextKey(performance.now() - beganMs)) {
        const sentMs = performance.now();
        await client[test](`key:${key}`, VALUE);
        latenciesMs.push(performance.now() - sentMs);
      }
      client.close();
    }),
  );
  const cpuUs = beforeUs === undefined ? undefined : ((usedUs() ?? 0) - beforeUs) / latenciesMs.length;
  return { ...measured(latenciesMs, performance.now() - beganMs), cpuUs };
}
