/** Searches during a rolling restart that changes the keyspaces. */
import test from 'ava';
import type { KeyspaceRow } from '../../../../cluster/placement/keyspaces/keyspaces.js';
import { ROW } from '../../fixtures/small-cluster.js';
import { COUNT, DOCUMENTS, type Scene, totalOf, withIndex } from './scene.js';

const DEFAULT: KeyspaceRow = { ...ROW, durability: 'log', sloppy: true };
const CACHE: KeyspaceRow = { ...DEFAULT, prefix: 'tmp:', n: 2, r: 1 };
const NODES = 4;

/** Takes the keyspace besides the default. Resolves to what each node has replied after each restart. */
async function totalsDuring(before: KeyspaceRow | undefined, after: KeyspaceRow | undefined): Promise<unknown[]> {
  const totals: unknown[] = [];
  const play = async ({ stage, machines }: Scene): Promise<void> => {
    for (const machine of machines) {
      await stage.cluster.stop(machine);
      machine.options = { ...machine.options, keyspaces: [after ?? [], DEFAULT].flat() };
      machine.start();
      await stage.until(() => stage.cluster.isHealthy);
      for (const origin of machines) totals.push(await totalOf(await stage.connect([origin]), COUNT));
    }
  };
  await withIndex(NODES, play, { isElastic: true, keyspace: DEFAULT, ...(before && { cacheKeyspace: before }) });
  return totals;
}

for (const [change, before, after] of [
  ['adds a keyspace', undefined, CACHE],
  ['removes a keyspace', CACHE, undefined],
  ['changes the quorum of some documents', undefined, { ...DEFAULT, prefix: 'doc:1', r: 3, sloppy: false }],
] as const) {
  test.serial(`every node finds all documents while a rolling restart ${change}`, async (t) => {
    t.deepEqual(new Set(await totalsDuring(before, after)), new Set([DOCUMENTS]));
  });
}

test.serial('a search is complete or fails while a rolling restart changes the N of some documents', async (t) => {
  const totals = await totalsDuring(undefined, { ...CACHE, prefix: 'doc:1' });
  const refusal = 'TRYAGAIN the nodes differ in the N of a keyspace that the index overlaps';
  t.deepEqual([...new Set(totals)].sort(), [DOCUMENTS, refusal]);
  t.deepEqual(totals.slice(-NODES), Array(NODES).fill(DOCUMENTS));
});
