import test from 'ava';
import { onHealthyCluster } from './healthy-cluster.js';

test.serial('an MGET of long values completes behind other commands on its keys', async (t) => {
  await onHealthyCluster(3, 1, async (stage) => {
    const keys = Array.from({ length: 40 }, (_, at) => `{a}${at}`);
    const value = 'v'.repeat(200_000);
    const client = await stage.connect(stage.origins.filter((machine) => machine !== stage.leaderOf(keys[0])));
    for (const key of keys) await client.call('SET', key, value);
    // The connection learns that its values are long, so its next `MGET` reads them in batches.
    await client.call('MGET', ...keys);
    // Short replies let it have several commands in flight again.
    await client.pipeline(Array.from({ length: 60 }, () => ['PING']));
    const backlog = [
      ['APPEND', keys[0], ''],
      ['EXISTS', keys[0], keys[1]],
    ];
    const replies = await client.pipeline([...backlog, ...backlog, ['MGET', ...keys], ['DEL', keys[39]]]);
    t.true((replies[4].value as string[]).every((each) => each === value));
    t.is(replies[5].value, 1);
    t.true(stage.cluster.paths['job returned to its origin'] > 0);
  });
});
