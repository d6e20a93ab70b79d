/**
 * Chaos mode that briefly stalls several nodes at once, as GC pauses, a busy hypervisor or a slow disk would. The
 * stalls are too short to trigger failure detection, so no fallbacks are used and every read must return the latest
 * write.
 */
import { pause } from '../../harness/processes/wait.js';
import { type Mode, NODE_ARGS, type RunContext } from './mode.js';
import { SHARED_KEYS_ONLY } from './workload.js';

const STALL_MS_MIN = 50;
const STALL_MS_MAX = 400;
const GAP_MS_MAX = 600;

export const PAUSES: Mode = {
  name: `several nodes at once stall for ${STALL_MS_MIN} to ${STALL_MS_MAX} ms`,
  nodeArgs: NODE_ARGS,
  mix: SHARED_KEYS_ONLY,
  cooldownMs: 5_000,
  readsInOrder: true,
  injectFaults: pauseNodes,
};

async function pauseNodes({ fleet, nowMs, untilMs, prng }: RunContext): Promise<ReadonlyMap<string, number>> {
  let count = 0;
  while (nowMs() < untilMs) {
    const stalled = fleet.targets.filter(() => prng.chance(0.5));
    count += stalled.length;
    await Promise.all(
      stalled.map(async (target) => {
        target.activeFault = 'SIGSTOP';
        target.process.signal('SIGSTOP');
        await pause(prng.between(STALL_MS_MIN, STALL_MS_MAX));
        target.process.signal('SIGCONT');
        target.activeFault = undefined;
      }),
    );
    await pause(prng.below(GAP_MS_MAX));
  }
  return new Map([['short pauses', count]]);
}
