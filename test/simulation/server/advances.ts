/** Advances the time of a simulated cluster, as `advanceTime()` of `server/docs/embedding.md` does. */
import { ADVANCE_PHASES, type TimeAdvance } from '../../../cluster/services/time-advance.js';
import type { Burst } from './faults.js';
import type { Stage } from './stage.js';

/** How long a request to a node's process takes. */
const REQUEST_US_MAX = 2_000;
/** Beyond a lease, a lock's timeout, the longest job, and the retention of hints and tombstones. */
const ADVANCES_MS = [200, 5_000, 3_600_000, 3_000_000_000];
/** That the jump comes just before a node's reading of its clock, and so in the middle of its work. */
const JUMP_CHANCE = 0.1;
const BURST_US = 12_000;

/** By run, the end of its last advance. */
const lastAdvances = new WeakMap<Stage, Promise<void>>();

/** Advances take effect one after another. */
export function advanceTime(stage: Stage, ms: number): Promise<void> {
  const advanced = Promise.resolve(lastAdvances.get(stage)).then(() => advance(stage, ms));
  lastAdvances.set(stage, advanced);
  return advanced;
}

/** The time that the nodes showed at a time of the simulator. */
export function shownUs({ advances }: Stage, us: number): number {
  return us + 1_000 * (advances.findLast(({ atUs }) => atUs <= us)?.totalMs ?? 0);
}

/** A burst does not wait for its advance, which a paused node delays. */
export function withAdvances(stage: Stage, burst: Burst): Burst {
  const { random } = stage;
  return (machines) => {
    void stage.sleep(random.below(BURST_US)).then(() => advanceTime(stage, random.pick(ADVANCES_MS)));
    return burst(machines);
  };
}

async function advance(stage: Stage, ms: number): Promise<void> {
  const { machines, trace } = stage.cluster.small;
  const totalMs = (stage.advances.at(-1)?.totalMs ?? 0) + ms;
  const prepared = new Set<TimeAdvance>();
  let state: 'preparing' | 'prepared' | 'due' = 'preparing';
  const jump = (): void => {
    if (state === 'due') return;
    state = 'due';
    stage.advances.push({ atUs: stage.nowUs, totalMs });
    trace.line('run', `the time advances by ${ms} ms`);
    for (const machine of machines) machine.options = { ...machine.options, advancedMs: totalMs };
  };
  const isDue = (): boolean => {
    if (state === 'prepared' && stage.random.chance(JUMP_CHANCE)) jump();
    return state === 'due';
  };
  const isUnprepared = (): boolean =>
    machines.some(({ incarnation, node }) => incarnation && !(node && prepared.has(node.timeAdvance)));
  // No node starts or stops during the jump, because `start()` makes one change at a time.
  while (isUnprepared()) {
    await stage.sleep(stage.random.below(REQUEST_US_MAX));
    await onEachNode(stage, (time) => time.prepare(totalMs, isDue).then(() => prepared.add(time)));
  }
  if (stage.faults.length === 0 && !stage.configuration.isElastic) {
    state = 'prepared';
    await stage.sleep(stage.random.below(REQUEST_US_MAX));
  }
  jump();
  for (const phase of ADVANCE_PHASES) await onEachNode(stage, (time) => time.run(phase));
}

/** Does not wait for a process that ends meanwhile. */
function onEachNode({ cluster, random }: Stage, call: (time: TimeAdvance) => Promise<unknown>): Promise<unknown> {
  const { machines, scheduler } = cluster.small;
  const calls = machines.map(({ incarnation, node }) => {
    if (incarnation === undefined || node === undefined) return undefined;
    return new Promise<unknown>((resolve, reject) => {
      incarnation.onExit.push(() => resolve(undefined));
      scheduler.after(random.below(REQUEST_US_MAX), incarnation, () => call(node.timeAdvance).then(resolve, reject));
    });
  });
  return Promise.all(calls);
}
