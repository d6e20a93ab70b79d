/** Ways to make a node slow without making it fail. */
import type { SlowCause } from '../../../cluster/background/slowness/delays.js';
import type { Machine } from '../world/machine.js';
import type { Burst } from './faults.js';
import type { Stage } from './stage.js';

/** A Linux cgroup with a fifth of a core. */
const QUOTA_US = { period: 100_000, stopped: 80_000 };
const DISK_FACTOR = 60;
const SLOW_US = 7_000_000;
const RECOVERY_US_MAX = 30_000_000;
const BURST_GAP_US = 1_500_000;

/** Each resolves when the slowdown has ended. */
export const SLOWDOWNS: Record<SlowCause, (stage: Stage, machine: Machine, forUs: number) => Promise<void>> = {
  async cpu(stage, machine, forUs) {
    for (let leftUs = forUs; leftUs > 0; leftUs -= QUOTA_US.period) {
      machine.freeze(QUOTA_US.stopped);
      await stage.sleep(QUOTA_US.period);
    }
  },
  async disk(stage, machine, forUs) {
    machine.diskFactor = DISK_FACTOR;
    await stage.sleep(forUs);
    machine.diskFactor = 1;
  },
  network(stage, machine, forUs) {
    stage.cluster.small.cluster.network.slow(machine.host, forUs);
    return stage.sleep(forUs);
  },
};

/** Runs clients while a node hands over its keys, and while it takes them back. */
export async function slowDownOneNode(stage: Stage, burst: Burst): Promise<void> {
  const { focus, random } = stage;
  const burstsFor = async (us: number): Promise<void> => {
    for (const endUs = stage.nowUs + us; stage.nowUs < endUs;) {
      await Promise.all([burst(), stage.sleep(random.below(BURST_GAP_US))]);
    }
  };
  await Promise.all([random.pick(Object.values(SLOWDOWNS))(stage, focus, SLOW_US), burstsFor(SLOW_US)]);
  await stage.until(() => focus.node?.slowness.cause === undefined, RECOVERY_US_MAX);
  await burstsFor(SLOW_US);
}
