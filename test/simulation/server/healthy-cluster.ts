/** Runs a script of clients against simulated servers with the default settings and no faults. */
import assert from 'node:assert/strict';
import { ROW } from '../fixtures/small-cluster.js';
import { Prng } from '../world/prng.js';
import { type Configuration, defaultConfiguration } from './configuration.js';
import { ServerCluster } from './server-cluster.js';
import { Stage } from './stage.js';

const RUN_US_MAX = 600_000_000;

export async function onHealthyCluster<T>(
  nodes: number,
  seed: number,
  play: (stage: Stage) => Promise<T>,
  keyspace: Configuration['keyspace'] = ROW,
  thresholds: Configuration['thresholds'] = {},
  others: Partial<Configuration> = {},
): Promise<T> {
  const random = new Prng(seed);
  const configuration = { ...defaultConfiguration(nodes), keyspace, thresholds, ...others };
  const cluster = new ServerCluster(configuration, random.fork(), undefined);
  const stage = new Stage(cluster, configuration, random.fork(), []);
  const { machines, scheduler, violations } = cluster.small;
  let isOver = false;
  for (const machine of machines) machine.start();
  const played = stage.until(() => cluster.isHealthy).then(() => play(stage));
  void Promise.allSettled([played]).then(() => {
    isOver = true;
  });
  await scheduler.run(RUN_US_MAX, () => isOver);
  assert(isOver, `stuck: ${stage.awaited}`);
  assert.deepEqual(violations, []);
  return played;
}
