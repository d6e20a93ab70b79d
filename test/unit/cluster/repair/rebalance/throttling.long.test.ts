/** Rebalancing uses only the capacity that client requests leave free on the receiver. */
import test from 'ava';
import { AdaptiveThrottle } from '../../../../../cluster/background/adaptive-throttle.js';
import { IDLE_LOAD } from '../../../../../cluster/background/node-load.js';
import { MERGE_ROWS } from '../../../../../cluster/repair/rebalance/limits.js';
import { RebalanceCluster } from './rebalance-cluster.js';
import type { RebalanceMachine } from './rebalance-machine.js';

const TARGET_MS = 20;
const RATE_MIN = 50;
const RATE_MAX = 1_000;
const KEYS = 8_000;
const REQUEST_TIMEOUT_MS = 1_000;
const SECONDS = 8;
/** Time allowed for the rate to adapt to the client load. */
const ADAPT_SECONDS = 20;
const GETS_PER_STEP = 10;
const STEP_MS = 50;

test.serial('a transfer slows down while read tail latency exceeds the target, and speeds up when idle', async (t) => {
  let record: (us: number) => void = () => undefined;
  const cluster = await RebalanceCluster.open({
    partitionCount: 2,
    throttle: (world) => {
      const rate = { targetMs: TARGET_MS, rateMin: RATE_MIN, rateMax: RATE_MAX };
      const peers = { poll: () => undefined, worst: () => IDLE_LOAD };
      const throttle = new AdaptiveThrottle(world, rate, REQUEST_TIMEOUT_MS, peers, () => 0);
      const gets = throttle.wrapRecorder({ record: () => undefined });
      // The last node to start is the receiver.
      record = (us) => gets.record(us);
      return throttle;
    },
  });
  await cluster.fill(KEYS, 'x');
  const joined = await cluster.join('n3');
  /** Returns the keys received per second while each read takes `getMs`. Undefined means no reads. */
  const rateOf = async (machine: RebalanceMachine, seconds: number, getMs: number | undefined): Promise<number> => {
    const before = machine.counters.transfer_keys_received;
    for (let ms = 0; ms < seconds * 1_000; ms += STEP_MS) {
      for (let i = 0; i < GETS_PER_STEP && getMs !== undefined; i++) record(getMs * 1_000);
      await cluster.advance(STEP_MS);
    }
    return (machine.counters.transfer_keys_received - before) / seconds;
  };
  await rateOf(joined, ADAPT_SECONDS, 2 * TARGET_MS);
  const underLoad = await rateOf(joined, SECONDS, 2 * TARGET_MS);
  const left = joined.rebalancer.stats().receiving;
  t.true(left > 0, 'the transfer is still running');
  const quiet = await rateOf(joined, SECONDS, undefined);
  t.log(`${underLoad} keys a second, then ${quiet}`);
  t.true(underLoad > 0 && underLoad <= RATE_MIN + 2 * (512 / SECONDS));
  t.true(quiet > 3 * underLoad);
  t.true(quiet <= RATE_MAX + MERGE_ROWS);
});
