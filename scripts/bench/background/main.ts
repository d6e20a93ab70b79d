/**
 * `npm run background`: measures the effect of background work on clients (Dynamo §6.5). Three nodes run at about half
 * capacity. One is stopped and restarted while clients use the other two. Compares no repair, unthrottled repair and
 * throttled repair.
 */

import { decimal, integer, oneOf, toggle } from '../../harness/flags.js';
import { pause } from '../../harness/processes/wait.js';
import { defineScript, progress } from '../../harness/script.js';
import { ForegroundLoad } from './foreground-load.js';
import { RepairCluster, WORKS } from './repair-cluster.js';
import { ms, type Outcome, outcomeTable } from './report.js';

const CAPACITY_SECONDS = 3;
const CAPACITY_SHARE = 0.5;
/** Excluded from measurement, because a restarted process is slow while its code warms up. */
const START_UP_SECONDS = 1;

const FLAGS = {
  quick: toggle('smoke test: fewer keys and shorter runs'),
  work: oneOf('hints: hinted handoff of every key; exchange: refill of an empty node', WORKS).or('hints'),
  keys: integer('keys to repair', 1, 10_000_000).or(200_000, 40_000),
  seconds: decimal('maximum measurement time per setting', 1, 3600).or(60, 5),
  rate: decimal('client requests per second (half of the capacity)', 1, 1_000_000),
};

const UNTHROTTLED = ['--background-rate-min', '1000000', '--background-rate-max', '1000000'];
const SETTINGS = [
  { name: 'idle', nodeArgs: [], hasWork: false },
  { name: 'unthrottled', nodeArgs: UNTHROTTLED, hasWork: true },
  { name: 'governed', nodeArgs: [], hasWork: true },
];
type Setting = (typeof SETTINGS)[number];

export const script = defineScript(FLAGS, async ({ work, keys, seconds, rate: givenRate }) => {
  const outcomes: Outcome[] = [];
  let rate = givenRate;
  for (const setting of SETTINGS) {
    progress(`${setting.name}: three nodes with ${keys} keys`);
    const cluster = await RepairCluster.start(setting.nodeArgs, work, keys);
    rate ??= await halfOfCapacity(cluster.clientPorts);
    await cluster.stopLast(setting.hasWork);
    const load = new ForegroundLoad();
    for (const port of cluster.clientPorts) await load.add(port);
    load.start(rate);
    await cluster.restartLast();
    await pause(START_UP_SECONDS * 1000);
    if (!setting.hasWork) await cluster.waitForRepair();
    outcomes.push(await watch(setting, cluster, load, seconds));
    load.stop();
    await cluster.servers.stop();
  }
  console.log(`\n${outcomeTable(outcomes)}`);
});

async function halfOfCapacity(ports: readonly number[]): Promise<number> {
  const load = new ForegroundLoad();
  for (const port of ports) await load.add(port);
  await load.capacity(1);
  const capacity = await load.capacity(CAPACITY_SECONDS);
  load.stop();
  const rate = Math.max(1, Math.round(capacity * CAPACITY_SHARE));
  progress(`cluster capacity is ${Math.round(capacity)} requests per second; running at half that rate`);
  return rate;
}

/** Measures until repair completes or the time limit is reached. */
async function watch(setting: Setting, cluster: RepairCluster, load: ForegroundLoad, limit: number): Promise<Outcome> {
  const before = await cluster.repairProgress();
  const startMs = performance.now();
  load.restart();
  for (;;) {
    await pause(1000);
    const now = await cluster.repairProgress();
    const seconds = (performance.now() - startMs) / 1000;
    const backgroundKeys = now.keys - before.keys;
    const { latencies, errors } = load.stats();
    const p99 = ms(latencies.getValueAtPercentile(99));
    progress(`${setting.name}: ${seconds.toFixed(0)} s, p99 ${p99}, ${backgroundKeys} keys in the background`);
    const isRepaired = setting.hasWork && now.isDone;
    if (isRepaired || seconds >= limit) {
      const repair = !setting.hasWork ? 'none' : isRepaired ? 'done' : 'unfinished';
      return { setting: setting.name, latencies, errors, seconds, backgroundKeys, repair };
    }
  }
}
