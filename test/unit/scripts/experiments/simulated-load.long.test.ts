import test from 'ava';
import { scaled } from '../../../../scripts/experiments/service-times.js';
import { type SimulatedLoad, simulateLoad } from '../../../../scripts/experiments/simulated-load.js';

const LOAD: SimulatedLoad = {
  seed: 1,
  nodes: 4,
  clients: 20,
  // Replies come in batches, so the rate is reliable only over several transactions per client.
  measured: 600,
  times: {
    origin: { transaction: 60, key: 10, leader: 30 },
    leader: { part: 60, key: 10, unlock: 40 },
    replica: { part: 15, key: 5 },
  },
  keys: 4,
  leaders: 1,
  areSameLeaders: false,
};
const CROWDED: SimulatedLoad = { ...LOAD, areSameLeaders: true };
/** The baseline that all tests compare against. */
const crowded = await simulateLoad(CROWDED);

test.serial(
  'simulated throughput is highest when each transaction has one leader and load is spread over leaders',
  async (t) => {
    const focused = await simulateLoad(LOAD);
    const scattered = await simulateLoad({ ...LOAD, leaders: 4 });
    t.is(focused.failed + scattered.failed + crowded.failed, 0);
    t.true(focused.rate > 1.2 * scattered.rate, `${focused.rate} and ${scattered.rate} a second`);
    t.true(focused.rate > 1.2 * crowded.rate, `${focused.rate} and ${crowded.rate} a second`);
  },
);

test('simulated nodes are single-threaded: doubling all costs halves throughput', async (t) => {
  const slow = await simulateLoad({ ...CROWDED, times: scaled(LOAD.times, 2) });
  t.true(crowded.busiest > 0.9 && crowded.busiest < 1.001, `${crowded.busiest}`);
  t.true(Math.abs(crowded.rate / slow.rate - 2) < 0.3, `${crowded.rate} and ${slow.rate} a second`);
});

test.serial('timings from a very slow machine lower throughput without failing transactions', async (t) => {
  const slow = await simulateLoad({ ...CROWDED, clients: 100, times: scaled(LOAD.times, 300) });
  t.is(slow.failed, 0);
  t.true(Math.abs(crowded.rate / slow.rate / 300 - 1) < 0.3, `${crowded.rate} and ${slow.rate} a second`);
});

test.serial('a high cost per leader lowers throughput without failing transactions', async (t) => {
  const times = { ...LOAD.times, origin: { ...LOAD.times.origin, leader: 200_000 } };
  const slow = await simulateLoad({ ...CROWDED, leaders: 4, times });
  t.is(slow.failed, 0);
  t.true(slow.rate < crowded.rate / 100);
});
