/** `--systems`: Redis, Valkey, Kvrocks and clusters with default options, side by side. Clients use all of a cluster's nodes. */
import { startAll } from '../../harness/processes/local-nodes.js';
import { onExit } from '../../harness/processes/on-exit.js';
import { REFERENCE_SYSTEMS, ReferenceSystem } from '../../harness/processes/reference-systems.js';
import { textTable } from '../../harness/text-table.js';
import { clusterTarget, makeCluster } from './bench-cluster.js';
import { medianRun } from './median.js';
import { type Load, PLAIN } from './plan.js';
import { rateText } from './report.js';
import { type BenchTarget, type Progress, type RunLength, runRounds, warmUp } from './rounds.js';

const NODE_COUNTS = [1, 3, 5];
const READY_MS = 60_000;
const REQUESTS_MIN = 5_000;
/** Before each test, for V8's compiler. */
const WARM_UP_REQUESTS_PER_SECOND = 15_000;
const LOADS: readonly Load[] = [
  { ...PLAIN, name: '-P 16', pipeline: 16 },
  { ...PLAIN, name: '', tests: ['SET', 'GET', 'INCR', 'HSET', 'ZADD', 'LPUSH', 'EVAL', 'EXEC'] },
];

/** Returns a table of requests per second and CPU time per request. */
export async function systemsTable(dir: string, length: RunLength, progress: Progress): Promise<string> {
  const targets: BenchTarget[] = [];
  const stops: (() => void)[] = [];
  const stop = (): void => {
    for (const each of stops) each();
  };
  onExit(stop);
  for (const kind of REFERENCE_SYSTEMS) {
    const system = await ReferenceSystem.start(kind, dir);
    stops.push(() => system.kill());
    targets.push({ name: kind.name, port: system.port, pids: system.pids, isCluster: false });
  }
  for (const nodeCount of NODE_COUNTS) {
    const cluster = await makeCluster(
      `cartwheel-${nodeCount}`,
      { name: 'default', nodeCount, nodeArgs: [] },
      dir,
      undefined,
    );
    stops.push(...cluster.nodes.map((node) => () => node.signal('SIGKILL')));
    await startAll(cluster.nodes, READY_MS);
    targets.push({ ...clusterTarget(cluster), allPorts: cluster.nodes.map(({ port }) => port), isCluster: false });
  }
  const rows: string[][] = [];
  for (const load of LOADS.flatMap((each) => each.tests.map((test) => ({ ...each, tests: [test] })))) {
    await warmUp(
      targets,
      load,
      Math.ceil(WARM_UP_REQUESTS_PER_SECOND * length.runSeconds * Math.sqrt(load.pipeline)),
      progress,
    );
    const [{ test, runs }] = await runRounds(targets, load, { ...length, requestsMin: REQUESTS_MIN }, progress);
    const medians = targets.map(({ name }) => medianRun(runs.get(name) ?? []));
    rows.push([`${test} ${load.name}`, ...medians.map((run) => `${rateText(run)} (${run.cpuUs?.toFixed(0) ?? '?'})`)]);
  }
  stop();
  return textTable(['requests per second (CPU µs)', ...targets.map(({ name }) => name)], rows);
}
