/** Measures a local cluster in each scenario, and the reference systems at the same rate. */

import { resolve } from 'node:path';
import { decode } from '../../harness/load/latencies.js';
import { scratchDir } from '../../harness/processes/launcher.js';
import { programOf, REFERENCE_SYSTEMS, ReferenceSystem } from '../../harness/processes/reference-systems.js';
import { pause, within } from '../../harness/processes/wait.js';
import { progress } from '../../harness/script.js';
import { generate } from './generate.js';
import { LoadedCluster } from './loaded-cluster.js';
import type { Outcome } from './outcomes.js';
import type { Options } from './plan.js';
import { SCENARIOS, type Scenario } from './scenarios.js';
import type { Tally, Traffic } from './traffic.js';

const CAPACITY_SHARE = 1 / 3;
const CAPACITY_SECONDS = 5;
/** The warm-up lasts this many times as long, so that V8 has compiled the nodes' code. */
const WARM_UP_FACTOR = 3;
/** An event is measured until it is over, but at most this many times as long as a healthy cluster. */
const EVENT_FACTOR = 3;
const HOST = '127.0.0.1';

export async function compare(options: Options): Promise<Outcome[]> {
  const isChosen = ({ name }: { name: string }): boolean => options.only.includes(name);
  // The other systems are measured last, so look for them now.
  for (const kind of REFERENCE_SYSTEMS.filter(isChosen)) programOf(kind);
  progress(`three nodes, with ${options.traffic.mix.keys} keys`);
  const cluster = await LoadedCluster.start(options.durability);
  const addresses = cluster.ports.map((port) => ({ host: HOST, port }));
  const traffic = { ...options.traffic, addresses, logPath: undefined };
  const rate = await warmUp(traffic);
  const trafficOf = ({ name, description }: { name: string; description: string }): Traffic => {
    progress(`${description}: ${rate} requests a second`);
    return { ...options.traffic, addresses, rate, fill: false, logPath: resolve(options.dir, `${name}.hlog`) };
  };
  const ours: Outcome[] = [];
  const scenarios = SCENARIOS.filter(isChosen);
  for (const [at, scenario] of scenarios.entries()) {
    // The previous scenario has restarted nodes, or moved their keys.
    if (scenarios[at - 1]?.trigger !== undefined) await generate({ ...closedLoop(traffic), fill: false });
    const usual = trafficOf(scenario);
    const tally = await runScenario(scenario, cluster, { ...usual, ...scenario.traffic?.(usual) });
    ours.push({ name: scenario.description, tally });
  }
  await cluster.stop();
  const others: Outcome[] = [];
  for (const kind of REFERENCE_SYSTEMS.filter(isChosen)) {
    const system = await ReferenceSystem.start(kind, scratchDir());
    const tally = await generate({ ...trafficOf(kind), fill: true, addresses: [{ host: HOST, port: system.port }] });
    others.push({ name: kind.description, tally });
    system.kill();
  }
  return [...others, ...ours];
}

/** Writes the keys and runs a closed loop. Returns the rate for the measurements. */
async function warmUp(traffic: Traffic): Promise<number> {
  const closed = closedLoop(traffic);
  const capacity = decode((await generate(closed)).latencies).totalCount / closed.seconds;
  progress(`the capacity is ${Math.round(capacity)} requests a second`);
  return traffic.rate ?? Math.max(1, Math.round(capacity * CAPACITY_SHARE));
}

function closedLoop(traffic: Traffic): Traffic {
  const seconds = Math.min(CAPACITY_SECONDS, traffic.seconds);
  return { ...traffic, rate: undefined, seconds, warmUpSeconds: WARM_UP_FACTOR * seconds, fill: true };
}

async function runScenario(
  { at, before, trigger, after }: Scenario,
  cluster: LoadedCluster,
  traffic: Traffic,
): Promise<Tally> {
  await before?.(cluster, traffic.seconds);
  const runEvent = async (): Promise<void> => {
    if (trigger === undefined) return;
    await pause(at * traffic.seconds * 1000);
    const startMs = performance.now();
    await trigger(cluster);
    progress(`the event took ${((performance.now() - startMs) / 1000).toFixed(1)} s`);
  };
  let event = Promise.resolve();
  const tally = await generate(traffic, () => {
    event = runEvent();
    return within(event, EVENT_FACTOR * traffic.seconds * 1000);
  });
  await event;
  await after?.(cluster);
  return tally;
}
