/**
 * `npm run background`: what background work costs the clients (Dynamo §6.5). Three nodes take about half of the load
 * that they can bear. One of them is away for a while and comes back; the clients use the other two. This is measured
 * without background work, with healing at full speed, and with healing under the governor.
 */

import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { orUsage } from '../../harness/processes/command-line.js';
import { endWith } from '../../harness/processes/end-with.js';
import type { NodeProcess } from '../../harness/processes/node-process.js';
import { removeFolder } from '../../harness/processes/remove-folder.js';
import { pause } from '../../harness/processes/wait.js';
import { ForegroundLoad } from './foreground-load.js';
import { HealingCluster } from './healing-cluster.js';
import { readWishes, SETTINGS, type Setting, USAGE, type Wishes } from './plan.js';
import { ms, type Outcome, outcomeTable } from './report.js';

const CAPACITY_SECONDS = 3;
const CAPACITY_SHARE = 0.5;
/** A new process runs code for the first time. That is not background work, so these seconds do not count. */
const START_UP_SECONDS = 1;

class Experiment {
  readonly #wishes: Wishes;
  readonly #folder: string;
  readonly #started: NodeProcess[];
  #rate: number | undefined;

  /** Adds every process that it starts to `started`. */
  constructor(wishes: Wishes, folder: string, started: NodeProcess[]) {
    this.#wishes = wishes;
    this.#folder = folder;
    this.#started = started;
    this.#rate = wishes.rate;
  }

  async measure(setting: Setting): Promise<Outcome> {
    const { work, keys } = this.#wishes;
    progress(`${setting.name}: three nodes with ${keys} keys`);
    const cluster = await HealingCluster.make(join(this.#folder, setting.name), setting.nodeArgs, work, keys);
    this.#started.push(...cluster.nodes);
    await cluster.start();
    this.#rate ??= await this.#halfOfCapacity(cluster.staying);
    if (setting.works)
      progress(`${setting.name}: ${work === 'hints' ? 'a node misses every key' : 'a node loses its folder'}`);
    await cluster.depart(setting.works);
    const load = new ForegroundLoad();
    for (const port of cluster.staying) await load.add(port);
    load.start(this.#rate);
    await cluster.comeBack();
    await pause(START_UP_SECONDS * 1000);
    if (!setting.works) await cluster.healed();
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
    progress(`the cluster takes ${Math.round(capacity)} requests a second; half of that is the load`);
    return rate;
  }

  /** Measures until the node is healed, or for the given time. */
  async #watch(setting: Setting, cluster: HealingCluster, load: ForegroundLoad): Promise<Outcome> {
    const before = await cluster.healing();
    const startMs = performance.now();
    load.restart();
    for (;;) {
      await pause(1000);
      const now = await cluster.healing();
      const seconds = (performance.now() - startMs) / 1000;
      const backgroundKeys = now.keys - before.keys;
      const { latencies, errors } = load.figures();
      const p99 = ms(latencies.getValueAtPercentile(99));
      progress(`${setting.name}: ${seconds.toFixed(0)} s, p99 ${p99}, ${backgroundKeys} keys in the background`);
      const isHealed = setting.works && now.isDone;
      if (isHealed || seconds >= this.#wishes.seconds) {
        const healing = !setting.works ? 'none' : isHealed ? 'done' : 'unfinished';
        return { setting: setting.name, latencies, errors, seconds, backgroundKeys, healing };
      }
    }
  }
}

function progress(text: string): void {
  console.error(`… ${text}`);
}

async function main(): Promise<void> {
  const wishes = orUsage(readWishes(process.argv.slice(2)), USAGE);
  if (wishes === undefined) return;
  const folder = mkdtempSync(join(tmpdir(), 'cartwheel-background-'));
  const nodes: NodeProcess[] = [];
  endWith(() => {
    for (const node of nodes) node.signal('SIGKILL');
    removeFolder(folder);
  });
  const experiment = new Experiment(wishes, folder, nodes);
  const outcomes: Outcome[] = [];
  for (const setting of SETTINGS) outcomes.push(await experiment.measure(setting));
  console.log(`\n${outcomeTable(outcomes)}`);
}

await main();
