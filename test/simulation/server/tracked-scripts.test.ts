/** Client-side caching of the keys that a script reads without declaring them. */
import test from 'ava';
import type { Command } from './client.js';
import { onHealthyCluster } from './healthy-cluster.js';
import { TrackingClient } from './tracking-client.js';

const SECOND_US = 1_000_000;
const FOLLOW = "return redis.call('GET', redis.call('GET', KEYS[1]))";

test.serial('CLIENT CACHING applies to a whole script, although the next one is pipelined', (t) =>
  onHealthyCluster(5, 1, async (stage) => {
    const writer = await stage.connect();
    await writer.call('MSET', 'first', 'a', 'second', 'b');
    const scripts: Command[] = ['first', 'second'].map((key) => ['EVAL', FOLLOW, 1, key]);
    for (const machine of stage.origins) {
      const tracking = await TrackingClient.open(stage, 'OPTIN', machine);
      await tracking.client.pipeline([['CLIENT', 'CACHING', 'YES'], ...scripts]);
      await writer.call('MSET', 'a', 1, 'b', 1);
      await stage.sleep(SECOND_US);
      t.deepEqual(tracking.received, [['a']]);
    }
  }),
);
