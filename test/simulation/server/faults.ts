import type { Machine } from '../world/machine.js';
import type { Prng } from '../world/prng.js';
import type { Configuration } from './configuration.js';
import type { MessageMoment } from './interruptible-process.js';
import type { Fault, NodeFaultKind } from './reply-checker.js';
import type { Stage } from './stage.js';

/** Below, around and well above the failure detection timeout. A paused node loses its locks after about 2 s. */
const DURATIONS_MS: Readonly<Record<NodeFaultKind, readonly number[]>> = {
  crash: [20, 20, 300, 1_200, 2_500],
  restart: [20, 300, 1_200],
  pause: [20, 700, 1_200, 1_800, 3_000, 3_000, 3_000, 3_000],
  'link loss': [20, 1_200, 2_500],
  'full disk': [20, 1_200, 2_500],
};
const MOMENTS: readonly (readonly MessageMoment[])[] = [
  ['before sending'],
  ['before sending', 'between two sends'],
  ['between two sends'],
  ['before receiving', 'after receiving'],
];
const FAULT_COUNTS = [0, 1, 1, 1, 2, 2, 2, 2, 3, 3];
const MESSAGE_COUNTS_MAX = [4, 8, 16];
/** A fault begins after this time even if the victim has not reached the chosen message. */
const TRIGGER_US_MAX = 20_000;
/** The count of messages starts up to this long after the first burst. */
const LEAD_IN_US_MAX = 6_000;
const BACKLOG_CHANCE = 0.6;
const BACKLOG_US_MAX = 8_000;
/** An outage may last this much longer, until the clients that began during it are done. */
const EXTENSION_US_MAX = 8_000_000;
const CATCH_UP_BURSTS = 2;
const CATCH_UP_STEP_US_MAX = 200_000;
const LINK_DOWN_US_MAX = 20_000_000;

export function drawFaults(random: Prng, { nodes }: Configuration, count = random.pick(FAULT_COUNTS)): NodeFaultKind[] {
  const kinds: NodeFaultKind[] = ['crash', 'crash', 'crash', 'pause', 'pause', 'pause', 'restart'];
  // Between two nodes, a lost link is a network partition.
  if (nodes > 2) kinds.push('link loss');
  kinds.push('full disk');
  return Array.from({ length: count }, () => random.pick(kinds));
}

/** Lets the messages of other links overtake those of one link. */
export function stallLink({ random, cluster, configuration: { stallUsMax } }: Stage): void {
  const { network, machines } = cluster.small.cluster;
  const [from, to] = [random.pick(machines).host, random.pick(machines).host];
  if (stallUsMax > 0 && from !== to && network.stalledForUs(from, to) === 0)
    network.stall(from, to, random.below(stallUsMax));
}

/** Holds back a node's messages to all nodes but `spared`. That is not a fault. */
export function stallOutput({ cluster }: Stage, { host }: Machine, us: number, spared?: Machine): void {
  const { network, machines } = cluster.small.cluster;
  for (const other of machines) {
    if (other.host !== host && other !== spared && network.stalledForUs(host, other.host) === 0)
      network.stall(host, other.host, us);
  }
}

/** Starts clients on some of `machines`, and resolves when they are done. */
export type Burst = (machines?: readonly Machine[]) => Promise<unknown>;

export async function injectFault(
  stage: Stage,
  kind: NodeFaultKind,
  burst: Burst,
  victim = stage.random.pick([stage.focus, stage.random.pick(stage.cluster.small.machines)]),
): Promise<void> {
  const { random, cluster } = stage;
  const durationUs = random.pick(DURATIONS_MS[kind]) * 1_000;
  const fault: Fault<NodeFaultKind> = {
    kind,
    victim,
    beganUs: stage.nowUs,
    endedUs: Number.POSITIVE_INFINITY,
    recoveredUs: Number.POSITIVE_INFINITY,
  };
  const others = stage.origins.filter((origin) => origin !== victim);
  const elsewhere = others.length > 0 ? others : stage.origins;
  const first = burst(random.pick([stage.origins, [victim], [victim], elsewhere]));
  const hasBacklog = (kind === 'crash' || kind === 'pause') && random.chance(BACKLOG_CHANCE);
  await stage.sleep(random.below(random.pick([1, LEAD_IN_US_MAX])));
  const end = await atRandomMessage(stage, victim, async () => {
    fault.beganUs = stage.nowUs;
    stage.faults.push(fault);
    if (hasBacklog) await holdOutput(stage, fault, durationUs);
    return begin(stage, fault, durationUs);
  });
  const earlyUs = random.below(durationUs);
  await stage.sleep(earlyUs);
  const during = burst(random.pick([stage.origins, elsewhere, elsewhere]));
  await stage.sleep(durationUs - earlyUs);
  if (kind !== 'pause' && others.length > 0 && random.chance(0.7)) await stage.within(EXTENSION_US_MAX, during);
  await end();
  fault.endedUs = stage.nowUs;
  await stage.until(() => cluster.serverOn(victim) !== undefined);
  await stage.sleep(random.below(random.pick([1, 20_000, 400_000])));
  await Promise.all([first, during, burst()]);
  // A restarted node leads its keys again before it has received everything that it missed.
  for (let left = kind === 'restart' ? CATCH_UP_BURSTS : 0; left > 0; left--) {
    await stage.sleep(random.below(CATCH_UP_STEP_US_MAX));
    await burst();
  }
  await recover(stage, [fault]);
}

/** Waits until the cluster has recovered from faults that have ended. */
export async function recover(stage: Stage, faults: readonly Fault[]): Promise<void> {
  const { cluster } = stage;
  cluster.isThrottled = false;
  await stage.until(() => cluster.isHealthy);
  await cluster.repair();
  cluster.isThrottled = true;
  for (const fault of faults) fault.recoveredUs = stage.nowUs;
  cluster.small.trace.line('run', 'the cluster has recovered');
}

/** Calls `action` in the middle of the victim's work, and resolves with its result. */
export function atRandomMessage<T>(stage: Stage, victim: Machine, action: () => Promise<T>): Promise<T> {
  const { random, cluster } = stage;
  const process = cluster.serverOn(victim)?.process;
  if (process === undefined) throw new Error(`${victim.host} has not recovered`);
  const chosen = random.pick(MOMENTS);
  let left = random.below(random.pick(MESSAGE_COUNTS_MAX));
  return new Promise((resolve) => {
    const trigger = (moment: string): void => {
      process.onMessage = undefined;
      timeout.stop();
      cluster.small.trace.line(victim.host, `a fault begins ${moment}`);
      resolve(action());
    };
    const timeoutUs = cluster.small.machines.length === 1 ? random.below(TRIGGER_US_MAX / 4) : TRIGGER_US_MAX;
    const timeout = cluster.small.scheduler.after(timeoutUs, undefined, () => trigger('between events'));
    process.onMessage = (moment) => {
      if (chosen.includes(moment) && left-- === 0) trigger(moment);
    };
  });
}

/**
 * Lets the victim work on for a few milliseconds, while its messages to some nodes wait in its send buffers. A crash
 * then loses them, and a pause delays them until its end.
 */
async function holdOutput(stage: Stage, { kind, victim }: Fault, durationUs: number): Promise<void> {
  const { random, cluster } = stage;
  const { network, machines } = cluster.small.cluster;
  const share = random.pick([0.5, 1]);
  const peers = machines.filter((machine) => machine !== victim && random.chance(share)).map(({ host }) => host);
  const heldUs = random.below(BACKLOG_US_MAX);
  cluster.small.trace.line(victim.host, `holds back its messages to ${peers}`);
  for (const peer of peers) network.stall(victim.host, peer, heldUs + (kind === 'pause' ? durationUs : 1));
  await stage.sleep(heldUs);
  if (kind === 'crash') for (const peer of peers) network.reset(victim.host, peer);
}

/** Returns the function that ends the fault. */
function begin(stage: Stage, { kind, victim }: Fault<NodeFaultKind>, durationUs: number): () => Promise<void> | void {
  const { random, cluster, configuration } = stage;
  switch (kind) {
    case 'crash':
      victim.crash(configuration.keyspace.durability === 'fsync' ? 'power' : 'process');
      return () => victim.start();
    case 'restart': {
      // A signal is handled between events.
      const stopped = stage.sleep(0).then(() => cluster.stop(victim));
      return () => stopped.then(() => victim.start());
    }
    case 'pause':
      victim.freeze(durationUs);
      return () => undefined;
    case 'full disk':
      victim.isDiskLow = true;
      return () => {
        victim.isDiskLow = false;
      };
    case 'link loss': {
      const { machines, cluster: hosts, trace } = cluster.small;
      const origins = stage.origins.filter((origin) => origin !== victim);
      const other = random.pick([...origins, ...machines.filter((machine) => machine !== victim)]);
      const directions = [[victim.host, other.host] as const, [other.host, victim.host] as const];
      trace.line(victim.host, `loses its link to ${other.host}`);
      for (const [from, to] of directions) hosts.network.drop(from, to, LINK_DOWN_US_MAX);
      return () => {
        for (const [from, to] of directions) hosts.network.stall(from, to, 0);
        hosts.network.reset(victim.host, other.host);
      };
    }
  }
}
