/** Starts a simulated cluster of whole servers, runs workloads on it, and collects their violations. */

import type { Server } from '../../../server/commands/server.js';
import type { SimulationResult } from '../random/simulation.js';
import type { Machine } from '../world/machine.js';
import type { Prng } from '../world/prng.js';
import { type Configuration, describeConfiguration } from './configuration.js';
import { derivedStateChecker, derivedStateErrors } from './derived-state.js';
import { type Burst, stallLink } from './faults.js';
import type { FaultKind } from './reply-checker.js';
import { ServerCluster } from './server-cluster.js';
import { RESTRICTED_USER, Stage, type Workload } from './stage.js';

const BURST_US = 6_000;
const RUN_US_MAX = 180_000_000;

export interface RunOptions {
  readonly seed: number;
  /** Called with every line of the trace. */
  readonly print?: ((line: string) => void) | undefined;
}

export type ServerResult = Required<Omit<SimulationResult, 'seed'>>;

export type CreateWorkload = (stage: Stage) => Workload;

export interface Plan extends Pick<RunOptions, 'print'> {
  readonly random: Prng;
  readonly configuration: Configuration;
  readonly faults: readonly FaultKind[];
  readonly workloads: readonly CreateWorkload[];
  /** Describes the faults of a profile, in place of `faults`. */
  readonly title?: string;
  /** Whether a key may have two leaders at once. */
  readonly mayPartition?: boolean;
  /** Recomputing derived state between events costs too much for a run with many events and rows. */
  readonly verifiesOnlyAtEnd?: true;
  /** Extends the time after which the run counts as stuck. */
  readonly durationMs?: number;
  readonly onServer?: (server: Server) => void;
}

/** Runs one step of a random workload, on a new connection to one of `machines`. */
export type Step = (machines: readonly Machine[]) => Promise<void>;

/** Starts the bursts of clients and the faults of a run. */
type Schedule = (stage: Stage, burst: Burst, step: Step) => Promise<void>;

export async function runWorkloads(plan: Plan, schedule: Schedule): Promise<ServerResult> {
  const { random, configuration, faults, print, title = faults.join(', '), durationMs = 0 } = plan;
  const cluster = new ServerCluster(configuration, random.fork(), print, plan.onServer);
  const { scheduler, trace, violations, machines } = cluster.small;
  const stage = new Stage(cluster, configuration, random.fork(), faults, plan.mayPartition);
  const names = plan.workloads.map(({ name }) => name).join(', ');
  const summary = `${names}; ${title || 'no fault'}; ${describeConfiguration(configuration)}`;
  trace.line('run', summary);
  for (const machine of machines) machine.start();

  let isOver = false;
  const crashed = (error: unknown): void => {
    stage.report(`exception: ${error instanceof Error ? error.stack : error}`);
    isOver = true;
  };
  const workloads = plan.workloads.map((create) => create(stage));
  play(stage, workloads, schedule).then(() => {
    isOver = true;
  }, crashed);
  // In a real process, an unhandled rejection is a crash.
  process.on('unhandledRejection', crashed);
  const check = derivedStateChecker(machines, random.fork(), (error) => stage.report(error));
  const betweenEvents = (): boolean => {
    if (!plan.verifiesOnlyAtEnd) check();
    return isOver;
  };
  await scheduler.run(RUN_US_MAX + durationMs * 1_000, betweenEvents).catch(crashed);
  for (const error of cluster.small.machines.flatMap(derivedStateErrors)) stage.report(error);
  process.off('unhandledRejection', crashed);
  if (!isOver) stage.report(`stuck: ${stage.awaited.join('; ') || 'the cluster has not recovered'}`);
  return {
    violations,
    summary,
    paths: cluster.paths,
    events: scheduler.executed,
    simulatedMs: scheduler.nowUs / 1000,
    recent: trace.recent(),
    traceHash: trace.hash,
  };
}

async function play(stage: Stage, workloads: readonly Workload[], schedule: Schedule): Promise<void> {
  const { random, cluster, configuration } = stage;
  const { name, password } = RESTRICTED_USER;
  await stage.until(() => cluster.isHealthy);
  const first = await stage.connect();
  if (configuration.hasRestrictedUser)
    await first.call('ACL', 'SETUSER', name, 'on', `>${password}`, '+@all', '~{*', '~group:*', '&{*', '&group:*');
  for (const workload of workloads) await workload.prepare?.(first);

  const step: Step = async (machines) => {
    await stage.sleep(random.below(BURST_US));
    const client = await stage.connectUser(machines);
    stallLink(stage);
    await random.pick(workloads).step(client);
    client.close();
  };
  const burst: Burst = (machines = stage.origins) =>
    Promise.all(Array.from({ length: random.between(3, 7) }, () => step(machines)));
  await schedule(stage, burst, step);

  // Without overlapping quorums, the final reads need every replica to have every write.
  await stage.sleep(50_000 + configuration.stallUsMax);
  const last = await stage.connect(cluster.small.machines);
  for (const workload of workloads) {
    for (const violation of (await workload.check?.(last)) ?? []) stage.report(violation);
  }
}
