/** `npm run bench -- --strict`: strict keys beside the available kind and beside other stores, in turn, with one kind of client. */
import { cpuTimeUs } from '../../harness/processes/cpu-time.js';
import type { Length, Run } from './contest.js';
import { measured } from './measurement.js';
import { medianRun } from './median.js';
import { PLAIN } from './plan.js';
import { cartwheelRival, etcdRival, type Rival, redisRival } from './rivals.js';
import { textTable } from './text-table.js';

const KEYS = 10_000;
const VALUE = 'x'.repeat(PLAIN.valueBytes);
const TESTS = ['set', 'get'] as const;

/** The first is what ratios are of. */
export async function strictRivals(folder: string, nodeArgs: readonly string[] = []): Promise<Rival[]> {
  const etcd = await etcdRival(folder);
  return [
    await cartwheelRival('durability fsync', [...nodeArgs, '--durability', 'fsync'], folder),
    await cartwheelRival('strict yes', [...nodeArgs, '--strict', 'yes'], folder),
    await redisRival(folder),
    ...(etcd === undefined ? [] : [etcd]),
  ];
}

export async function strictTable(
  rivals: readonly Rival[],
  { rounds, runSeconds }: Length,
  keys = KEYS,
): Promise<string> {
  for (const rival of rivals) {
    await rival.ready();
    let next = 0;
    await run(rival, 'set', () => (next < keys ? next++ : undefined));
  }
  const rows: string[][] = [];
  for (const test of TESTS) {
    const runs = rivals.map((): Run[] => []);
    // The first round only warms up.
    for (let round = 0; round <= rounds; round++) {
      for (const [at, rival] of rivals.entries()) {
        const untilMs = performance.now() + runSeconds * 1000;
        const one = await run(rival, test, () =>
          performance.now() < untilMs ? Math.floor(Math.random() * keys) : undefined,
        );
        if (round > 0) runs[at].push(one);
      }
    }
    const medians = runs.map(medianRun);
    for (const [at, { operationsPerSecond, p50Ms, p99Ms, cpuUs }] of medians.entries()) {
      const ratio = operationsPerSecond / medians[0].operationsPerSecond;
      const figures = [
        operationsPerSecond.toFixed(0),
        ratio.toFixed(2),
        p50Ms.toFixed(1),
        p99Ms.toFixed(1),
        cpuUs?.toFixed(0) ?? '',
      ];
      rows.push([`${test.toUpperCase()}  ${rivals[at].name}`, ...figures]);
    }
  }
  return textTable(['three nodes', 'a second', 'ratio', 'p50 ms', 'p99 ms', 'CPU µs each'], rows);
}

/** `nextKey`: undefined at the end. */
async function run(rival: Rival, test: (typeof TESTS)[number], nextKey: () => number | undefined): Promise<Run> {
  const clients = await Promise.all(Array.from({ length: PLAIN.connections }, rival.open));
  const usedUs = (): number | undefined => cpuTimeUs(rival.pids().filter((pid) => pid !== undefined));
  const [takenMs, beganMs, beforeUs] = [[] as number[], performance.now(), usedUs()];
  await Promise.all(
    clients.map(async (client) => {
      for (let key = nextKey(); key !== undefined; key = nextKey()) {
        const sentMs = performance.now();
        await client[test](`key:${key}`, VALUE);
        takenMs.push(performance.now() - sentMs);
      }
      client.close();
    }),
  );
  const cpuUs = beforeUs === undefined ? undefined : ((usedUs() ?? 0) - beforeUs) / takenMs.length;
  return { ...measured(takenMs, performance.now() - beganMs), cpuUs };
}
