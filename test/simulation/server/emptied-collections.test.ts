/** A node that has just joined is unreachable until its first dial ends. That is no reason to keep an empty key. */
import test from 'ava';
import { ROW } from '../fixtures/small-cluster.js';
import { onHealthyCluster } from './healthy-cluster.js';

const LISTS = 600;
const POP_EVERY_US = 1_000;
const THRESHOLDS = { smallBytesMax: 16 };

for (const [name, pop] of Object.entries({
  'a command': (key: string) => [['LPOP', key, 9]],
  'a transaction': (key: string) => [['MULTI'], ['LPOP', key, 9], ['INCR', `${key}.pops`], ['EXEC']],
})) {
  test.serial(`a large list that ${name} empties while a node joins is deleted`, async (t) => {
    const keyspace = { ...ROW, n: 1, r: 1, w: 1 };
    await onHealthyCluster(
      3,
      1,
      async (stage) => {
        const clients = await Promise.all(stage.cluster.small.machines.map((machine) => stage.connect([machine])));
        const keys = Array.from({ length: LISTS }, (_, at) => `list.${at}`);
        await clients[0].pipeline(keys.map((key) => ['RPUSH', key, 'the first element', 'the second element']));
        const joiner = stage.cluster.add();
        joiner.start();
        await stage.until(() => joiner.node !== undefined);
        const pops = [];
        for (const [at, key] of keys.entries()) {
          pops.push(clients[at % clients.length].pipeline(pop(key)));
          await stage.sleep(POP_EVERY_US);
        }
        await Promise.all(pops);
        t.is((await clients[0].call('EXISTS', ...keys)).value, 0);
      },
      keyspace,
      THRESHOLDS,
      { isElastic: true },
    );
  });
}
