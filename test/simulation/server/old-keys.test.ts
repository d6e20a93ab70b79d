/** Tests keys that have had more writers than their version vectors keep. */
import test from 'ava';
import { GENTLE } from '../random/random-config.js';
import { onHealthyCluster } from './healthy-cluster.js';

const REPLICATION_US = 50_000;

test('WATCH sees no change in a key whose version vector only one replica has truncated', async (t) => {
  await onHealthyCluster(5, 1, async (stage) => {
    const leader = stage.leaderOf('k');
    const { node } = leader;
    if (node === undefined) throw new Error('the node is down');
    const writer = await stage.connect([leader]);
    for (let count = 0; count < GENTLE.clockEntriesMax + 2; count++) {
      node.replica.renewActor([node.openSession().addressOf(0, Buffer.from('k'))]);
      await writer.call('SET', 'k', count);
    }
    for (const machine of stage.origins) {
      const client = await stage.connect([machine]);
      for (const isChanged of [false, false, false, true]) {
        await writer.call('SET', 'k', 'old');
        await stage.sleep(REPLICATION_US);
        await client.call('WATCH', 'k');
        if (isChanged) await writer.call('SET', 'k', 'old');
        t.deepEqual((await client.multi([['SET', 'k', 'new']])).value, isChanged ? null : ['OK'], machine.host);
      }
    }
  });
});
