/** Clients on all nodes send short bursts around the start and end of each fault, and never retry. */

import { Scenario } from '../../fixtures/scenario.js';
import { ROW } from '../../fixtures/small-cluster.js';
import type { Machine } from '../../world/machine.js';
import { Prng } from '../../world/prng.js';
import type { Reply } from '../client.js';
import type { RunOptions, ServerResult } from '../run-workloads.js';
import type { Stage } from '../stage.js';
import { increments, pushesAndPops, racingSets } from '../workloads/traced-commands.js';
import { runProfile, settle } from './run-profile.js';

/**
 * With `one fault`, only clients of the faulty node may get errors. Only with `overlapping faults` can a key have two
 * leaders.
 */
const VARIANTS = ['one fault', 'overlapping faults', 'one fault', 'ring change', 'overlapping faults'] as const;
const FAILURES = ['crash', 'crash', 'stall', 'stall', 'split', 'split', 'delay', 'reset'] as const;
/** Leaves and larger clusters are drawn less often, because they take the most time. */
const FAULTS = {
  'one fault': ['crash', 'stall'],
  'ring change': ['join', 'join', 'leave'],
  'overlapping faults': [...FAILURES, ...FAILURES, 'join', 'leave'],
} as const;
/** Fault durations: below, around and well above the failure detection timeout. */
const FAULT_MS = [20, 700, 1_100, 1_500, 2_500];
const RING_CHANGE_MS_MAX = 100;
const BURST_US = 6_000;
const LATE_BURST_US_MAX = 400_000;
const STEPS_PER_NODE = 4;
const SUCCESSES_MIN = 10;

type Kind = (typeof FAULTS)['overlapping faults'][number];

export function simulateOnce({ seed, print }: RunOptions): Promise<ServerResult> {
  const random = new Prng(seed);
  const variant = VARIANTS[seed % VARIANTS.length];
  const mayPartition = variant === 'overlapping faults';
  const faults = Array.from({ length: mayPartition ? random.between(2, 3) : 1 }, () => random.pick(FAULTS[variant]));
  const settings = {
    nodes: random.pick(faults.includes('leave') ? [4, 4, 5] : [3, 3, 3, 4, 4, 5]),
    jitterUs: random.pick([200, 2_000]),
    isElastic: faults.includes('join') || faults.includes('leave'),
    keyspace: { ...ROW, durability: random.chance(0.3) ? 'fsync' : 'log' },
    smallElementsMax: 6,
  } as const;
  const workloads = [increments('string'), pushesAndPops, random.pick([increments('transfer'), pushesAndPops])];
  const hasSets = random.chance(0.4);
  if (hasSets) workloads.push(racingSets);
  let victim: Machine | undefined;
  // A batch is in doubt if one replica refuses it because of a `SET`, and the other is silent.
  const excuses = ({ machine, outcome }: Reply): boolean =>
    variant !== 'one fault' || machine === victim || (hasSets && outcome === 'unknown');

  const plan = { random, settings, workloads, title: faults.join(', '), mayPartition, excuses, print };
  return runProfile(plan, async (stage, step) => {
    const { small } = stage.cluster;
    const steps: Promise<void>[] = [];
    const burst = (): void => {
      for (let left = STEPS_PER_NODE * small.machines.length; left > 0; left--) steps.push(step(small.machines));
    };
    const play = async (kind: Kind, at: number): Promise<void> => {
      if (at > 0 && random.chance(0.4)) await stage.sleep(random.pick(FAULT_MS) * 1_000).then(burst);
      await stage.sleep(random.below(BURST_US));
      victim = random.pick([stage.focus, random.pick(small.machines)]);
      await inject(stage, kind, victim);
      await stage.sleep(random.below(random.pick([BURST_US, LATE_BURST_US_MAX])));
      burst();
    };
    burst();
    await Promise.all(faults.map(play));
    await settle(stage);
    burst();
    await Promise.all(steps);
    if (stage.successes <= SUCCESSES_MIN) stage.report(`little progress: only ${stage.successes} requests succeeded`);
  });
}

async function inject(
  { random, cluster: { small }, configuration }: Stage,
  kind: Kind,
  victim: Machine,
): Promise<void> {
  const scenario = new Scenario(small);
  const forMs = kind === 'join' || kind === 'leave' ? random.below(RING_CHANGE_MS_MAX) : random.pick(FAULT_MS);
  const other = random.pick(small.machines.filter((machine) => machine !== victim));
  small.trace.line('run', `${kind} of ${victim.host} (and ${other.host}) for ${forMs} ms`);
  if (kind === 'crash') victim.crash(configuration.keyspace.durability === 'fsync' ? 'power' : 'process');
  else if (kind === 'stall') victim.freeze(forMs * 1_000);
  else if (kind === 'split') split(scenario, random.pick([[victim], [victim, other]]), forMs);
  else if (kind === 'delay') scenario.delay(other, victim, forMs);
  else if (kind === 'reset') small.cluster.network.reset(other.host, victim.host);
  else if (kind === 'join') scenario.join();
  else scenario.leave(victim);
  await scenario.sleep(forMs);
  victim.start();
}

function split(scenario: Scenario, side: readonly Machine[], forMs: number): void {
  for (const other of scenario.machines.filter((machine) => !side.includes(machine))) {
    for (const one of side) {
      scenario.delay(one, other, forMs);
      scenario.delay(other, one, forMs);
    }
  }
}
