/** A scan returns every key, or a backup can tell that it has not. */
import assert from 'node:assert/strict';
import test from 'ava';
import { FIRST_POSITION, type ScanPosition } from '../../../cluster/services/scan/scan-position.js';
import { Scenario } from '../fixtures/scenario.js';
import { ROW } from '../fixtures/small-cluster.js';
import type { Machine } from '../world/machine.js';
import { DB } from '../world/row-name.js';

const LOGGED = { ...ROW, durability: 'log' } as const;
const KEY_COUNT = 60;

async function countByScan({ node }: Machine): Promise<number | 'refused'> {
  assert(node !== undefined);
  let count = 0;
  for (let position: ScanPosition | undefined = FIRST_POSITION; position !== undefined;) {
    const step: Awaited<ReturnType<typeof node.walk.step>> = await node.walk.step({ db: DB }, position, 100);
    if ('code' in step) return 'refused';
    count += step.keys.length;
    position = step.next;
  }
  return count;
}

for (const [n, quorum] of [
  [1, 1],
  [2, 1],
  [3, 2],
]) {
  test.serial(`a scan finds all keys with N = ${n} until all replicas of one are down`, async (t) => {
    const keyspaces = [LOGGED, { ...LOGGED, prefix: 'k', n, r: quorum, w: quorum }];
    const scenario = await Scenario.begin(keyspaces, 5, { jitterUs: 2_000 });
    for (let at = 0; at < KEY_COUNT; at++) await scenario.run(scenario.node(1), 'set', `k${at}`, '1');
    const counts = async () => {
      await scenario.advance(5_000);
      const running = scenario.machines.filter(({ node }) => node !== undefined);
      return [...new Set(await scenario.waitFor(Promise.all(running.map(countByScan))))];
    };
    const replicas = scenario.small.cluster.primariesOf('k0', n);
    const copies = scenario.another(...replicas).node?.copies;
    const readEpoch = () => copies?.readEpoch(copies.missing());
    await scenario.advance(5_000);
    const first = readEpoch();
    for (const replica of replicas) {
      t.deepEqual(await counts(), [KEY_COUNT]);
      t.is(readEpoch(), first);
      replica.crash('process');
    }
    const isWeak = quorum === 1;
    t.is(`${await counts()}` === 'refused', !isWeak);
    t.is(readEpoch(), isWeak ? undefined : 0);
    for (const replica of replicas) replica.start();
    t.deepEqual(await counts(), [KEY_COUNT]);
    t.is(Number(readEpoch()) > Number(first), isWeak);
  });
}
