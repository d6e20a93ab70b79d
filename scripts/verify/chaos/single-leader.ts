/**
 * Chaos mode in which every key keeps a single leader: events happen one at a time, and there are no network
 * partitions.
 */
import { pause } from '../../harness/processes/wait.js';
import { CHANGES, waitForLeaves } from './elastic.js';
import { type FaultFactory, freeze, kill, stop } from './faults.js';
import { type Mode, NODE_ARGS, type RunContext } from './mode.js';
import { type ChaosEvent, DISK_WIPE, injectFault } from './schedule.js';
import { ALL_KEYS } from './workload.js';

const DOWNTIME_MS_MIN = 200;
const DOWNTIME_MS_MAX = 4000;
const GAP_MS_MAX = 2000;

export const ALL_KILLED: ChaosEvent = { name: 'full cluster restarts', isPossible: () => true, run: killAll };

const EVENTS: readonly ChaosEvent[] = [
  ...CHANGES,
  outage('kills', kill),
  outage('freezes', freeze),
  outage('clean stops', stop),
  DISK_WIPE,
  ALL_KILLED,
];

export const SINGLE_LEADER: Mode = {
  name: 'nodes join, leave, are killed, stopped, frozen and emptied, one at a time, or all restart',
  // Raise the minimum background rate: the clients saturate the machine, and their large keys must be rebalanced too.
  nodeArgs: [...NODE_ARGS, '--background-rate-min', '10000'],
  mix: ALL_KEYS,
  cooldownMs: 20_000,
  hasOneLeader: true,
  injectFaults: runSequentially,
};

/** Runs the events round-robin. Each gets at least one chance to run, even after the deadline. */
async function runSequentially(context: RunContext): Promise<ReadonlyMap<string, number>> {
  const { nowMs, untilMs, prng, converged } = context;
  const counts = new Map<string, number>();
  for (let at = 0; at < EVENTS.length || nowMs() < untilMs; at++) {
    const { name, isPossible, run } = EVENTS[at % EVENTS.length];
    if (!isPossible(context)) continue;
    await pause(prng.below(GAP_MS_MAX));
    await run(context);
    await waitForLeaves(context);
    await converged();
    counts.set(name, (counts.get(name) ?? 0) + 1);
  }
  return counts;
}

function outage(name: string, make: FaultFactory): ChaosEvent {
  const run = ({ fleet, prng, print }: RunContext): Promise<void> => {
    const [target, ms] = [prng.pick(fleet.targets), prng.between(DOWNTIME_MS_MIN, DOWNTIME_MS_MAX)];
    return injectFault(target, make(target, [], ms, prng), ms, print);
  };
  return { name, isPossible: () => true, run };
}

async function killAll({ fleet, prng, print }: RunContext): Promise<void> {
  print('all are killed, and start one after the other');
  for (const target of fleet.targets) target.activeFault = 'kill -9';
  await fleet.clients.transfers.whileClosed(() => Promise.all(fleet.targets.map((target) => target.kill())));
  for (let left = fleet.targets; left.length > 0;) {
    const target = prng.pick(left);
    left = left.filter((other) => other !== target);
    target.launch();
    await target.waitUntilUp();
    await pause(prng.below(GAP_MS_MAX));
  }
  for (const target of fleet.targets) target.activeFault = undefined;
}
