/**
 * Ordinary days, on which each key has one lead: one thing after the other happens to the nodes, and no link between living nodes is cut.
 */
import { pause } from '../../harness/processes/wait.js';
import { allHaveLeft, CHANGES } from './elastic.js';
import { type FaultMaker, freeze, kill, stop } from './faults.js';
import { type Mode, NODE_ARGS, type Stage } from './mode.js';
import { EMPTIED, type Happening, suffer } from './schedule.js';
import { ALL_KEYS } from './workload.js';

const AWAY_MS_MIN = 200;
const AWAY_MS_MAX = 4000;
const BETWEEN_MS_MAX = 2000;

export const ALL_KILLED: Happening = { name: 'starts one after the other', isPossible: () => true, run: killAll };

const HAPPENINGS: readonly Happening[] = [
  ...CHANGES,
  away('kills', kill),
  away('freezes', freeze),
  away('clean stops', stop),
  EMPTIED,
  ALL_KILLED,
];

export const LEADS: Mode = {
  name: 'nodes join, leave, are killed, stopped, frozen and emptied, one at a time, or all start anew',
  // The clients keep the machine busy, and their long keys have to move too.
  nodeArgs: [...NODE_ARGS, '--background-rate-min', '10000'],
  mix: ALL_KEYS,
  settleMs: 20_000,
  hasOneLead: true,
  disturb: happenInTurn,
};

/** Each happens at least once, however long that takes. */
async function happenInTurn(stage: Stage): Promise<ReadonlyMap<string, number>> {
  const { nowMs, untilMs, prng, healed } = stage;
  const counts = new Map<string, number>();
  for (let at = 0; at < HAPPENINGS.length || nowMs() < untilMs; at++) {
    const { name, isPossible, run } = HAPPENINGS[at % HAPPENINGS.length];
    if (!isPossible(stage)) continue;
    await pause(prng.below(BETWEEN_MS_MAX));
    await run(stage);
    await allHaveLeft(stage);
    await healed();
    counts.set(name, (counts.get(name) ?? 0) + 1);
  }
  return counts;
}

function away(name: string, make: FaultMaker): Happening {
  const run = ({ fleet, prng, print }: Stage): Promise<void> => {
    const [target, ms] = [prng.pick(fleet.targets), prng.between(AWAY_MS_MIN, AWAY_MS_MAX)];
    return suffer(target, make(target, [], ms, prng), ms, print);
  };
  return { name, isPossible: () => true, run };
}

async function killAll({ fleet, prng, print }: Stage): Promise<void> {
  print('all are killed, and start one after the other');
  for (const target of fleet.targets) target.suffering = 'kill -9';
  await fleet.clients.transfers.between(() => Promise.all(fleet.targets.map((target) => target.kill())));
  for (let left = fleet.targets; left.length > 0; ) {
    const target = prng.pick(left);
    left = left.filter((other) => other !== target);
    target.launch();
    await target.back();
    await pause(prng.below(BETWEEN_MS_MAX));
  }
  for (const target of fleet.targets) target.suffering = undefined;
}
