/** A crash and a return delay the clients of other nodes by a few round trips, and by no timeout. */
import test from 'ava';
import { SEED } from '../../run-mode.js';
import { ROW } from '../fixtures/small-cluster.js';
import type { Machine } from '../world/machine.js';
import type { Client, Reply } from './client.js';
import { onHealthyCluster } from './healthy-cluster.js';
import type { Stage } from './stage.js';

const KEYS = 12;
const GAP_US = 2_000;
/** Well below the deadline of a forwarded request, and below the stall of the returning node. */
const LATENCY_US_MAX = 100_000;
const STARTUP_STALL_US = 450_000;

const REQUESTS: readonly ((client: Client, key: string, other: string) => Promise<Reply>)[] = [
  (client, key) => client.call('GET', key),
  (client, key) => client.call('SET', key, 1),
  (client, key) => client.call('SET', key, 1, 'XX', 'PX', 600_000),
  (client, key) => client.call('INCR', key),
  (client, key) => client.call('HSET', `hash:${key}`, 'field', 1),
  (client, key, other) => client.call('MSET', key, 1, other, 1),
  (client, key) => client.call('EVAL', "return redis.call('INCR', KEYS[1])", 1, key),
  (client, key, other) =>
    client.multi([
      ['INCR', key],
      ['INCR', other],
    ]),
];

/** Sends every kind of request until `event` has ended, and returns those that were slow or failed. */
async function slowRequestsDuring(stage: Stage, origins: Machine[], event: () => Promise<unknown>): Promise<string[]> {
  const slow: string[] = [];
  let isOver = false;
  const loops = [...REQUESTS, ...REQUESTS].map(async (request, at) => {
    const client = await stage.connect(origins);
    const drawKey = (): string => `key:${at}:${stage.random.below(KEYS)}`;
    while (!isOver) {
      const { command, error, sentUs, endedUs } = await request(client, drawKey(), drawKey());
      if (error !== undefined || endedUs - sentUs > LATENCY_US_MAX)
        slow.push(`${command[0]}: ${error ?? endedUs - sentUs}`);
      await stage.sleep(stage.random.below(GAP_US));
    }
  });
  await event();
  isOver = true;
  await Promise.all(loops);
  return slow;
}

for (const nodes of [3, 5]) {
  test.serial(`on ${nodes} nodes, no request waits for a node that has crashed or is busy starting`, async (t) => {
    const play = async (stage: Stage): Promise<void> => {
      const [victim, ...others] = stage.origins;
      const isLinked = (): boolean =>
        others.some(({ node }) => [...(node?.peers.values() ?? [])].every((peer) => peer.reachable()));
      // Timeouts are longer just after a start.
      await stage.sleep(2_000_000);
      const slow = await slowRequestsDuring(stage, others, async () => {
        await stage.sleep(100_000);
        victim.crash('process');
        await stage.sleep(1_000_000);
        victim.start();
        while (!isLinked()) await stage.sleep(50);
        victim.freeze(STARTUP_STALL_US);
        await stage.sleep(STARTUP_STALL_US + 100_000);
      });
      t.deepEqual(slow, []);
    };
    await onHealthyCluster(nodes, SEED, play, { ...ROW, durability: 'log' });
  });
}

test.serial('no request waits for a node that resumes while its links are on probation', async (t) => {
  await onHealthyCluster(3, SEED, async (stage) => {
    const [victim, ...others] = stage.origins;
    await stage.sleep(2_000_000);
    // The links are young, so they are not trusted at once when they return.
    victim.freeze(4_000_000);
    await stage.sleep(3_900_000);
    t.deepEqual(await slowRequestsDuring(stage, others, () => stage.sleep(1_400_000)), []);
  });
});
