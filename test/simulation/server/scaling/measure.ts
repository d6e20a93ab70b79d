/** Runs all requests, a saturating load, background work and restarts on one cluster, and records their traffic. */

import { ROW } from '../../fixtures/small-cluster.js';
import { strictProblems } from '../../strict/strict.js';
import type { Machine } from '../../world/machine.js';
import type { Command } from '../client.js';
import { onHealthyCluster } from '../healthy-cluster.js';
import { Bench, succeed } from './bench.js';
import { REQUESTS, type RequestKind, STRICT_PREFIX } from './requests.js';
import { type Tally, Traffic } from './traffic.js';

const SAMPLES = 6;
/** Long enough for the messages that follow a reply. */
const SETTLE_US = 20_000;
const LOAD = { clientsPerNode: 12, requestsPerClient: 3 };
const IDLE_S = 6;
const DEAD_KEYS = 24;
/** So short that tombstones are reaped within `IDLE_S`. */
const TIMES = { tombstoneGraceMs: 3_600, hintWindowMs: 2_000, clockDriftMaxMs: 500, skewMsMax: 200 };
const EXCHANGE_PERIOD_MS = 2_000;
const UPDATE_EVERY_US = 300_000;
const DOWN_US = 600_000;

export const LOADS: Readonly<Record<string, (key: string) => Command>> = {
  GET: (key) => ['GET', key],
  SET: (key) => ['SET', key, 1],
  INCR: (key) => ['INCR', key],
};

/** The frames of the updates during an outage, whose number depends on its length. */
export const UPDATE_SUBJECTS = [
  ...['batch', 'FORWARD_TOGETHER', 'FORWARD_REPLY', 'PUT', 'PUT_REPLY', 'PUT_HINTED'],
  // A leader reads a quorum while a replica catches up.
  ...['GET', 'GET_REPLY'],
];

export const OUTAGES: Readonly<Record<string, (bench: Bench, machine: Machine) => Promise<void> | void>> = {
  'a restart': ({ stage }, machine) => stage.cluster.stop(machine),
  'a kill': (_bench, machine) => machine.crash('process'),
};

/** The traffic of `units` requests, seconds, keys or events. */
export interface Measurement {
  readonly tally: Tally;
  readonly units: number;
}

export async function measure(nodes: number): Promise<Map<string, Measurement>> {
  const traffic = new Traffic();
  const restore = traffic.observe();
  const settings = { isElastic: true, strictPrefix: STRICT_PREFIX, times: TIMES, exchangePeriodMs: EXCHANGE_PERIOD_MS };
  try {
    return await onHealthyCluster(nodes, nodes, (stage) => measureOn(new Bench(stage), traffic), ROW, {}, settings);
  } finally {
    restore();
  }
}

async function measureOn(bench: Bench, traffic: Traffic): Promise<Map<string, Measurement>> {
  const { machines, stage } = bench;
  const results = new Map<string, Measurement>();
  await bench.connect();
  await stage.until(() => strictProblems(stage.cluster.small).length === 0);
  const keys = machines.map((machine) => bench.keyAt(machine));
  await Promise.all(keys.map((key) => succeed(bench.aware(key).call('INCR', key))));
  const background = await measureBackground(bench, traffic);
  results.set('background', { tally: background, units: IDLE_S * machines.length });
  results.set('reaping', { tally: background, units: DEAD_KEYS });
  for (const [name, command] of Object.entries(LOADS))
    results.set(`load of ${name}`, await measureLoad(bench, traffic, command));
  for (const [name, kind] of Object.entries(REQUESTS)) results.set(name, await measureRequest(bench, traffic, kind));
  for (const name of Object.keys(OUTAGES)) results.set(name, await measureOutage(bench, traffic, name));
  return results;
}

async function measureRequest(bench: Bench, traffic: Traffic, kind: RequestKind): Promise<Measurement> {
  const { stage } = bench;
  const keys = Array.from({ length: kind.linear === undefined ? SAMPLES : 1 }, () => stage.unique('key'));
  await kind.prepare?.(bench, keys);
  await stage.sleep(SETTLE_US);
  const tally = await traffic.during(async () => {
    for (const key of keys) await succeed(kind.send(bench, key));
    await stage.sleep(SETTLE_US);
  });
  bench.closeTemporary();
  await kind.restore?.(bench);
  return { tally, units: keys.length };
}

/** Each node has the same number of aware clients, whose requests can share records and socket writes. */
async function measureLoad(bench: Bench, traffic: Traffic, command: (key: string) => Command): Promise<Measurement> {
  const { clientsPerNode, requestsPerClient } = LOAD;
  const machines = bench.machines.flatMap((machine) => Array.from({ length: clientsPerNode }, () => machine));
  const clients = await Promise.all(machines.map((machine) => bench.open(machine)));
  const tally = await traffic.during(() =>
    Promise.all(
      clients.map(async (client) => {
        for (let left = requestsPerClient; left > 0; left--)
          await succeed(client.call(...command(bench.keyAt(client.machine))));
      }),
    ),
  );
  bench.closeTemporary();
  return { tally, units: clients.length * requestsPerClient };
}

/** Half of the keys expire, and the others are deleted. */
async function measureBackground(bench: Bench, traffic: Traffic): Promise<Tally> {
  const { stage } = bench;
  const keys = Array.from({ length: DEAD_KEYS }, () => stage.unique('key'));
  const commands = (key: string, at: number): Command[] =>
    at % 2 === 0
      ? [['SET', key, 1, 'PX', 100]]
      : [
          ['SET', key, 1],
          ['DEL', key],
        ];
  await Promise.all(keys.map((key, at) => succeed(bench.aware(key).pipeline(commands(key, at)))));
  await stage.sleep(SETTLE_US);
  return traffic.during(() => stage.sleep(IDLE_S * 1_000_000));
}

/** A leader has its view confirmed only on demand, so all nodes get updates, also for the keys that they take over. */
async function measureOutage(bench: Bench, traffic: Traffic, name: string): Promise<Measurement> {
  const { machines, stage } = bench;
  const [victim, ...others] = machines;
  const { cluster } = stage.cluster.small;
  const all = Array.from({ length: 2_000 }, (_, at) => `key.${at}`).filter((key) => stage.leaderOf(key) === victim);
  const taken = [...new Map(all.map((key) => [cluster.partitionOf(key), key])).values()];
  const own = others.map((machine) => bench.keyAt(machine));
  const update = async (): Promise<void> => {
    const replies = [
      ...own.map((key) => bench.aware(key).call('INCR', key)),
      ...taken.map((key) => bench.at(others[0]).call('INCR', key)),
    ];
    await succeed(Promise.all(replies));
    await stage.sleep(UPDATE_EVERY_US);
  };
  await update();
  const tally = await traffic.during(async () => {
    await OUTAGES[name](bench, victim);
    for (const untilUs = stage.nowUs + DOWN_US; stage.nowUs < untilUs;) await update();
    victim.start();
    while (!stage.cluster.isHealthy) await update();
    await update();
  });
  await bench.connect([victim]);
  return { tally, units: 1 };
}
