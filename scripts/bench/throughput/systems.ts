/**
 * `--systems`: Redis, Valkey, Kvrocks and clusters with default options, side by side. Clients use all of a cluster's
 * nodes.
 */
import { Cluster, scratchDir } from '../../harness/processes/launcher.js';
import { REFERENCE_SYSTEMS, ReferenceSystem } from '../../harness/processes/reference-systems.js';
import { textTable } from '../../harness/text-table.js';
import { clusterTarget } from './bench-cluster.js';
import { medianRun } from './median.js';
import { type Load, PLAIN } from './plan.js';
import { rateText, type SideBySide } from './report.js';
import { type BenchTarget, type RunLength, runRounds, warmUp } from './rounds.js';

const NODE_COUNTS = [1, 3];
const REQUESTS_MIN = 5_000;
/** Before each test, for V8's compiler. */
const WARM_UP_REQUESTS_PER_SECOND = 15_000;
const LOADS: readonly Load[] = [
  { ...PLAIN, name: '-P 16', pipeline: 16 },
  { ...PLAIN, name: '', tests: ['SET', 'GET', 'INCR', 'HSET', 'ZADD', 'LPUSH', 'EVAL', 'EXEC'] },
];

export async function measureSystems(length: RunLength): Promise<SideBySide[]> {
  const targets: BenchTarget[] = [];
  for (const kind of REFERENCE_SYSTEMS) {
    const system = await ReferenceSystem.start(kind, scratchDir());
    targets.push({ name: kind.name, port: system.port, pids: system.pids, isCluster: false });
  }
  for (const nodeCount of NODE_COUNTS) {
    const cluster = await Cluster.start(nodeCount);
    targets.push({ ...clusterTarget(cluster, `cartwheel-${nodeCount}`), allPorts: cluster.ports, isCluster: false });
  }
  const tests: SideBySide[] = [];
  for (const load of LOADS.flatMap((each) => each.tests.map((test) => ({ ...each, tests: [test] })))) {
    await warmUp(targets, load, Math.ceil(WARM_UP_REQUESTS_PER_SECOND * length.runSeconds * Math.sqrt(load.pipeline)));
    const [{ test, runs }] = await runRounds(targets, load, { ...length, requestsMin: REQUESTS_MIN });
    const systems = targets.map(({ name }) => ({ name, ...medianRun(runs.get(name) ?? []) }));
    tests.push({ test, pipeline: load.pipeline, systems });
  }
  return tests;
}

export function systemsTable(tests: readonly SideBySide[]): string {
  const rows = tests.map(({ test, pipeline, systems }) => [
    pipeline === 1 ? test : `${test} -P ${pipeline}`,
    ...systems.map((run) => `${rateText(run)} (${run.cpuUs?.toFixed(0) ?? '?'})`),
  ]);
  return textTable(['requests per second (CPU µs)', ...tests[0].systems.map(({ name }) => name)], rows);
}
