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

test('a script that a restarted leader lacks is not overtaken by the next one of its connection', async (t) => {
  await onHealthyCluster(3, 1, async (stage) => {
    const leader = stage.leaderOf('k');
    const client = await stage.connect(stage.origins.filter((machine) => machine !== leader));
    const append = (text: string): string => `return redis.call('append', KEYS[1], '${text}')`;
    const sha = String((await client.call('SCRIPT', 'LOAD', append('a'))).value);
    await client.call('EVALSHA', sha, 1, 'k');
    leader.crash('process');
    leader.start();
    await stage.sleep(10_000_000);
    await client.pipeline([
      ['EVALSHA', sha, 1, 'k'],
      ['EVAL', append('b'), 1, 'k'],
    ]);
    t.is((await client.call('GET', 'k')).value, 'aab');
  });
});
