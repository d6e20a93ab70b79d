/** `WAIT` while one replica of the written key receives nothing, but does not count as down yet. */
import test from 'ava';
import type { Command } from './client.js';
import { onHealthyCluster } from './healthy-cluster.js';

const NODES = 4;
const KEY = '{0}:key';
const STALL_US = 3_000_000;
const SET = "return redis.call('SET', ARGV[1], 1)";
const WAIT: Command = ['WAIT', 2, 20];

const WRITES: Readonly<Record<string, readonly Command[]>> = {
  'a script without declared keys': [['EVAL', SET, 0, KEY]],
  'a script that declares another key': [['EVAL', SET, 1, '{0}:other', KEY]],
  'a script in a transaction': [['MULTI'], ['EVAL', SET, 1, '{0}:other', KEY], ['EXEC']],
  'a write that many reads follow': [
    ['SET', KEY, 1],
    ...Array.from({ length: 40 }, (_, at) => ['SINTERCARD', 2, `{0}:a${at}`, `{0}:b${at}`]),
    ...Array.from({ length: 40 }, (_, at) => ['SCARD', `{0}:large${at % 2}`]),
  ],
};

for (const [title, commands] of Object.entries(WRITES)) {
  test.serial(`WAIT does not count a replica that lacks ${title}`, async (t) => {
    await onHealthyCluster(NODES, 1, async (stage) => {
      const { cluster, machines } = stage.cluster.small;
      const [leader, , lagging, outsider] = cluster.primariesOf(KEY, NODES);
      const members = Array.from({ length: 600 }, (_, at) => at);
      for (const key of ['{0}:large0', '{0}:large1']) await stage.callAt(leader, ['SADD', key, ...members]);
      for (const origin of [leader, outsider]) {
        const client = await stage.connect([origin]);
        t.is(Number((await client.pipeline([...commands, ['WAIT', 2, 0]])).at(-1)?.value), 2);
        const other = await stage.connect([origin]);
        for (const { host } of machines) if (host !== lagging.host) cluster.network.stall(host, lagging.host, STALL_US);
        t.is(Number((await other.pipeline([...commands, WAIT])).at(-1)?.value), 1);
        await stage.sleep(STALL_US);
        await stage.until(() => stage.cluster.isHealthy);
      }
    });
  });
}
