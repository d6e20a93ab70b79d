/**
 * Tests a replica that runs jobs under a remote lock, while other nodes' rows of the collection reach it out of order.
 */
import test from 'ava';
import { LocalRows } from '../../../cluster/collections/row-source.js';
import { stubMethod } from '../fixtures/stub-method.js';
import type { Machine } from '../world/machine.js';
import { onHealthyCluster } from './healthy-cluster.js';
import type { Stage } from './stage.js';

const SETTLED_US = 1_000_000;
const KEYS = Array.from({ length: 2_000 }, (_, at) => `k${at}`);

/** The large list `big` begins with `e0`. `outsiders` are not among its replicas. */
async function begin(stage: Stage) {
  const { cluster, machines } = stage.cluster.small;
  const primaries = cluster.primariesOf('big', 3);
  const keyWith = (matches: (ofKey: readonly Machine[]) => boolean): string =>
    KEYS.filter((key) => matches(cluster.primariesOf(key, 3)))[0];
  const run = async (machine: Machine, ...words: string[]): Promise<string> =>
    `${(await (await stage.connect([machine])).call(...words)).value}`;
  await run(primaries[0], 'RPUSH', 'big', ...Array.from({ length: 1_500 }, (_, at) => `e${at}`));
  const outsiders = machines.filter((machine) => !primaries.includes(machine));
  return { network: cluster.network, primaries, outsiders, keyWith, run };
}

test.serial('a replica forgets an element whose pop has overtaken its own push', async (t) => {
  await onHealthyCluster(5, 1, async (stage) => {
    const { network, primaries, outsiders, keyWith, run } = await begin(stage);
    const [[leader, replica, third], [popper]] = [primaries, outsiders];
    const source = keyWith((all) => all[0] !== leader && all.every((machine) => primaries.includes(machine)));
    const target = keyWith((all) => all[0] === popper && !all.includes(replica));
    await run(leader, 'RPUSH', source, 'first', 'x', 'kept');
    await stage.sleep(SETTLED_US);
    await run(replica, 'LMOVE', source, 'big', 'LEFT', 'LEFT');
    await stage.sleep(SETTLED_US);
    const records = (): number => stage.cluster.paths['record, remote locks'];
    const [before, pushed] = [records(), run(replica, 'LMOVE', source, 'big', 'LEFT', 'LEFT')];
    while (records() === before) await stage.sleep(10);
    // The replica stores its push only once a witness has acknowledged it.
    for (const { host } of [leader, third]) network.stall(host, replica.host, 30_000);
    await stage.sleep(3_000);
    t.deepEqual([await run(popper, 'LMOVE', 'big', target, 'LEFT', 'RIGHT'), await pushed], ['x', 'x']);
    await stage.sleep(SETTLED_US);
    t.is(await run(replica, 'LMOVE', 'big', source, 'LEFT', 'RIGHT'), 'first');
  });
});

test.serial(
  'a replica does not pop an element whose push arrives during a load, and whose pop is later still',
  async (t) => {
    await onHealthyCluster(5, 1, async (stage) => {
      const { network, primaries, outsiders, keyWith, run } = await begin(stage);
      const [[leader, replica], [pusher, popper]] = [primaries, outsiders];
      const [source, target] = outsiders.map((machine) =>
        keyWith((all) => all[0] === machine && !all.includes(replica)),
      );
      const own = keyWith((all) => all[0] === replica && !all.some((machine) => outsiders.includes(machine)));
      await run(leader, 'RPUSH', source, 'x', 'kept');
      await stage.sleep(SETTLED_US);
      network.stall(pusher.host, replica.host, 240_000);
      network.stall(popper.host, replica.host, 350_000);
      await run(pusher, 'LMOVE', source, 'big', 'LEFT', 'LEFT');
      t.is(await run(popper, 'LMOVE', 'big', target, 'LEFT', 'LEFT'), 'x');
      await stage.sleep(200_000);
      const { read } = LocalRows.prototype;
      stubMethod(t, LocalRows.prototype, 'read', async function (this: LocalRows, range: Parameters<typeof read>[0]) {
        const rows = await read.call(this, range);
        await stage.sleep(40_000);
        return rows;
      });
      t.is(await run(replica, 'LMOVE', 'big', own, 'LEFT', 'LEFT'), 'e0');
    });
  },
);
