/**
 * Several nodes at once stand still for a moment, as by the collector of garbage, a busy hypervisor or a slow disk: for so short a time that
 * no other notices, and nobody stands in for them. So whoever is asked must show what was written last.
 */
import { pause } from '../../harness/processes/wait.js';
import { type Mode, NODE_ARGS, type Stage } from './mode.js';
import { SHARED_KEYS_ALONE } from './workload.js';

const STILL_MS_MIN = 50;
const STILL_MS_MAX = 400;
const BETWEEN_MS_MAX = 600;

export const PAUSES: Mode = {
  name: `several nodes at once stand still for ${STILL_MS_MIN} to ${STILL_MS_MAX} ms`,
  nodeArgs: NODE_ARGS,
  mix: SHARED_KEYS_ALONE,
  settleMs: 5_000,
  readsInOrder: true,
  disturb: pauseNodes,
};

async function pauseNodes({ fleet, nowMs, untilMs, prng }: Stage): Promise<ReadonlyMap<string, number>> {
  let count = 0;
  while (nowMs() < untilMs) {
    const still = fleet.targets.filter(() => prng.chance(0.5));
    count += still.length;
    await Promise.all(
      still.map(async (target) => {
        target.suffering = 'SIGSTOP';
        target.process.signal('SIGSTOP');
        await pause(prng.between(STILL_MS_MIN, STILL_MS_MAX));
        target.process.signal('SIGCONT');
        target.suffering = undefined;
      }),
    );
    await pause(prng.below(BETWEEN_MS_MAX));
  }
  return new Map([['short pauses', count]]);
}
