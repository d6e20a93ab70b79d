/** Searches during a rolling restart that changes the keyspaces. */
import test from 'ava';
import type { KeyspaceRow } from '../../../../cluster/placement/keyspaces/keyspaces.js';
import { QUORUMS_DIFFER } from '../../../../server/search/coordination/keyspace-changes.js';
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
  ['changes the quorum of some documents', undefined, { ...DEFAULT, prefix: 'doc:1', r: 3 }],
] as const) {
  test.serial(`every node finds all documents while a rolling restart ${change}`, async (t) => {
    t.deepEqual(new Set(await totalsDuring(before, after)), new Set([DOCUMENTS]));
  });
}

const DOCS: KeyspaceRow = { ...DEFAULT, prefix: 'doc:' };
const SINGLE: KeyspaceRow = { ...DOCS, n: 1, r: 1, w: 1 };
const WRITES_PER_NODE = 8;
/** Time for the new replicas to be filled. */
const SETTLE_US = 5_000_000;

/** Writes through every node after each restart. Resolves to how many documents each search has missed, or its error. */
async function missesDuring(before: KeyspaceRow, after: KeyspaceRow): Promise<unknown[]> {
  const misses: unknown[] = [];
  const play = async ({ stage, machines }: Scene): Promise<void> => {
    const { cluster } = stage;
    let documents = DOCUMENTS;
    const searchThroughAll = async (): Promise<void> => {
      for (const origin of machines.filter((machine) => cluster.serverOn(machine) !== undefined)) {
        const total = await totalOf(await stage.connect([origin]), COUNT);
        misses.push(typeof total === 'number' ? documents - total : total);
      }
    };
    for (const machine of machines) {
      await cluster.stop(machine);
      machine.options = { ...machine.options, keyspaces: [after, DEFAULT] };
      machine.start();
      await stage.until(() => cluster.serverOn(machine) !== undefined);
      while (!cluster.isHealthy) await Promise.all([searchThroughAll(), stage.sleep(5_000)]);
      await stage.sleep(SETTLE_US);
      for (const origin of machines) {
        const client = await stage.connect([origin]);
        for (let left = WRITES_PER_NODE; left > 0; left--) {
          const { error } = await client.call('HSET', `doc:${documents}`, 'state', 'new');
          if (error === undefined) documents++;
          else if (!error.includes('nothing was written')) misses.push(error);
        }
      }
      await searchThroughAll();
    }
  };
  await withIndex(3, play, { isElastic: true, keyspace: DEFAULT, cacheKeyspace: before });
  return misses;
}

for (const [change, before, after] of [
  ['raises N', SINGLE, DOCS],
  ['lowers N', DOCS, SINGLE],
  ['changes the N of some documents', CACHE, { ...SINGLE, prefix: 'doc:6' }],
  ['turns off fallbacks', DOCS, { ...DOCS, sloppy: false }],
  ['lowers W and raises R', { ...DOCS, r: 1, w: 3 }, DOCS],
] as const) {
  test.serial(`a search is complete or fails while a rolling restart ${change}`, async (t) => {
    const misses = await missesDuring(before, after);
    t.deepEqual([...new Set(misses)].sort(), [0, QUORUMS_DIFFER]);
    t.deepEqual(misses.slice(-3), [0, 0, 0]);
  });
}
