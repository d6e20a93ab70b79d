/** Tests the checks of derived state, the packing of counts, and the pace of the element sweep, in simulated time. */
import assert from 'node:assert/strict';
import test from 'ava';
import { MerkleForest } from '../../../cluster/repair/anti-entropy/merkle-forest.js';
import { SWEEP_PERIOD_MS } from '../../../cluster/repair/tombstones/limits.js';
import { RowSweep } from '../../../cluster/repair/tombstones/row-sweep.js';
import { DataSize } from '../../../cluster/storage/cache/data-size.js';
import { ExpiryIndex } from '../../../cluster/storage/counts/expiry-index.js';
import { KeyCounts } from '../../../cluster/storage/counts/key-counts.js';
import { ElementTally } from '../../../cluster/storage/counts/tally.js';
import { storedKey } from '../../../cluster/storage/disk/layout.js';
import { BulkWriteStore } from '../../../cluster/storage/replica/bulk-write-store.js';
import type { Replica } from '../../../cluster/storage/replica/replica.js';
import { ROW } from '../fixtures/small-cluster.js';
import { stubMethod } from '../fixtures/stub-method.js';
import { derivedStateErrors } from './derived-state.js';
import { onHealthyCluster } from './healthy-cluster.js';
import type { Stage } from './stage.js';

const SINGLE = { ...ROW, n: 1, r: 1, w: 1 };
/** One such field makes a hash large. */
const BODY = 'x'.repeat(17_000);
const PASS_US = SWEEP_PERIOD_MS * 1_000;

function replicasOf(stage: Stage): Replica[] {
  return stage.origins.flatMap(({ node }) => node?.replica ?? []);
}

function errorsAfterWrites(): Promise<string[]> {
  const play = async (stage: Stage): Promise<string[]> => {
    const [replica] = replicasOf(stage);
    const client = await stage.connect();
    await client.call('HSET', 'hash', 'body', BODY);
    await client.call('SET', 'session', 'v', 'EX', 1_000);
    await replica.flush();
    replica.setMemoryLimit(1);
    await stage.until(() => replica.stats().entries === 0);
    return derivedStateErrors(stage.origins[0]);
  };
  return onHealthyCluster(1, 1, play, SINGLE);
}

test.serial('the derived state of uncached rows is correct', async (t) => {
  t.deepEqual(await errorsAfterWrites(), []);
});

test.serial('verification finds each kind of derived state that has missed a write', async (t) => {
  const ignore = (): void => undefined;
  stubMethod(t, KeyCounts.prototype, 'add', ignore);
  stubMethod(t, ElementTally.prototype, 'add', ignore);
  stubMethod(t, DataSize.prototype, 'changed', ignore);
  stubMethod(t, ExpiryIndex.prototype, 'add', ignore);
  stubMethod(t, MerkleForest.prototype, 'changed', ignore);
  const errors = (await errorsAfterWrites()).join('\n');
  for (const kind of [/key counts/, /collection .*hash/, /data size/, /expiry .*session/, /Merkle/])
    t.regex(errors, kind);
});

test.serial('an idle collection stays packed and unvisited until it expires, is replaced or is flushed', async (t) => {
  await onHealthyCluster(3, 1, async (stage) => {
    const replicas = replicasOf(stage);
    const client = await stage.connect();
    const expectKeys = (keys: readonly string[]): void => {
      for (const { elements } of replicas)
        t.deepEqual(
          elements
            .owners()
            .map(({ key }) => key)
            .sort(),
          keys,
        );
    };
    for (const key of ['expiring', 'idle', 'replaced', 'shortened']) await client.call('HSET', key, 'body', BODY);
    await client.call('PEXPIRE', 'expiring', 5.5 * SWEEP_PERIOD_MS);
    // A new header is visited until its base has settled.
    await stage.sleep(4.5 * PASS_US);
    for (const { node } of stage.origins) {
      assert(node !== undefined);
      const { upkeep } = node.replica.elements;
      t.deepEqual([upkeep.unpackedCount, [...upkeep.due(node.clock.nowMs())]], [0, []]);
    }
    await client.call('SET', 'replaced', 'v');
    await client.call('PEXPIRE', 'shortened', 1_000);
    await stage.sleep(3 * PASS_US);
    expectKeys(['idle']);
    t.is((await client.call('HLEN', 'idle')).value, 1);
    t.deepEqual(stage.origins.flatMap(derivedStateErrors), []);
    await client.call('FLUSHALL');
    await stage.sleep(1.5 * PASS_US);
    expectKeys([]);
  });
});

test.serial('after a restart, a clean collection is counted, but not swept', async (t) => {
  const play = async (stage: Stage): Promise<void> => {
    const [machine] = stage.origins;
    await (await stage.connect()).call('HSET', 'idle', 'body', BODY);
    await stage.sleep(4.5 * PASS_US);
    await new Promise<void>((resolve) => machine.stop(resolve));
    const swept: string[] = [];
    stubMethod(t, RowSweep.prototype, 'sweep', async ({ key }) => void swept.push(key));
    machine.start();
    await stage.sleep(2.5 * PASS_US);
    const [{ elements }] = replicasOf(stage);
    t.deepEqual(
      elements.owners().map((owner) => elements.knownSummary(owner)?.count),
      [1],
    );
    t.deepEqual(swept, []);
  };
  await onHealthyCluster(1, 1, play, SINGLE);
});

for (const { others, bytes, isRebuilt } of [
  { others: 10, bytes: 1, isRebuilt: true },
  { others: 10, bytes: 100_000, isRebuilt: false },
  { others: 300, bytes: 1, isRebuilt: false },
]) {
  test.serial(
    `100 flushed keys ${isRebuilt ? 'leave' : 'stay in'} the key filter beside ${others} others of ${bytes} B`,
    async (t) => {
      const play = async (stage: Stage): Promise<void> => {
        const [replica] = replicasOf(stage);
        const [client, other] = [await stage.connect(), await stage.connect()];
        const keys = (count: number): string[] => Array.from({ length: count }, (_, at) => `key${at}`);
        await other.call('SELECT', 1);
        await other.call('MSET', ...keys(others).flatMap((key) => [key, 'v'.repeat(bytes)]));
        await client.call('MSET', ...keys(100).flatMap((key) => [key, 'v']));
        await replica.flush();
        const { memoryBytesMax } = replica;
        replica.setMemoryLimit(1);
        await stage.until(() => replica.stats().entries === 0);
        replica.setMemoryLimit(memoryBytesMax);
        await client.call('FLUSHDB');
        await stage.sleep(PASS_US);
        await replica.flush();
        await stage.sleep(PASS_US);
        const before = replica.stats().loads;
        t.is((await client.call('EXISTS', ...keys(100))).value, 0);
        t.is(replica.stats().loads - before < 10, isRebuilt);
        t.is((await other.call('EXISTS', ...keys(others))).value, others);
      };
      await onHealthyCluster(1, 1, play, SINGLE);
    },
  );
}

test.serial('a key that a damaged block hides from the rebuild of the key filter stays readable', async (t) => {
  const play = async (stage: Stage): Promise<void> => {
    const [replica] = replicasOf(stage);
    const [client, other] = [await stage.connect(), await stage.connect()];
    await other.call('SELECT', 1);
    await other.call('SET', 'hidden', 'v');
    await client.call('MSET', 'a', 'v', 'b', 'v', 'c', 'v');
    await replica.flush();
    const { memoryBytesMax } = replica;
    replica.setMemoryLimit(1);
    await stage.until(() => replica.stats().entries === 0);
    replica.setMemoryLimit(memoryBytesMax);
    const { scan } = BulkWriteStore.prototype;
    stubMethod(t, BulkWriteStore.prototype, 'scan', function (this: BulkWriteStore, from, ...rest) {
      const rows = scan.call(this, from, ...rest);
      const damaged = { key: Buffer.concat([from, Buffer.of(0)]), value: Buffer.alloc(0) };
      return {
        next: async (...limits) =>
          (await rows.next(...limits)).map((row) => (storedKey(row.key) === 'hidden' ? damaged : row)),
        close: () => rows.close(),
      };
    });
    await client.call('FLUSHDB');
    await stage.sleep(PASS_US);
    t.is((await other.call('EXISTS', 'hidden')).value, 1);
  };
  await onHealthyCluster(1, 1, play, SINGLE);
});

test.serial('the sweep keeps up with deletions of many keys at the minimum background rate', async (t) => {
  const play = async (stage: Stage): Promise<void> => {
    const [{ elements }] = replicasOf(stage);
    const churn = async (): Promise<void> => {
      const client = await stage.connect();
      for (let round = 0; round < 20; round++) {
        const key = stage.unique('k');
        await client.call('HSET', key, 'body', BODY, 'title', 'v');
        await client.call('DEL', key);
        await stage.sleep(30_000);
      }
    };
    await Promise.all(Array.from({ length: 16 }, churn));
    const left = elements.owners().reduce((sum, owner) => sum + (elements.knownRows(owner) ?? 0), 0);
    t.true(left < elements.writtenRows / 3, `${left} of ${elements.writtenRows} rows are left`);
  };
  await onHealthyCluster(1, 1, play, SINGLE);
});
