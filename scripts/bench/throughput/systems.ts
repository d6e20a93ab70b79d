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
import { rateText } from './report.js';
import { type BenchTarget, type RunLength, runRounds, warmUp } from './rounds.js';

const NODE_COUNTS = [1, 3, 5];
const REQUESTS_MIN = 5_000;
/** Before each test, for V8's compiler. */
const WARM_UP_REQUESTS_PER_SECOND = 15_000;
const LOADS: readonly Load[] = [
  { ...PLAIN, name: '-P 16', pipeline: 16 },
  { ...PLAIN, name: '', tests: ['SET', 'GET', 'INCR', 'HSET', 'ZADD', 'LPUSH', 'EVAL', 'EXEC'] },
];

/** Returns a table of requests per second and CPU time per request. */
export async function systemsTable(length: RunLength): Promise<string> {
  const targets: BenchTarget[] = [];
  for (const kind of REFERENCE_SYSTEMS) {
    const system = await ReferenceSystem.start(kind, scratchDir());
    targets.push({ name: kind.name, port: system.port, pids: system.pids, isCluster: false });
  }
  for (const nodeCount of NODE_COUNTS) {
    const cluster = await Cluster.start(nodeCount);
    targets.push({ ...clusterTarget(cluster, `cartwheel-${nodeCount}`), allPorts: cluster.ports, isCluster: false });
  }
  const rows: string[][] = [];
  for (const load of LOADS.flatMap((each) => each.tests.map((test) => ({ ...each, tests: [test] })))) {
    await warmUp(targets, load, Math.ceil(WARM_UP_REQUESTS_PER_SECOND * length.runSeconds * Math.sqrt(load.pipeline)));
    const [{ test, runs }] = await runRounds(targets, load, { ...length, requestsMin: REQUESTS_MIN });
    const medians = targets.map(({ name }) => medianRun(runs.get(name) ?? []));
    rows.push([`${test} ${load.name}`, ...medians.map((run) => `${rateText(run)} (${run.cpuUs?.toFixed(0) ?? '?'})`)]);
  }
  return textTable(['requests per second (CPU µs)', ...targets.map(({ name }) => name)], rows);
}
