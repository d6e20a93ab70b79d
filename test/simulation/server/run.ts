/** One run of the whole server. The seed draws a configuration, a few workloads, and up to two successive faults. */
import type { LeadersOptions, LeadersResult } from '../leaders.js';
import { Prng } from '../prng.js';
import { describeConfiguration, drawConfiguration } from './configuration.js';
import { drawFaults, injectFault } from './faults.js';
import type { FaultKind } from './reply-checker.js';
import { ServerCluster } from './server-cluster.js';
import { RESTRICTED_USER, Stage, type Workload } from './stage.js';
import { blockedClients } from './workloads/blocked-clients.js';
import { collections } from './workloads/collections.js';
import { counters } from './workloads/counters.js';
import { expiry } from './workloads/expiry.js';
import { pipelines } from './workloads/pipelines.js';
import { queues } from './workloads/queues.js';
import { registers } from './workloads/registers.js';
import { renames } from './workloads/renames.js';
import { revokedAccess } from './workloads/revoked-access.js';
import { transactions } from './workloads/transactions.js';

/** The workloads of the commit path are listed several times, so that they are drawn more often. */
const WORKLOADS: readonly ((stage: Stage) => Workload)[] = [
  ...[transactions, transactions, transactions, transactions, collections, collections, collections, queues, queues],
  ...[renames, counters, registers, pipelines, expiry, blockedClients, revokedAccess],
];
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
  const configuration = drawConfiguration(random);
  const faults = drawFaults(random, configuration);
  const drawn = [...new Set(Array.from({ length: random.between(1, 3) }, () => random.pick(WORKLOADS)))];
  const cluster = new ServerCluster(configuration, random.fork(), print);
  const { scheduler, trace, violations, machines } = cluster.small;
  const stage = new Stage(cluster, configuration, random.fork(), faults.length > 0);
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
  if (configuration.hasRestrictedUser) await first.call('ACL', 'SETUSER', name, 'on', `>${password}`, '+@all', '~{*');
  for (const workload of workloads) await workload.prepare?.(first);

  const step = async (): Promise<void> => {
    await stage.sleep(random.below(BURST_US));
    const client = await stage.connect();
    if (configuration.hasRestrictedUser && random.chance(0.5)) await client.call('AUTH', name, password);
    await random.pick(workloads).step(client);
    client.close();
  };
  const burst = (): Promise<unknown> => Promise.all(Array.from({ length: random.between(3, 8) }, step));
  await burst();
  for (const kind of faults) await injectFault(stage, kind, burst);
  for (let left = faults.length === 0 ? 3 : 1; left > 0; left--) await burst();

  // Without overlapping quorums, the final reads need every replica to have every write.
  await stage.sleep(50_000);
  const last = await stage.connect(cluster.small.machines);
  for (const workload of workloads) {
    for (const violation of (await workload.check?.(last)) ?? []) stage.report(violation);
  }
}
