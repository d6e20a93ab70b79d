import test from 'ava';
import { sha1 } from '../../../server/scripting/host-functions.js';
import { onHealthyCluster } from './healthy-cluster.js';

test('SCRIPT FLUSH also removes a script that the same pipeline has forwarded to a leader', async (t) => {
  await onHealthyCluster(3, 1, async (stage) => {
    const script = "return redis.call('incr', KEYS[1])";
    for (const machine of stage.origins) {
      const client = await stage.connect([machine]);
      await client.pipeline([
        ['EVAL', script, 1, 'k'],
        ['SCRIPT', 'FLUSH'],
      ]);
      t.deepEqual((await client.call('SCRIPT', 'EXISTS', sha1(Buffer.from(script)))).value, [0], machine.host);
    }
  });
});
