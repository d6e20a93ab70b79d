import { Prng } from '../../../test/simulation/world/prng.js';
import { localNodes, type NodePorts } from '../../harness/processes/local-nodes.js';
import { DeadlineError, pause } from '../../harness/processes/wait.js';
import { waitForConvergence } from './convergence.js';
import { DifferentialWorkload } from './differential-workload.js';
import { finalCollections, finalValues } from './final-values.js';
import { Fleet } from './fleet.js';
import { LeaderWorkload } from './leader-workload.js';
import { Ledger } from './ledger.js';
import type { Mode } from './mode.js';
import { StrictWorkload } from './strict-workload.js';
import { collectionViolations, orderViolations, violationsOf } from './verdict.js';
import { type ClientStats, SHORT_TTL_MS, Workload } from './workload.js';

const CONVERGENCE_TIMEOUT_MS = 300_000;
const WORKERS_PER_NODE = 6;
const PROGRESS_MS = 10_000;
/** Maximum fraction of a run reserved for convergence and the final reads. */
const COOLDOWN_FRACTION_MAX = 0.3;

export interface ChaosOptions {
  readonly mode: Mode;
  /** Directory for data and logs. Must be empty. */
  readonly dir: string;
  readonly ports: readonly NodePorts[];
  readonly seed: number;
  /**
   * Approximate duration after the nodes have started, covering faults, convergence and the final reads. Slow
   * convergence extends the run.
   */
  readonly durationMs: number;
  readonly print: (line: string) => void;
}

export interface ChaosResult {
  readonly tally: ClientStats;
  /** Number of injected faults and events, by kind. */
  readonly done: ReadonlyMap<string, number>;
  readonly keys: number;
  readonly convergedInMs: number | undefined;
  /** One message per violation. Empty if the run passed. */
  readonly violations: readonly string[];
}

/**
 * Starts a cluster, runs clients under faults, waits for convergence and checks the invariants. Leaves no process
 * behind.
 */
export async function runChaos(options: ChaosOptions): Promise<ChaosResult> {
  const startedMs = performance.now();
  const nowMs = () => performance.now() - startedMs;
  const print = (line: string) => options.print(`${(nowMs() / 1000).toFixed(1).padStart(7)} s  ${line}`);
  const { mode, durationMs, dir, ports } = options;
  const faultsMs = durationMs - Math.min(mode.cooldownMs, durationMs * COOLDOWN_FRACTION_MAX);
  print(`${ports.length} nodes; ${mode.name}; for ${seconds(faultsMs)}, then healing and reading`);
  const violations: string[] = [];
  const fleet = new Fleet(dir, nowMs, (text) => violations.push(text), print);
  try {
    const nodes = localNodes(dir, ports, mode.nodeArgs);
    for (const [index, nodePorts] of ports.entries()) {
      const node = nodes[index];
      if (node !== undefined) fleet.add(node, nodePorts);
    }
    await Promise.all(fleet.targets.map((target) => target.ready(ports.length - 1)));
    const result = await run(options, fleet, nowMs() + faultsMs, nowMs, print);
    return { ...result, violations: [...violations, ...result.violations] };
  } finally {
    await fleet.close();
  }
}

async function run(
  { mode, seed, ports, dir }: ChaosOptions,
  fleet: Fleet,
  untilMs: number,
  nowMs: () => number,
  print: (line: string) => void,
): Promise<ChaosResult> {
  const prng = new Prng(seed);
  const ledger = new Ledger();
  const workload = new Workload(ledger, fleet.clients, nowMs, (port) => fleet.at(port)?.healthySinceMs ?? 0);
  const keys = () => [...ledger.plainKeys(), ...ledger.cartKeys(), ...ledger.counterKeys(), ...ledger.accounts()];
  const converged = () => waitForConvergence(() => fleet.nodes, keys(), CONVERGENCE_TIMEOUT_MS, print);
  const { tally } = workload;
  const progress = setInterval(() => {
    const activeFaults = fleet.targets.flatMap(({ port, activeFault: what }) => (what ? [`${port} ${what}`] : []));
    print(
      `${tally.ops} operations, ${tally.acknowledged} writes acknowledged; ${activeFaults.join(', ') || 'all is well'}`,
    );
  }, PROGRESS_MS);
  const violations: string[] = [];
  let done: ReadonlyMap<string, number> = new Map();
  let convergedInMs: number | undefined;
  const Ordered = mode.isStrict ? StrictWorkload : mode.hasOneLeader ? LeaderWorkload : undefined;
  const ordered = Ordered && new Ordered(fleet.clients, tally, nowMs, prng.fork());
  const differential = mode.hasOneLeader
    ? await DifferentialWorkload.start(fleet, tally, nowMs, dir, prng.fork())
    : undefined;
  try {
    workload.start(mode.isStrict ? 1 : ports.length * WORKERS_PER_NODE, mode.mix, prng.fork());
    done = await mode.injectFaults({ fleet, prng: prng.fork(), nowMs, untilMs, converged, print });
    print('the faults are over');
    const faultsOverMs = nowMs();
    await Promise.all([workload.stop(), ordered?.stop(), differential?.stop()]);
    await converged();
    convergedInMs = nowMs() - faultsOverMs;
  } catch (error) {
    if (!(error instanceof DeadlineError)) throw error;
    violations.push(error.message);
    await workload.stop();
  } finally {
    clearInterval(progress);
    await ordered?.stop();
    violations.push(...((await differential?.end()) ?? []));
  }
  if (differential !== undefined) print(`${differential.compared} replies were compared with those of Redis`);
  await pause(SHORT_TTL_MS);
  print(`reading ${keys().length} keys through every node`);
  const final = await finalValues(
    fleet.targets.map(({ port }) => port),
    keys(),
  );
  violations.push(...violationsOf(ledger, final));
  const { sets, sums } = await finalCollections(
    fleet.targets.map(({ port }) => port),
    ledger,
  );
  violations.push(...collectionViolations(ledger, sets, sums));
  if (ordered !== undefined) {
    print(`serialized operations: ${Array.from(ordered.done(), ([what, count]) => `${count} ${what}`).join(', ')}`);
    violations.push(...(await ordered.violations()));
  }
  if (mode.readsInOrder === true) violations.push(...orderViolations(ledger));
  violations.push(...tally.unexpected.map((message) => `an error that no fault explains: ${message}`));
  return { tally, done, keys: keys().length, convergedInMs, violations };
}

function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(0)} s`;
}
