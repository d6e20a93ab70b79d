/** A profile runs fixed workloads with the default quorums, under faults that `simulateServer` does not draw. */
import { leaksAt } from '../../checkers/leaks.js';
import { pendingConvergence } from '../../checkers/pending-convergence.js';
import { ROW } from '../../fixtures/small-cluster.js';
import type { Reply } from '../client.js';
import { type Configuration, defaultConfiguration } from '../configuration.js';
import { type Plan, runWorkloads, type ServerResult, type Step } from '../run-workloads.js';
import type { Stage } from '../stage.js';

const SETTINGS = { keyspace: { ...ROW, durability: 'log' }, partitionCount: 8, backgroundRate: 50_000 } as const;
/** A client that has had no reply for this long starts its next step concurrently. */
const WAIT_US_MAX = 200_000;
/** The last faults go on for up to this long, while requests are in flight. */
const DRAIN_US_MAX = 10_000_000;
const SETTLE_US_MAX = 60_000_000;

interface ProfilePlan extends Omit<Plan, 'configuration' | 'faults'> {
  readonly settings: Partial<Configuration> & Pick<Configuration, 'nodes'>;
  /** Whether the faults may cause this cluster error. By default they may cause any. */
  readonly excuses?: (reply: Reply) => boolean;
}

export interface Load {
  readonly clients: number;
  readonly thinkUsMax: number;
  readonly successesMin: number;
}

/** After `schedule`, the cluster must converge without anti-entropy, and release all that its requests held. */
export function runProfile(
  { settings, excuses = () => true, ...plan }: ProfilePlan,
  schedule: (stage: Stage, step: Step) => Promise<void>,
): Promise<ServerResult> {
  const configuration = { ...defaultConfiguration(settings.nodes), ...SETTINGS, ...settings };
  return runWorkloads({ ...plan, configuration, faults: [], verifiesOnlyAtEnd: true }, async (stage, _burst, step) => {
    stage.excuses = excuses;
    await schedule(stage, step);
    await settle(stage);
    await expectNone(stage, () => stage.cluster.small.machines.flatMap(leaksAt));
    stage.excuses = undefined;
  });
}

export function settle(stage: Stage): Promise<void> {
  const { cluster } = stage;
  return expectNone(stage, () =>
    cluster.isHealthy ? pendingConvergence(cluster.small.cluster) : ['stuck: the cluster has not recovered'],
  );
}

async function expectNone(stage: Stage, find: () => readonly string[]): Promise<void> {
  await stage.until(() => find().length === 0, SETTLE_US_MAX);
  for (const violation of find()) stage.report(violation);
}

/** Keeps clients working on all nodes until `inject` resolves. Then ends the faults, and waits for all replies. */
export async function underLoad(stage: Stage, step: Step, load: Load, inject: () => Promise<void>): Promise<void> {
  const { small } = stage.cluster;
  const before = stage.successes;
  const steps: Promise<void>[] = [];
  const work = async (): Promise<void> => {
    while (!small.isOver) {
      const running = step(small.machines);
      steps.push(running);
      await stage.within(WAIT_US_MAX, running);
      await stage.sleep(stage.random.below(load.thinkUsMax));
    }
  };
  for (let left = load.clients; left > 0; left--) void work();
  await inject();
  small.endAfter(0);
  await stage.within(DRAIN_US_MAX, Promise.all(steps));
  small.endFaults();
  await Promise.all(steps);
  const successes = stage.successes - before;
  if (successes < load.successesMin) stage.report(`little progress: only ${successes} requests succeeded`);
}
