/** One run of the whole server. The seed draws a configuration, a few workloads, and up to three successive faults. */

import type { LeadersOptions, LeadersResult } from '../leaders.js';
import type { Machine } from '../machine.js';
import { Prng } from '../prng.js';
import { buffered, describeConfiguration, drawConfiguration } from './configuration.js';
import { type Burst, drawFaults, injectFault, stallLink } from './faults.js';
import type { FaultKind } from './reply-checker.js';
import { ServerCluster } from './server-cluster.js';
import { RESTRICTED_USER, Stage, type Workload } from './stage.js';
import { blockedClients } from './workloads/blocked-clients.js';
import { collections } from './workloads/collections.js';
import { counters } from './workloads/counters.js';
import { expiry } from './workloads/expiry.js';
import { moves } from './workloads/moves.js';
import { pipelines } from './workloads/pipelines.js';
import { queues } from './workloads/queues.js';
import { registers } from './workloads/registers.js';
import { renames } from './workloads/renames.js';
import { revokedAccess } from './workloads/revoked-access.js';
import { revokedJobs } from './workloads/revoked-jobs.js';
import { transactions } from './workloads/transactions.js';

/** Each workload with its weight. Those of the commit path need a fault at the right message, and so more runs. */
const WEIGHTS: readonly (readonly [(stage: Stage) => Workload, number])[] = [
  [transactions, 7],
  [collections, 5],
  [queues, 3],
  [renames, 3],
  [moves, 2],
  [counters, 2],
  [registers, 1],
  [pipelines, 1],
  [expiry, 1],
  [blockedClients, 1],
  [revokedAccess, 1],
  [revokedJobs, 1],
];
const WORKLOADS = WEIGHTS.flatMap(([create, weight]) => Array.from({ length: weight }, () => create));
const BUFFERED_SEED_PERIOD = 3;
const BURST_US = 6_000;
const RUN_US_MAX = 180_000_000;

export interface ServerResult extends Omit<LeadersResult, 'done'> {
  readonly summary: string;
  readonly simulatedMs: number;
  /** How often each write path and recovery path ran. */
  readonly paths: Readonly<Record<string, number>>;
}

export async function simulateServer({ seed, print }: Pick<LeadersOptions, 'seed' | 'print'>): Promise<ServerResult> {
  const random = new Prng(seed);
  const durable = drawConfiguration(random);
  const faults = drawFaults(random, durable);
  // With `durability buffer`, a crash may lose acknowledged writes.
  const configuration = faults.includes('crash') || seed % BUFFERED_SEED_PERIOD > 0 ? durable : buffered(durable);
  const drawn = [...new Set(Array.from({ length: random.pick([1, 1, 1, 2, 3]) }, () => random.pick(WORKLOADS)))];
  const cluster = new ServerCluster(configuration, random.fork(), print);
  const { scheduler, trace, violations, machines } = cluster.small;
  const stage = new Stage(cluster, configuration, random.fork(), faults);
  const names = drawn.map(({ name }) => name).join(', ');
  const summary = `${names}; ${faults.join(', ') || 'no fault'}; ${describeConfiguration(configuration)}`;
  trace.line('run', summary);
  for (const machine of machines) machine.start();

  let isOver = false;
  const crashed = (error: unknown): void => {
    stage.report(`exception: ${error instanceof Error ? error.stack : error}`);
    isOver = true;
  };
  const workloads = drawn.map((create) => create(stage));
  play(stage, workloads, faults).then(() => {
    isOver = true;
  }, crashed);
  // In a real process, an unhandled rejection is a crash.
  process.on('unhandledRejection', crashed);
  await scheduler.run(RUN_US_MAX, () => isOver).catch(crashed);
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

async function play(stage: Stage, workloads: readonly Workload[], faults: readonly FaultKind[]): Promise<void> {
  const { random, cluster, configuration } = stage;
  const { name, password } = RESTRICTED_USER;
  await stage.until(() => cluster.isHealthy);
  const first = await stage.connect();
  if (configuration.hasRestrictedUser)
    await first.call('ACL', 'SETUSER', name, 'on', `>${password}`, '+@all', '~{*', '~group:*');
  for (const workload of workloads) await workload.prepare?.(first);

  const step = async (machines: readonly Machine[]): Promise<void> => {
    await stage.sleep(random.below(BURST_US));
    const client = await stage.connect(machines);
    if (configuration.hasRestrictedUser && random.chance(0.5)) await client.call('AUTH', name, password);
    stallLink(stage);
    await random.pick(workloads).step(client);
    client.close();
  };
  const burst: Burst = (machines = stage.origins) =>
    Promise.all(Array.from({ length: random.between(3, 7) }, () => step(machines)));
  if (random.chance(0.5)) await burst();
  for (const kind of faults) await injectFault(stage, kind, burst);
  for (let left = faults.length === 0 ? 4 : random.below(2); left > 0; left--) await burst();

  // Without overlapping quorums, the final reads need every replica to have every write.
  await stage.sleep(50_000 + configuration.stallUsMax);
  const last = await stage.connect(cluster.small.machines);
  for (const workload of workloads) {
    for (const violation of (await workload.check?.(last)) ?? []) stage.report(violation);
  }
}
