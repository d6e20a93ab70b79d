/** What a search costs, and how it treats replicas that are slow, down or behind. */
import test, { type ExecutionContext } from 'ava';
import { HintedHandoff } from '../../../../cluster/repair/handoff/hinted-handoff.js';
import type { Partition } from '../../../../cluster/ring/slots.js';
import { Peer } from '../../../../cluster/wire/peer.js';
import { QUERY_KIND } from '../../../../cluster/wire/queries.js';
import { DocumentReads } from '../../../../server/search/coordination/document-reads.js';
import { LocalSteps } from '../../../../server/search/coordination/local-steps.js';
import { ROW } from '../../fixtures/small-cluster.js';
import { stubMethod } from '../../fixtures/stub-method.js';
import { Prng } from '../../world/prng.js';
import { itemsOf } from '../client.js';
import type { Stage } from '../stage.js';
import { beforeFirst, COUNT, DOCUMENTS, loseQueries, type Scene, SEARCH, totalOf, withIndex } from './scene.js';

const PARTITIONS = Array.from({ length: 8 }, (_, at) => at as Partition);

/** Returns the list to which the steps that nodes send are added. */
function recordSteps(t: ExecutionContext): { readonly peer: Peer; readonly body: Buffer }[] {
  const steps: { peer: Peer; body: Buffer }[] = [];
  const { query } = Peer.prototype;
  stubMethod(t, Peer.prototype, 'query', function (this: Peer, handler, body) {
    if (body[0] === QUERY_KIND.searchStep) steps.push({ peer: this, body: Buffer.from(body) });
    query.call(this, handler, body);
  });
  return steps;
}

function delayEvaluations(t: ExecutionContext, stage: Stage, us: number): void {
  const { run } = LocalSteps.prototype;
  stubMethod(t, LocalSteps.prototype, 'run', async function (this: LocalSteps, task, step) {
    if (step.name === 'evaluate') await stage.sleep(us);
    return run.call(this, task, step) as never;
  });
}

for (const [nodes, stepsMax] of [
  [1, 0],
  [3, 1],
  [9, 10],
]) {
  test.serial(`a search of a small index on ${nodes} nodes sends at most ${stepsMax} steps`, (t) =>
    withIndex(nodes, async ({ client }) => {
      const steps = recordSteps(t);
      t.is(await totalOf(client), DOCUMENTS);
      t.true(steps.length <= stepsMax, `${steps.length}`);
    }).then(() => undefined),
  );
}

test.serial('all nodes share the evaluation of a large index', async (t) => {
  await withIndex(3, async ({ client, coordinator }) => {
    Object.assign(coordinator.thresholds, { spreadCostMin: DOCUMENTS });
    const steps = recordSteps(t);
    t.is(await totalOf(client), DOCUMENTS);
    t.is(steps.length, 4);
  });
});

test.serial('a paused replica is replaced long before it counts as down, and later searches avoid it', async (t) => {
  await withIndex(5, async ({ stage, machines, client }) => {
    const steps = recordSteps(t);
    await totalOf(client, COUNT);
    machines.find(({ id }) => id === steps[0].peer.id)?.freeze(5_000_000);
    for (const limitUs of [200_000, 40_000]) {
      const startUs = stage.nowUs;
      t.is(await totalOf(client), DOCUMENTS);
      t.true(stage.nowUs - startUs < limitUs, `${stage.nowUs - startUs} µs`);
    }
  });
});

test.serial('an evaluation may take longer than the request timeout', async (t) => {
  await withIndex(5, async ({ stage, client, coordinator: { paths } }) => {
    delayEvaluations(t, stage, 3_000_000);
    const declined = paths['replica declined'];
    t.is(await totalOf(client), DOCUMENTS);
    t.true(paths['step polled'] > 0);
    t.deepEqual([paths['replica declined'], paths['late replica replaced']], [declined, 0]);
  });
});

test.serial('a search stops on all nodes when its time is up, or its client has gone', async (t) => {
  await withIndex(5, async ({ stage, client, inProgress }) => {
    delayEvaluations(t, stage, 3_000_000);
    t.is(await totalOf(client, [...SEARCH, 'TIMEOUT', 100]), 'Timeout limit was reached');
    await stage.sleep(100_000);
    t.is(inProgress(), 0);
    void client.call(...SEARCH);
    await stage.sleep(100_000);
    t.true(inProgress() > 1);
    client.close();
    await stage.sleep(100_000);
    t.is(inProgress(), 0);
  });
});

test.serial('a replica that restarts between two steps does not evaluate', async (t) => {
  await withIndex(5, async ({ stage, machines, client, coordinator: { paths } }) => {
    beforeFirst(t, 'evaluate', (targets) => {
      const victim = machines.find(({ id }) => targets.some(({ peer }) => peer?.id === id));
      victim?.crash('process');
      victim?.start();
      return stage.sleep(3_000_000);
    });
    const declined = paths['replica declined'];
    t.is(await totalOf(client), DOCUMENTS);
    t.deepEqual([paths['replica declined'], paths['replica failed']], [declined + 1, 0]);
  });
});

test.serial('a replica that loses a shard between two steps does not evaluate it', async (t) => {
  const play = async ({ stage, machines, client, coordinator }: Scene): Promise<void> => {
    Object.assign(coordinator.thresholds, { spreadCostMin: 0 });
    const rows = (): number =>
      machines.reduce((sum, { node }) => sum + (node?.replica.counts.live(0, PARTITIONS) ?? 0), 0);
    beforeFirst(t, 'evaluate', async () => {
      stage.cluster.isThrottled = false;
      const joiner = stage.cluster.add();
      joiner.start();
      await stage.until(() => rows() <= 2.5 * DOCUMENTS);
    });
    t.is(await totalOf(client, COUNT), DOCUMENTS);
  };
  await withIndex(3, play, { isElastic: true, partitionCount: PARTITIONS.length });
});

test.serial('a document is found if the merge of its replicas matches, although neither does', async (t) => {
  const play = async ({ stage, machines, client, coordinator }: Scene): Promise<void> => {
    const { network } = stage.cluster.small.cluster;
    const directions = [machines, machines.toReversed()].map(([from, to]) => [from.host, to.host] as const);
    stubMethod(t, HintedHandoff.prototype, 'note', () => undefined);
    loseQueries(t, (_peer, body) => body[0] === QUERY_KIND.treeNodes);
    for (const [from, to] of directions) network.drop(from, to, 60_000_000);
    await stage.sleep(3_000_000);
    await stage.callAt(machines[0], ['HSET', 'doc:1', 'state', 'old']);
    await stage.callAt(machines[1], ['HSET', 'doc:1', 'n', 100]);
    for (const [from, to] of directions) network.stall(from, to, 0);
    network.reset(machines[0].host, machines[1].host);
    await stage.until(() => stage.cluster.small.cluster.isFullyConnected());
    t.is(await totalOf(client, ['FT.SEARCH', 'idx', '@state:{old} @n:[100 100]', 'NOCONTENT']), 1);
    t.is(coordinator.counters.differingKeys, 1);
  };
  await withIndex(2, play, { keyspace: { ...ROW, n: 2, r: 2, w: 1 } });
});

test.serial('FT.DROPINDEX DD deletes nothing once another database has become database 0', async (t) => {
  await withIndex(3, async ({ stage, machines, client }) => {
    const other = await stage.connect([machines[0]]);
    await other.pipeline([
      ['SELECT', 1],
      ['HSET', 'doc:1', 'n', 1],
    ]);
    beforeFirst(t, 'open', () => other.call('SWAPDB', 0, 1));
    t.regex((await client.call('FT.DROPINDEX', 'idx', 'DD')).error ?? '', /^TRYAGAIN the index or its database has/);
    t.deepEqual([(await client.call('DBSIZE')).value, (await other.call('DBSIZE')).value], [1, DOCUMENTS]);
  });
});

test.serial('a search needs a quorum of its own keyspaces only, and fails without one', async (t) => {
  const play = async ({ stage, machines, client }: Scene): Promise<void> => {
    machines[1].crash('process');
    await stage.sleep(2_000_000);
    t.is(await totalOf(client), DOCUMENTS);
    machines[2].crash('process');
    t.is(await totalOf(client), 'CLUSTERDOWN 1 of 2 required replicas answered the read');
  };
  await withIndex(3, play, { unreplicatedPrefixes: ['cache:'], cacheKeyspace: { ...ROW, prefix: 'all:', r: 3, w: 1 } });
});

test.serial('a search fails if the only replica of its page dies before that is read', async (t) => {
  const play = async ({ machines, client }: Scene): Promise<void> => {
    const { read } = DocumentReads.prototype;
    stubMethod(t, DocumentReads.prototype, 'read', function (this: DocumentReads, keys) {
      machines[1].crash('process');
      return read.call(this, keys);
    });
    t.regex(`${await totalOf(client, ['FT.SEARCH', 'idx', '*', 'LIMIT', 0, DOCUMENTS])}`, /^CLUSTERDOWN /);
  };
  await withIndex(3, play, { keyspace: { ...ROW, n: 1, r: 1, w: 1 } });
});

test.serial('scores count the writes that reach the evaluator while the digests are compared', async (t) => {
  await withIndex(3, async ({ stage, machines, client, coordinator }) => {
    const scored = ['FT.SEARCH', 'idx', '@state:{new}', 'WITHSCORES', 'NOCONTENT'];
    const key = Array.from({ length: 99 }, (_, n) => `doc:x${n}`).find((each) => stage.leaderOf(each) === machines[1]);
    stage.cluster.small.cluster.network.stall(machines[1].host, machines[0].host, 30_000);
    await stage.callAt(machines[1], ['HSET', `${key}`, 'state', 'done']);
    beforeFirst(t, 'examine', () => stage.sleep(60_000));
    const [first, second] = [await client.call(...scored), await client.call(...scored)];
    t.deepEqual(first.value, second.value);
    t.deepEqual([coordinator.paths['range listed'] > 0, coordinator.counters.differingKeys], [true, 0]);
  });
});

test.serial('a search goes on with the index that has replaced its own', async (t) => {
  await withIndex(3, async ({ stage, machines, client }) => {
    const create = ['FT.CREATE', 'idx', 'PREFIX', 1, 'doc:1', 'SCHEMA', 'n', 'NUMERIC', 'state', 'TAG'];
    beforeFirst(t, 'open', async () => (await stage.connect(machines)).pipeline([['FT.DROPINDEX', 'idx'], create]));
    t.is(await totalOf(client), 11);
  });
});

test.serial('a search does without a node whose index is over its memory limit, but not without two', async (t) => {
  await withIndex(3, async ({ stage, machines, client }) => {
    const totals: unknown[] = [];
    for (const machine of machines.slice(0, 2)) {
      await stage.callAt(machine, ['CONFIG', 'SET', 'search-maxmemory', 1]);
      totals.push(await totalOf(client));
    }
    t.regex(`${totals}`, /^60,OOM index idx /);
  });
});

test.serial('a search avoids a replica that has missed many writes, instead of reading them', async (t) => {
  const count = 900;
  const play = async ({ stage, machines, client, coordinator }: Scene): Promise<void> => {
    const keys = Array.from({ length: count }, (_, n) => `doc:${n}`).filter(
      (key) => stage.leaderOf(key) === machines[1],
    );
    // The first node loses the commit records, but does not know it.
    loseQueries(t, (peer, body) => peer.id === machines[0].id && body[0] === QUERY_KIND.batch);
    await (await stage.connect([machines[1]])).pipeline(keys.map((key) => ['HSET', key, 'state', 'done']));
    t.is(await totalOf(client, COUNT), count - keys.length);
    t.is(coordinator.paths['lagging replica avoided'], 1);
    t.is(coordinator.counters.differingKeys, 0);
  };
  await withIndex(3, play, {}, count);
});

test.serial('writers that keep taking the first hits neither starve a search nor make it read the index', async (t) => {
  const count = 1_500;
  const play = async ({ stage, machines, client, coordinator }: Scene): Promise<void> => {
    let [taken, isOver] = [0, false];
    const take = async (): Promise<void> => {
      const writer = await stage.connect(machines);
      while (!isOver) await writer.call('HSET', `doc:${taken++}`, 'state', 'done');
    };
    const gets = (): number => machines.reduce((sum, { node }) => sum + (node?.counters.coordinated_gets ?? 0), 0);
    const writers = Array.from({ length: 6 }, take);
    await stage.sleep(3_000);
    const before = gets();
    const [, ...rows] = itemsOf((await client.call(...SEARCH)).value);
    isOver = true;
    t.is(rows.flat().filter((word) => word === 'new').length, 3);
    t.true(coordinator.paths['hit changed before it was read'] > 0);
    t.true(taken < count / 4 && gets() - before < count / 4, `${taken} writes, ${gets() - before} reads`);
    await Promise.all(writers);
  };
  await withIndex(3, play, {}, count);
});

test.serial('a node answers every damaged step once, and keeps nothing of it', async (t) => {
  await withIndex(5, async ({ stage, machines, client, coordinator, inProgress }) => {
    Object.assign(coordinator.thresholds, { spreadCostMin: 0 });
    const steps = recordSteps(t);
    await client.call(...SEARCH);
    await client.call('FT.INFO', 'idx');
    await client.call('FT.DROPINDEX', 'idx', 'DD');
    await client.call('FT.CREATE', 'idx', 'PREFIX', 1, 'doc:', 'SCHEMA', 'state', 'TAG', 'n', 'NUMERIC');
    await client.call(...SEARCH);
    const [random, count] = [new Prng(1), 1_500];
    let responses = 0;
    for (let left = count; left > 0; left--) {
      const { peer, body } = random.pick(steps);
      const bytes = Buffer.from(body.subarray(0, random.chance(0.9) ? body.length : 1 + random.below(body.length)));
      bytes[random.below(bytes.length)] = random.pick([0, 1, 2, 68, 69, 255]);
      if (bytes[0] < QUERY_KIND.searchStep) bytes[0] = QUERY_KIND.searchStep;
      machines.find(({ id }) => id === peer.id)?.node?.queries.dispatch(machines[0].id, bytes, () => responses++);
      await stage.sleep(100);
    }
    await stage.sleep(100_000);
    t.deepEqual([responses, inProgress()], [count, 0]);
  });
});
