/** Runs clients of shard channels through one kind of event, which usually hits the home of a channel. */
import { VERSION_MAX, VERSION_MIN } from '../../../../cluster/wire/versions.js';
import { ROW } from '../../fixtures/small-cluster.js';
import type { Machine } from '../../world/machine.js';
import { Client } from '../client.js';
import { onHealthyCluster } from '../healthy-cluster.js';
import type { Stage } from '../stage.js';
import { Clients } from './clients.js';
import { DELIVERY_US, type Disturbance, History } from './oracle.js';

/** Once all links are up, nodes have exchanged their subscriptions within this time. */
const SYNC_US = 100_000;
const CALM_US = 1_500_000;
const DURATIONS_US = [20_000, 700_000, 2_500_000];

/** Calls `action`, and excuses the separated nodes until they have reconnected. */
type Disturb = (machine: Machine, other: Machine | undefined, action: () => Promise<unknown>) => Promise<void>;

async function restart(stage: Stage, machine: Machine): Promise<void> {
  const { cluster, random } = stage;
  if (random.chance(0.3)) await cluster.stop(machine);
  else machine.crash(random.pick(['process', 'power']));
  await stage.sleep(random.pick(DURATIONS_US));
  machine.start();
}

const EVENTS = {
  nothing: async () => undefined,
  restart: (stage, home, disturb) => disturb(home, undefined, () => restart(stage, home)),
  pause: (stage, home, disturb) =>
    disturb(home, undefined, () => {
      const us = stage.random.pick(DURATIONS_US);
      home.freeze(us);
      return stage.sleep(us);
    }),
  'link loss': (stage, home, disturb) => {
    const { machines, cluster } = stage.cluster.small;
    const other = stage.random.pick(machines.filter((machine) => machine !== home));
    const [from, to] = stage.random.chance(0.5) ? [home, other] : [other, home];
    return disturb(home, other, async () => {
      const us = stage.random.pick(DURATIONS_US);
      cluster.network.drop(from.host, to.host, us);
      if (stage.random.chance(0.5)) cluster.network.reset(from.host, to.host);
      // The loss of a connection is noticed only by its timeout.
      await stage.sleep(us + CALM_US);
    });
  },
  join: (stage, _home, disturb) => {
    const joiner = stage.cluster.add();
    stage.cluster.isThrottled = false;
    return disturb(joiner, undefined, async () => joiner.start());
  },
  upgrade: async (stage, _home, disturb) => {
    for (const machine of stage.cluster.small.machines) {
      machine.options = { ...machine.options, protocolVersionMax: VERSION_MAX };
      await disturb(machine, undefined, () => restart(stage, machine));
    }
  },
} satisfies Record<string, (stage: Stage, home: Machine, disturb: Disturb) => Promise<unknown>>;

export type EventName = keyof typeof EVENTS;
export const EVENT_NAMES = Object.keys(EVENTS) as EventName[];

async function play(stage: Stage, event: EventName): Promise<History> {
  const { cluster, random } = stage;
  const { machines, scheduler } = cluster.small;
  const history = new History();
  const channels = Array.from({ length: random.between(1, 4) }, (_, at) => `channel${random.below(1_000)}.${at}`);
  // The stage's own clients would report the errors that the faults cause.
  const connect = async (): Promise<Client> => {
    const servers = machines.flatMap((machine) => cluster.serverOn(machine) ?? []);
    return new Client(scheduler, random.pick(servers), () => undefined);
  };
  const disturb: Disturb = async (machine, other, action) => {
    const disturbance: Disturbance = { machine, other, fromUs: stage.nowUs, toUs: Number.POSITIVE_INFINITY };
    history.disturbances.push(disturbance);
    await action();
    await stage.until(
      () => machines.every((each) => cluster.serverOn(each)) && cluster.small.cluster.isFullyConnected(),
    );
    await stage.sleep(SYNC_US);
    disturbance.toUs = stage.nowUs;
    if (event !== 'restart' && event !== 'upgrade') return;
    for (const { certain, possible, ...subscription } of history.subscriptions) {
      if (subscription.machine !== machine || possible.fromUs > disturbance.toUs - SYNC_US) continue;
      if (certain !== undefined) certain.toUs = Math.min(certain.toUs, disturbance.fromUs);
      if (possible.fromUs < disturbance.fromUs) possible.toUs = Math.min(possible.toUs, disturbance.toUs);
    }
  };
  const clients = new Clients(stage, history, channels, connect);
  const running = machines.flatMap(() => [clients.subscriber(), clients.subscriber(), clients.publisher()]);
  await stage.sleep(random.below(CALM_US));
  await EVENTS[event](stage, stage.leaderOf(channels[0]), disturb);
  await stage.sleep(2 * CALM_US);
  clients.isRunning = false;
  await Promise.all(running);
  await stage.sleep(DELIVERY_US);
  return history;
}

export function simulateShardChannels(seed: number, event: EventName): Promise<History> {
  const protocolVersionMax = event === 'upgrade' ? VERSION_MIN + (seed % 2) : VERSION_MAX;
  const others = { partitionCount: 64, isElastic: event === 'join', protocolVersionMax, slowChance: 0.05 };
  return onHealthyCluster(3 + (seed % 3), seed, (stage) => play(stage, event), ROW, {}, others);
}
