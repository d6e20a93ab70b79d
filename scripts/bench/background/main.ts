/**
 * `npm run background`: measures the effect of background work on clients (Dynamo §6.5). Three nodes run at about half
 * capacity. One is stopped and restarted while clients use the other two. Compares no repair, unthrottled repair and
 * throttled repair.
 */

import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { orUsage } from '../../harness/processes/command-line.js';
import type { NodeProcess } from '../../harness/processes/node-process.js';
import { onExit } from '../../harness/processes/on-exit.js';
import { removeDir } from '../../harness/processes/remove-dir.js';
import { pause } from '../../harness/processes/wait.js';
import { ForegroundLoad } from './foreground-load.js';
import { type Options, parseOptions, SETTINGS, type Setting, USAGE } from './plan.js';
import { RepairCluster } from './repair-cluster.js';
import { ms, type Outcome, outcomeTable } from './report.js';

const CAPACITY_SECONDS = 3;
const CAPACITY_SHARE = 0.5;
/** Excluded from measurement, because a restarted process is slow while its code warms up. */
const START_UP_SECONDS = 1;

class Experiment {
  readonly #options: Options;
  readonly #dir: string;
  readonly #started: NodeProcess[];
  #rate: number | undefined;

  /** Adds every process that it starts to `started`. */
  constructor(options: Options, dir: string, started: NodeProcess[]) {
    this.#options = options;
    this.#dir = dir;
    this.#started = started;
    this.#rate = options.rate;
  }

  async measure(setting: Setting): Promise<Outcome> {
    const { work, keys } = this.#options;
    progress(`${setting.name}: three nodes with ${keys} keys`);
    const cluster = await RepairCluster.make(join(this.#dir, setting.name), setting.nodeArgs, work, keys);
    this.#started.push(...cluster.nodes);
    await cluster.start();
    this.#rate ??= await this.#halfOfCapacity(cluster.clientPorts);
    if (setting.hasWork)
      progress(`${setting.name}: ${work === 'hints' ? 'a node misses every key' : 'a node loses its data directory'}`);
    await cluster.stopLast(setting.hasWork);
    const load = new ForegroundLoad();
    for (const port of cluster.clientPorts) await load.add(port);
    load.start(this.#rate);
    await cluster.restartLast();
    await pause(START_UP_SECONDS * 1000);
    if (!setting.hasWork) await cluster.waitForRepair();
    const outcome = await this.#watch(setting, cluster, load);
    load.stop();
    await cluster.stop();
    return outcome;
  }

  async #halfOfCapacity(ports: readonly number[]): Promise<number> {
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
  async #watch(setting: Setting, cluster: RepairCluster, load: ForegroundLoad): Promise<Outcome> {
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
      if (isRepaired || seconds >= this.#options.seconds) {
        const repair = !setting.hasWork ? 'none' : isRepaired ? 'done' : 'unfinished';
        return { setting: setting.name, latencies, errors, seconds, backgroundKeys, repair };
      }
    }
  }
}

function progress(text: string): void {
  console.error(`… ${text}`);
}

async function main(): Promise<void> {
  const options = orUsage(parseOptions(process.argv.slice(2)), USAGE);
  if (options === undefined) return;
  const dir = mkdtempSync(join(tmpdir(), 'cartwheel-background-'));
  const nodes: NodeProcess[] = [];
  onExit(() => {
    for (const node of nodes) node.signal('SIGKILL');
    removeDir(dir);
  });
  const experiment = new Experiment(options, dir, nodes);
  const outcomes: Outcome[] = [];
  for (const setting of SETTINGS) outcomes.push(await experiment.measure(setting));
  console.log(`\n${outcomeTable(outcomes)}`);
}

await main();
