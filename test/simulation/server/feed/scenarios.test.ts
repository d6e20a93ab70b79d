/** Tests the costs and limits of the feed, and the situations that its random runs rarely reach. */
import assert from 'node:assert/strict';
import test from 'ava';
import type { ClusterNode } from '../../../../cluster/node.js';
import { StoreError } from '../../../../cluster/ports/store.js';
import { Elements } from '../../../../cluster/storage/replica/elements.js';
import { Replica } from '../../../../cluster/storage/replica/replica.js';
import { ReplicaScans } from '../../../../cluster/storage/replica/replica-scans.js';
import { DirtyKeys } from '../../../../server/search/feed/dirty-keys.js';
import { IndexFeed } from '../../../../server/search/feed/index-feed.js';
import { NO_VALUE } from '../../../../server/search/feed/key-reading.js';
import { LocalRead } from '../../../../server/search/feed/local-read.js';
import { DocumentIndex } from '../../../../server/search/index/document-index.js';
import { FETCHES_PER_KEY_MAX, RETURNED_FIELDS_MAX } from '../../../../server/search/limits.js';
import { SEED } from '../../../run-mode.js';
import { ROW } from '../../fixtures/small-cluster.js';
import { stubMethod } from '../../fixtures/stub-method.js';
import type { Machine } from '../../world/machine.js';
import { advanceTime } from '../advances.js';
import { Client, type Command } from '../client.js';
import { onHealthyCluster } from '../healthy-cluster.js';
import type { Stage } from '../stage.js';
import { quorumRead } from './final-check.js';
import { indexErrors, indexesOn, indexOn, localHits } from './inspect.js';

const SECOND_US = 1_000_000;
const CREATE: Command = ['FT.CREATE', 'i', 'PREFIX', 1, 'd:', 'SCHEMA', 't', 'TAG', 'n', 'NUMERIC'];
const FEW_PARTITIONS = { partitionCount: 8 };

function onCluster(nodes: number, play: (stage: Stage, client: Client) => Promise<void>, others = {}): Promise<void> {
  const begin = async (stage: Stage) => play(stage, await stage.connect(stage.cluster.small.machines.slice(0, 1)));
  return onHealthyCluster(nodes, SEED, begin, { ...ROW, durability: 'log' }, {}, { ...FEW_PARTITIONS, ...others });
}

function nodeOf({ node }: Machine): ClusterNode {
  assert(node !== undefined);
  return node;
}

function fill(client: Client, prefix: string, count: number): Promise<unknown> {
  return client.pipeline(Array.from({ length: count }, (_, at) => ['HSET', prefix + at, 't', 'red', 'n', at]));
}

function fields(count: number, prefix = 'f'): (string | number)[] {
  return Array.from({ length: count }, (_, at) => [prefix + at, at]).flat();
}

async function found(stage: Stage, machine: Machine, query = '*'): Promise<string[]> {
  const index = indexOn(stage, machine, 'i');
  await index.caughtUp();
  await stage.until(() => !index.isBuilding);
  return localHits(index, query).map(({ key }) => key);
}

/** Restarts the node with a cache that holds few keys. */
async function restartCold(stage: Stage, machine: Machine): Promise<Client> {
  await stage.cluster.stop(machine);
  machine.options = { ...machine.options, memoryBytesMax: 2 ** 15 };
  machine.start();
  return stage.connect([machine]);
}

test.serial('a build reads only its prefixes, and leaves the cache as it is', async (t) => {
  let rows = 0;
  const { scanDatabase } = ReplicaScans.prototype;
  stubMethod(t, ReplicaScans.prototype, 'scanDatabase', function (this: ReplicaScans, partition, db, take, prefix) {
    const counted: typeof take = (page, part) => {
      rows += page.length;
      return take(page, part);
    };
    return scanDatabase.call(this, partition, db, counted, prefix);
  });
  await onCluster(1, async (stage, first) => {
    await Promise.all([fill(first, 'a:', 500), fill(first, 'd:', 300), fill(first, 'e:', 500)]);
    await first.call('HSET', 'd:large', 't', 'red', ...fields(600));
    const client = await restartCold(stage, first.machine);
    const { replica } = nodeOf(client.machine);
    await replica.whenWarm();
    const cached = () => [replica.stats().loads, replica.stats().evictions];
    const before = cached();
    stubMethod(t, Replica.prototype, 'peek', () => assert.fail('the feed has marked a key as used'));
    await client.call(...CREATE);
    t.is((await found(stage, client.machine, '@t:{red}')).length, 301);
    t.deepEqual([rows, cached()], [301, before]);
  });
});

test.serial(
  'a write to a large hash reads only the indexed fields, and indexes it only if they have changed',
  async (t) => {
    const counts = { reads: 0, puts: 0 };
    const [{ inspect }, { put }] = [Replica.prototype, DocumentIndex.prototype];
    stubMethod(t, Replica.prototype, 'inspect', function (this: Replica, address) {
      counts.reads++;
      return inspect.call(this, address);
    });
    stubMethod(t, DocumentIndex.prototype, 'put', function (this: DocumentIndex, document, shard) {
      counts.puts++;
      return put.call(this, document, shard);
    });
    await onCluster(1, async (stage, client) => {
      const costOf = async (...words: Command): Promise<number[]> => {
        Object.assign(counts, { reads: 0, puts: 0 });
        await client.call('HSET', 'd:1', ...words);
        await found(stage, client.machine);
        return [counts.reads, counts.puts];
      };
      await client.call(...CREATE);
      await costOf(...fields(RETURNED_FIELDS_MAX + 1));
      t.deepEqual(await found(stage, client.machine), ['d:1']);
      t.deepEqual(
        [await costOf('f7', 'x'), await costOf('t', 'red'), await costOf('f8', 'x')].flat(),
        [4, 0, 3, 1, 3, 0],
      );
      const { registered } = indexOn(stage, client.machine, 'i');
      await t.throwsAsync(quorumRead(client.machine, registered, 'd:1', 'whole'), { message: /use RETURN/ });
      const part = await quorumRead(client.machine, registered, 'd:1', [{ identifier: 'f8' }]);
      t.is(part?.content.whole().join(' '), 't,red f8,x');
      // Many new fields of a large hash bypass the cache.
      await costOf('n', 5, ...fields(100).map((word) => `new${word}`));
      t.is(
        nodeOf(client.machine).replica.inspect(stage.cluster.small.cluster.addressOf('d:1').element('n')),
        undefined,
      );
      t.deepEqual(await found(stage, client.machine, '@n:[5 5]'), ['d:1']);
    });
  },
);

test.serial('catching up ends under a steady load, and includes every earlier write', async (t) => {
  await onCluster(1, async (stage, first) => {
    await first.pipeline([CREATE, ...Array.from({ length: 20 }, (_, at) => ['HSET', `d:${at}`, ...fields(520)])]);
    const [client, busy] = [await restartCold(stage, first.machine), await stage.connect()];
    let isBusy = true;
    const load = (async () => {
      while (isBusy) await fill(busy, 'd:', 20);
    })();
    for (let round = 0; round < 10; round++) {
      await client.call('HSET', 'd:probe', 'n', 100 + round);
      t.deepEqual(await found(stage, client.machine, `@n:[${100 + round} +inf]`), ['d:probe']);
    }
    isBusy = false;
    await load;
  });
});

test.serial('a key is unsure while its rows cannot be read, and a failed scan is repeated', async (t) => {
  const failing = { scans: 3, reads: true };
  const [{ scanDatabase }, { readWithoutCaching }] = [ReplicaScans.prototype, Replica.prototype];
  stubMethod(t, ReplicaScans.prototype, 'scanDatabase', function (this: ReplicaScans, ...args) {
    return failing.scans-- > 0 ? Promise.reject(new StoreError('failed')) : scanDatabase.apply(this, args);
  });
  stubMethod(t, Replica.prototype, 'readWithoutCaching', function (this: Replica, address, waiter) {
    if (failing.reads) waiter.loaded({ code: 'StoreFailed', reason: 'failed' }, undefined);
    else readWithoutCaching.call(this, address, waiter);
  });
  await onCluster(1, async (stage, first) => {
    await first.call('HSET', 'd:large', ...fields(600), 't', 'red');
    await fill(first, 'd:', 50);
    const client = await restartCold(stage, first.machine);
    await client.call(...CREATE);
    const index = indexOn(stage, client.machine, 'i');
    const state = async () => [(await found(stage, client.machine)).length, (await index.caughtUp())[0]?.key];
    t.deepEqual(await state(), [50, 'd:large']);
    failing.reads = false;
    await stage.sleep(SECOND_US);
    t.deepEqual(await state(), [51, undefined]);
  });
});

test.serial('a partition whose dirty keys do not fit is declined, and scanned again', async (t) => {
  const { add } = DirtyKeys.prototype;
  stubMethod(t, DirtyKeys.prototype, 'add', function (this: DirtyKeys, address) {
    return this.size < 5 && add.call(this, address);
  });
  await onCluster(1, async (stage, client) => {
    await client.call(...CREATE);
    const index = indexOn(stage, client.machine, 'i');
    await fill(client, 'd:', 200);
    t.true(index.builtShare < 1);
    await client.pipeline(Array.from({ length: 100 }, (_, at) => ['DEL', `d:${at}`]));
    t.is((await found(stage, client.machine)).length, 100);
    await client.pipeline(Array.from({ length: 90 }, (_, at) => ['DEL', `d:${100 + at}`]));
    t.is((await found(stage, client.machine)).length, 10);
    t.deepEqual(indexErrors(stage, client.machine), []);
  });
});

test.serial('keys and fields expire when the time advances, and return when a wrong clock is corrected', async (t) => {
  await onCluster(1, async (stage, client) => {
    const { machine } = client;
    await client.call(...CREATE);
    await fill(client, 'd:', 3);
    await client.pipeline([
      ['HEXPIRE', 'd:0', 600, 'FIELDS', 1, 't'],
      ['EXPIRE', 'd:1', 600],
    ]);
    const both = async () => [await found(stage, machine), await found(stage, machine, '@t:{red}')].join(' | ');
    t.is(await both(), 'd:0,d:1,d:2 | d:0,d:1,d:2');
    machine.skewMs = 3_600_000;
    await stage.sleep(SECOND_US);
    t.is(await both(), 'd:0,d:2 | d:2');
    machine.skewMs = 0;
    await stage.sleep(SECOND_US);
    t.is(await both(), 'd:0,d:1,d:2 | d:0,d:1,d:2');
    await advanceTime(stage, 601_000);
    t.is(await both(), 'd:0,d:2 | d:2');
  });
});

test.serial('an expired key is an arrival, although its row no longer shows the deadline', async (t) => {
  await onCluster(1, async (stage, client) => {
    const { machine } = client;
    await client.call(...CREATE);
    await fill(client, 'd:', 2);
    await client.call('PEXPIRE', 'd:0', 100);
    t.deepEqual(await found(stage, machine), ['d:0', 'd:1']);
    const { arrivals } = indexesOn(stage, machine);
    const mark = arrivals.mark();
    // As if a full cache had reaped it.
    stubMethod(t, LocalRead.prototype, 'attempt', () => NO_VALUE);
    await stage.sleep(SECOND_US);
    t.deepEqual(await found(stage, machine), ['d:1']);
    t.deepEqual(
      arrivals.since(mark)?.map(({ key }) => key),
      ['d:0'],
    );
  });
});

test.serial('so is a key that a scan no longer finds', async (t) => {
  await onCluster(1, async (stage, client) => {
    const { machine } = client;
    await client.call(...CREATE);
    await fill(client, 'd:', 1);
    t.deepEqual(await found(stage, machine), ['d:0']);
    const { arrivals } = indexesOn(stage, machine);
    const mark = arrivals.mark();
    stubMethod(t, DirtyKeys.prototype, 'add', () => false);
    await client.call('DEL', 'd:0');
    t.deepEqual(await found(stage, machine), []);
    t.deepEqual(
      arrivals.since(mark)?.map(({ key }) => key),
      ['d:0'],
    );
  });
});

test.serial(
  'replicas that have different fields of a large hash without indexed ones have different versions',
  async (t) => {
    await onCluster(1, async (stage, client) => {
      await client.call(...CREATE);
      await client.call('HSET', 'd:0', ...fields(600));
      const index = indexOn(stage, client.machine, 'i');
      const shard = index.registered.shards.of(stage.cluster.small.cluster.addressOf('d:0'));
      const versions = new Set<unknown>();
      for (const first of ['f0', 'f1', 'f10', 'f100']) {
        await client.call('HDEL', 'd:0', first);
        await index.caughtUp();
        versions.add(index.versions.find(shard, 'd:0')?.version);
      }
      t.is(versions.size, 4);
    });
  },
);

test.serial('a new header can show an earlier first field, whose row was written before', async (t) => {
  await onCluster(3, async (stage, client) => {
    const { machines } = stage.cluster.small;
    // A round may run between the staged rows and their header.
    const { mark } = IndexFeed.prototype;
    stubMethod(t, IndexFeed.prototype, 'mark', function (this: IndexFeed, ...args) {
      mark.apply(this, args);
      void Promise.resolve().then(() => this.catchUp());
    });
    await client.call(...CREATE);
    await client.call('HSET', 'd:0', ...fields(600, 'm'));
    await client.call('HSET', 'source', ...fields(3000, 'a'), ...fields(600, 'm'));
    await stage.sleep(SECOND_US);
    await client.call('COPY', 'source', 'd:0', 'REPLACE');
    await stage.sleep(SECOND_US);
    for (const machine of machines) {
      t.deepEqual(await found(stage, machine), ['d:0']);
      t.deepEqual(indexErrors(stage, machine), []);
    }
  });
});

test.serial('a round does not wait for a scan of many hidden rows, and later rounds complete it', async (t) => {
  await onCluster(1, async (stage, client) => {
    await client.call('HSET', 'd:0', ...fields(6000));
    await client.pipeline([
      ['DEL', 'd:0'],
      ['HSET', 'd:0', ...fields(600, 'z')],
    ]);
    let pages = 0;
    const { page } = Elements.prototype;
    stubMethod(t, Elements.prototype, 'page', function (this: Elements, ...args) {
      pages++;
      return page.apply(this, args);
    });
    await client.call(...CREATE);
    const search = async () => (await client.call('FT.SEARCH', 'i', '*', 'NOCONTENT')).value;
    t.regex(JSON.stringify(await search()), /d:0/);
    t.true(pages <= 2 * FETCHES_PER_KEY_MAX, `${pages} pages were read`);
    for (let round = 0; round < 10; round++) {
      await stage.sleep(SECOND_US / 2);
      t.regex(JSON.stringify(await search()), /d:0/);
    }
    t.deepEqual(await indexOn(stage, client.machine, 'i').caughtUp(), []);
    t.deepEqual(indexErrors(stage, client.machine), []);
  });
});

test.serial(
  'a deletion before the first field causes no scan, and the name of that field counts as memory',
  async (t) => {
    await onCluster(1, async (stage, client) => {
      const long = 'b'.repeat(10_000);
      await client.call(...CREATE);
      await client.call('HSET', 'd:0', 'a', 1, long, 1, ...fields(600));
      await client.call('HDEL', 'd:0', 'a');
      await found(stage, client.machine);
      const { feed } = indexOn(stage, client.machine, 'i');
      const { bytes } = feed.keys;
      stubMethod(t, Elements.prototype, 'page', () => assert.fail('the feed has scanned the hash'));
      const row = stage.cluster.small.cluster.addressOf('d:0').element('a');
      feed.mark(row, nodeOf(client.machine).replica.inspect(row) ?? assert.fail('the tombstone is not cached'));
      t.deepEqual(await found(stage, client.machine), ['d:0']);
      await client.call('DEL', 'd:0');
      t.deepEqual(await found(stage, client.machine), []);
      t.deepEqual([bytes - feed.keys.bytes > long.length, feed.keys.firstFields.bytes], [true, 0]);
    });
  },
);

test.serial('evicted keys leave the index', async (t) => {
  await onCluster(1, async (stage, client) => {
    await client.pipeline([CREATE, ['CONFIG', 'SET', 'maxmemory', '1gb', 'maxmemory-policy', 'allkeys-lru']]);
    nodeOf(client.machine).replica.setMemoryLimit(100_000);
    for (let round = 0; round < 10; round++) await fill(client, `d:${round}:`, 100);
    await stage.sleep(3 * SECOND_US);
    const count = (await found(stage, client.machine)).length;
    t.true(nodeOf(client.machine).evictor.evicted > 0);
    t.is(count, (await client.call('DBSIZE')).value as number);
  });
});

test.serial('beyond the memory limit the largest index is freed, and it recovers when it fits again', async (t) => {
  await onCluster(1, async (stage, client) => {
    const { machine } = client;
    await client.pipeline([CREATE, ['FT.CREATE', 'small', 'PREFIX', 1, 's:', 'SCHEMA', 't', 'TAG']]);
    await Promise.all([fill(client, 'd:', 3000), fill(client, 's:', 5)]);
    await found(stage, machine);
    const [indexes, index] = [indexesOn(stage, machine), indexOn(stage, machine, 'i')];
    const limit = Math.floor(indexes.statistics().bytes * 0.7);
    await client.call('CONFIG', 'SET', 'search-maxmemory', limit);
    await stage.sleep(2 * SECOND_US);
    t.regex(`${index.error?.message}`, /^OOM index i does not fit into search-maxmemory/);
    t.like(indexes.statistics(), { overLimit: ['i'], documents: 5, building: 0 });
    t.deepEqual([index.serves(0), indexOn(stage, machine, 'small').serves(0)], [false, true]);
    t.is((await client.call('HSET', 'd:new', 't', 'blue')).value, 1);

    await client.call('CONFIG', 'SET', 'search-maxmemory', 0);
    t.is((await found(stage, machine)).length, 3001);

    await client.call('CONFIG', 'SET', 'search-maxmemory', limit);
    await client.pipeline(Array.from({ length: 2900 }, (_, at) => ['DEL', `d:${at}`]));
    await stage.until(() => index.error === undefined, 20 * SECOND_US);
    t.is((await found(stage, machine)).length, 101);
  });
});

test.serial('a strict key is unsure while its prepared write is not applied', async (t) => {
  const play = async (stage: Stage, client: Client): Promise<void> => {
    await client.call(...CREATE);
    await stage.sleep(3 * SECOND_US);
    const { machines } = stage.cluster.small;
    for (let round = 0; round < 10; round++) {
      await client.call('HSET', 'd:1', 'n', round);
      const knows = machines.map(async (machine) => {
        const index = indexOn(stage, machine, 'i');
        return (await index.caughtUp()).length > 0 || localHits(index, `@n:[${round} ${round}]`).length > 0;
      });
      t.true((await Promise.all(knows)).filter(Boolean).length >= 2);
    }
  };
  await onCluster(3, play, { strictPrefix: 'd:' });
});

test.serial('readiness, CANSTOP and a takeover wait for the indexes', async (t) => {
  let isHeld = false;
  const { scanDatabase } = ReplicaScans.prototype;
  const play = async (stage: Stage, client: Client): Promise<void> => {
    stubMethod(t, ReplicaScans.prototype, 'scanDatabase', async function (this: ReplicaScans, ...args) {
      await stage.until(() => !isHeld);
      return scanDatabase.apply(this, args);
    });
    const { cluster } = stage;
    const restarted = cluster.small.machines[1];
    const server = cluster.serverOn(client.machine);
    assert(server !== undefined);
    const operator = new Client(cluster.small.scheduler, server, () => undefined);
    const canStop = async () => `${(await operator.call('DYNAMO', 'CANSTOP')).raw}`;
    cluster.isThrottled = false;
    await fill(client, 'd:', 100);
    await client.call(...CREATE);
    await cluster.stop(restarted);
    isHeld = true;
    restarted.start();
    await stage.until(() => cluster.isHealthy);
    await stage.sleep(5 * SECOND_US);
    t.is(nodeOf(restarted).readiness.check()?.reason, 'this node is rebuilding its search indexes');
    t.regex(await canStop(), /UNSAFE/);
    isHeld = false;
    await stage.sleep(SECOND_US);
    t.deepEqual([nodeOf(restarted).readiness.check(), await canStop()], [undefined, 'OK']);

    const joiner = cluster.add();
    joiner.start();
    await stage.until(() => cluster.serverOn(joiner) !== undefined);
    const { derived, counters } = nodeOf(joiner);
    const { awaits } = derived;
    derived.awaits = () => true;
    await stage.sleep(5 * SECOND_US);
    t.is(counters.transfer_partitions_received, 0);
    derived.awaits = awaits;
    await stage.until(() => counters.transfer_partitions_received > 0);
    t.true((await found(stage, joiner)).length > 0);
  };
  await onCluster(3, play, { isElastic: true });
});
