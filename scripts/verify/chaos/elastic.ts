/**
 * Chaos mode in which nodes join, leave and replace dead nodes while clients write. The default faults continue, so
 * nodes are also killed and frozen during rebalancing.
 */
import { joiningNode } from '../../harness/processes/local-nodes.js';
import { freePorts } from '../../harness/processes/ports.js';
import { waitUntil } from '../../harness/processes/wait.js';
import { type Mode, NODE_ARGS, type RunContext } from './mode.js';
import { type ChaosEvents, DISK_WIPE, runSchedule } from './schedule.js';
import type { Target } from './target.js';
import { ALL_KEYS } from './workload.js';

const MEMBERS_MIN = 4;
const MEMBERS_MAX = 7;
const SEEDS = 2;
const LEAVE_TIMEOUT_MS = 180_000;
const PROGRESS_PERIOD_MS = 5000;

export const CHANGES: ChaosEvents['changes'] = [
  { name: 'joins', isPossible: ({ fleet }) => fleet.targets.length < MEMBERS_MAX, run: join },
  {
    name: 'leaves',
    isPossible: ({ fleet }) => fleet.staying.length > MEMBERS_MIN && fleet.healthy.length > 0,
    run: leave,
  },
];

export const EVENTS: ChaosEvents = {
  losses: [DISK_WIPE, { name: 'replacements', isPossible: () => true, run: replace }],
  changes: CHANGES,
};

export const ELASTIC: Mode = {
  name: 'nodes join, leave and are replaced, and are killed, stopped, frozen, cut off and emptied meanwhile',
  nodeArgs: NODE_ARGS,
  mix: ALL_KEYS,
  cooldownMs: 45_000,
  injectFaults: async (context) => {
    const counts = await runSchedule(context, EVENTS);
    await waitForLeaves(context);
    return counts;
  },
};

async function join(context: RunContext): Promise<void> {
  const target = await start(context, []);
  context.print(`${target.port}: joins`);
  target.activeFault = 'joining';
  await target.ready(0);
  target.activeFault = undefined;
}

async function leave({ fleet, prng, print }: RunContext): Promise<void> {
  const target = prng.pick(fleet.healthy);
  print(`${target.port}: leaves`);
  target.activeFault = 'asked to leave';
  await target.leave();
  target.activeFault = undefined;
}

/** Kills a node permanently and starts a replacement with an empty disk. */
async function replace(context: RunContext): Promise<void> {
  const { fleet, prng, print, converged } = context;
  const dead = prng.pick(fleet.staying);
  await dead.kill();
  fleet.remove(dead);
  const target = await start(context, ['--replace', dead.id]);
  print(`${dead.port}: kill -9, permanently; ${target.port} replaces it`);
  target.activeFault = 'replacing';
  await target.ready(0);
  await converged();
  target.activeFault = undefined;
}

/** Starts a new node, with some of the existing nodes as seeds. */
async function start({ fleet, prng }: RunContext, args: readonly string[]): Promise<Target> {
  const [port = 0, peerPort = 0] = await freePorts(2);
  const first = prng.below(fleet.staying.length);
  const seeds = [...fleet.staying, ...fleet.staying].slice(first, first + SEEDS).map(({ ports }) => ports);
  return fleet.add(joiningNode(fleet.dir, { port, peerPort }, seeds, [...NODE_ARGS, ...args]), { port, peerPort });
}

/** Waits until all leaving nodes have handed off their partitions and exited. */
export async function waitForLeaves({ fleet, print }: RunContext): Promise<void> {
  let printedMs = performance.now();
  await waitUntil('all leaving nodes have exited', LEAVE_TIMEOUT_MS, () => {
    const leaving = fleet.targets.filter(({ isLeaving }) => isLeaving).map(({ port }) => port);
    if (leaving.length === 0) return true;
    const text = `waiting for ${leaving.join(', ')} to leave`;
    if (performance.now() - printedMs >= PROGRESS_PERIOD_MS) {
      printedMs = performance.now();
      print(text);
    }
    return text;
  });
}
