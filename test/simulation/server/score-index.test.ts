/** Tests sorted sets that are read through their score index, against a model. */
import assert from 'node:assert/strict';
import test, { type ExecutionContext } from 'ava';
import { ScoreIndex } from '../../../cluster/collections/scores/score-index.js';
import { STORAGE_KIND } from '../../../cluster/storage/disk/layout.js';
import { VERSION_MIN } from '../../../cluster/wire/versions.js';
import { byMode, SEED } from '../../run-mode.js';
import { recordReads } from '../fixtures/element-reads.js';
import { ROW } from '../fixtures/small-cluster.js';
import { stubMethod } from '../fixtures/stub-method.js';
import { TEST_TIMEOUT_MS } from '../fixtures/test-timeout.js';
import type { Machine } from '../world/machine.js';
import type { Configuration } from './configuration.js';
import { onHealthyCluster } from './healthy-cluster.js';
import { SortedSetModel, type Step } from './sorted-set-model.js';
import type { Stage } from './stage.js';

const SECOND_US = 1_000_000;
const NO_MEMORY = { loadedBytesMin: 1, loadedShare: 0, fetchBytes: 256 };
const SCRIPT = `local replies = {}
  for at, words in ipairs(cjson.decode(ARGV[1])) do replies[at] = redis.call(unpack(words)) end
  return replies`;

function withoutMemory(
  nodes: number,
  seed: number,
  play: (stage: Stage) => Promise<void>,
  others?: Partial<Configuration>,
  loadedBytesMin = NO_MEMORY.loadedBytesMin,
) {
  return onHealthyCluster(
    nodes,
    seed,
    play,
    ROW,
    { ...NO_MEMORY, loadedBytesMin },
    { smallElementsMax: 8, partitionCount: 16, ...others },
  );
}

/** A job is rolled back whenever it lacks a block, while the earlier writes of its batch remain. */
async function check(stage: Stage, steps: readonly Step[], form = 'pipeline', through?: Machine[]): Promise<void> {
  const client = await stage.connect(through);
  const commands = steps.map(([command]) => command);
  const words = JSON.stringify(commands.map((command) => command.map(String)));
  const replies =
    form === 'pipeline'
      ? (await client.pipeline(commands)).map(({ raw }) => raw)
      : [(await (form === 'multi' ? client.multi(commands) : client.call('EVAL', SCRIPT, 0, words))).raw].flat();
  for (const [at, [, expected]] of steps.entries())
    assert.equal(`${replies[at] ?? ''}`, expected, `command ${at} of the ${form} ${words}: ${replies}`);
  client.close();
}

/** Returns keys that no node replicates all of. */
function keysApart({ cluster: { small } }: Stage): string[] {
  for (let at = 0; ; at++) {
    const keys = ['day', 'week', 'total'].map((period, more) => `${period}${3 * at + more}`);
    if (!small.machines.some((one) => keys.every((key) => small.cluster.primariesOf(key, 3).includes(one))))
      return keys;
  }
}

/** Returns a function that counts the rows that the nodes have scanned since this call. */
function rowsScanned(machines: readonly Machine[]): () => number {
  const reads = machines.flatMap(({ node }) => (node ? [recordReads(node.replica.elements)] : []));
  return () => reads.flat().reduce((sum, rows) => sum + rows, 0);
}

function blockNames({ disk }: Machine): string[] {
  return [...(disk?.rows.keys() ?? [])].filter((name) => name.charCodeAt(0) === STORAGE_KIND.scores);
}

async function start(stage: Stage, machine: Machine): Promise<void> {
  machine.start();
  await stage.until(() => stage.cluster.isHealthy);
}

async function indexedBoard(stage: Stage, members: number): Promise<SortedSetModel> {
  const board = new SortedSetModel('board', stage.random, 100 * members, 1_000);
  await check(stage, [board.add(members)]);
  await check(stage, [board.readAll()]);
  await stage.sleep(3 * SECOND_US);
  await check(stage, [board.readAll()]);
  return board;
}

for (let seed = SEED; seed < SEED + byMode(2, 20); seed++) {
  test.serial(`indexed sets match a model through restarts, partitions and deletions (seed ${seed})`, async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    const play = async (stage: Stage): Promise<void> => {
      const { cluster, random } = stage;
      const sets = keysApart(stage).map((key, at) => new SortedSetModel(key, random, 300, [0, 5, 500][at]));
      const work = async (): Promise<void> => {
        for (let left = 8; left > 0; left--) {
          const used = stage.someOf(sets);
          const steps = Array.from({ length: random.pick([1, 4, 12]) }, () => random.pick(used).step());
          await check(stage, steps, random.pick(['pipeline', 'multi', 'script']));
          // A new set stays loaded until its index is built.
          await stage.sleep(SECOND_US / 10);
        }
        for (const set of sets) await check(stage, [set.readAll()]);
      };
      const restart = async (machine: Machine, isClean: boolean): Promise<void> => {
        await (isClean ? cluster.stop(machine) : machine.crash('process'));
        await stage.sleep(3 * SECOND_US);
        await work();
        await start(stage, machine);
      };
      const replace = async (set: SortedSetModel, isFlush: boolean): Promise<void> => {
        await (await stage.connect()).call(...(isFlush ? ['FLUSHALL'] : ['DEL', set.key]));
        for (const each of isFlush ? sets : [set]) {
          each.scores.clear();
          await check(stage, [each.add(150)]);
        }
      };
      for (const set of sets) await check(stage, [set.add(200)]);
      for (let round = 0; round < 5; round++) {
        await work();
        const [set, event] = [random.pick(sets), (seed + round) % 5];
        if (event < 2) await restart(stage.leaderOf(set.key), event === 0);
        else await (event === 2 ? incrementOnBothSides(stage, set) : replace(set, event === 3));
      }
      await work();
      t.true(cluster.paths['score index built'] >= sets.length);
    };
    // Every other seed has memory for some blocks, but for no set.
    await withoutMemory(5, seed, play, {}, seed % 2 === 0 ? 4_000 : 1);
  });
}

/** Increments commute, so the model knows the result of the merge. */
async function incrementOnBothSides(stage: Stage, set: SortedSetModel): Promise<void> {
  const { cluster, machines } = stage.cluster.small;
  const primaries = cluster.primariesOf(set.key, 3);
  const minority = [primaries[0], machines.filter((machine) => !primaries.includes(machine))[0]];
  const majority = machines.filter((machine) => !minority.includes(machine));
  for (const { host: one } of minority) {
    for (const { host: other } of majority) {
      cluster.network.stall(one, other, 100 * SECOND_US);
      cluster.network.stall(other, one, 100 * SECOND_US);
    }
  }
  await stage.sleep(10 * SECOND_US);
  for (const side of [minority, majority]) {
    const client = await stage.connect(side);
    await client.call('ZRANGE', set.key, 0, 0);
    for (let left = 40; left > 0; left--) assert.equal((await client.call(...set.increment()[0])).error, undefined);
  }
  cluster.network.heal();
  await stage.sleep(5 * SECOND_US);
  await stage.until(() => stage.cluster.isHealthy);
}

for (const isUpgraded of [true, false]) {
  const title = isUpgraded ? 'asks a remote leader for blocks' : 'copies a remote set until all nodes are upgraded';
  test.serial(`a transaction ${title}`, async (t) => {
    const play = async (stage: Stage): Promise<void> => {
      const sets = keysApart(stage).map((key) => new SortedSetModel(key, stage.random, 10_000, 500));
      const transact = () =>
        check(
          stage,
          sets.flatMap((set) => [set.increment(), set.readAll()]),
          'multi',
          [stage.focus],
        );
      for (const set of sets) await check(stage, [set.add(200)]);
      for (let left = 3; left > 0; left--) await transact();
      const scanned = rowsScanned(stage.cluster.small.machines);
      await transact();
      t.is(scanned() === 0, isUpgraded);
    };
    await withoutMemory(5, SEED, play, isUpgraded ? {} : { protocolVersionMax: VERSION_MIN });
  });
}

/** Makes the builds wait until the returned function is called. */
function stallBuilds(t: ExecutionContext): () => void {
  let resume = (): void => undefined;
  const stall = new Promise<void>((resolve) => {
    resume = resolve;
  });
  const { build } = ScoreIndex.prototype;
  stubMethod(t, ScoreIndex.prototype, 'build', function (this: ScoreIndex, pages) {
    async function* stalled(): AsyncGenerator<readonly string[]> {
      await stall;
      yield* pages;
    }
    return build.call(this, stalled());
  });
  return resume;
}

/** Creates sets that no node has loaded or indexed. */
async function unindexedSets(stage: Stage, ...keys: string[]): Promise<void> {
  const client = await stage.connect();
  for (const key of keys) {
    await client.call('ZADD', key, ...Array.from({ length: 400 }, (_, at) => [at, `m${at}`]).flat());
    // The first command after a set has become large always loads it.
    await client.call('ZCARD', key);
  }
  await stage.sleep(SECOND_US);
}

for (const nodes of [1, 5]) {
  test.serial(`other clients keep using a sorted set while queries wait for its index (${nodes} nodes)`, async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    await withoutMemory(nodes, SEED, async (stage) => {
      const { machines } = stage.cluster.small;
      await unindexedSets(stage, 'z');
      const resume = stallBuilds(t);
      const queries: Promise<void>[] = [];
      let answered = 0;
      const ask = (through: Machine, form: string, ...steps: Step[]): void =>
        void queries.push(check(stage, steps, form, [through]).finally(() => answered++));
      for (const [at, machine] of machines.entries()) {
        const own = `own${at}`;
        ask(machine, 'pipeline', [['ZRANGE', 'z', 0, 0], 'm0']);
        ask(machine, 'pipeline', [['ZREMRANGEBYSCORE', 'z', 100 + at, 100 + at], '1']);
        ask(machine, 'script', [['ZCOUNT', 'z', 10, 19], '10']);
        ask(machine, 'multi', [['INCR', own], '1'], [['ZRANK', 'z', 'm7'], '7']);
        // The failed attempts must leave no increment, and the last command must not overtake the query.
        const [member, score] = [`m${200 + at}`, 1_200 + at];
        ask(
          machine,
          'pipeline',
          [['ZINCRBY', 'z', 1_000, member], `${score}`],
          [['ZRANGEBYSCORE', 'z', score, score], member],
          [['ZREM', 'z', member], '1'],
        );
        const client = await stage.connect([machine]);
        const scripts = ["return redis.call('zrank', KEYS[1], 'm7')", "return redis.call('zscore', KEYS[1], 'm7')"];
        const replies = client.pipeline(scripts.map((script) => ['EVAL', script, 1, 'z']));
        queries.push(replies.then((all) => assert.equal(`${all.map(({ raw }) => raw)}`, '7,7')));
      }
      await stage.sleep(SECOND_US);
      for (const [at, machine] of machines.entries()) {
        const client = await stage.connect([machine]);
        const startUs = stage.nowUs;
        await client.call('EVAL', "redis.call('zadd', KEYS[1], 5000, ARGV[1])", 1, 'z', `eval${at}`);
        for (const form of ['pipeline', 'multi', 'script'])
          await check(stage, [[['ZADD', 'z', 5_000, form + at], '1']], form, [machine]);
        t.true(stage.nowUs - startUs < SECOND_US);
      }
      // Longer than any other conflict is retried.
      await stage.sleep(70 * SECOND_US);
      t.is(answered, 0);
      resume();
      await Promise.all(queries);
      await check(stage, [
        [['ZCOUNT', 'z', 5_000, 5_000], `${4 * nodes}`],
        [['ZCOUNT', 'z', '-inf', '+inf'], `${400 + 2 * nodes}`],
      ]);
    });
  });
}

test.serial('a query locks out the writers of a sorted set once they have cut a build short', async (t) => {
  await withoutMemory(3, SEED, async (stage) => {
    await unindexedSets(stage, 'z', 'next');
    const resume = stallBuilds(t);
    const [reader, writer] = [await stage.connect(), await stage.connect()];
    const query = reader.call('ZRANGE', 'z', 0, 0);
    await stage.sleep(SECOND_US);
    await writer.call('RENAME', 'next', 'z');
    await writer.call('ZCARD', 'z');
    await stage.sleep(SECOND_US);
    const deletion = writer.call('DEL', 'z');
    await stage.sleep(SECOND_US);
    t.is(await Promise.race([deletion, stage.sleep(1).then(() => 'waiting')]), 'waiting');
    resume();
    t.deepEqual([(await query).error, (await deletion).raw], [undefined, 1]);
  });
});

test.serial('the next leader has the index of a large set before it takes over', async (t) => {
  await withoutMemory(3, SEED, async (stage) => {
    const board = await indexedBoard(stage, 1_000);
    await stage.sleep(15 * SECOND_US);
    for (let left = 30; left > 0; left--) await check(stage, [board.step()]);
    const scanned = rowsScanned(stage.cluster.small.cluster.primariesOf(board.key, 2));
    stage.leaderOf(board.key).crash('process');
    await stage.sleep(2 * SECOND_US);
    await check(stage, [board.readAll()]);
    t.is(scanned(), 0);
  });
});

test.serial('an index survives a clean restart, is rebuilt after a crash, and is deleted with its set', async (t) => {
  await withoutMemory(3, SEED, async (stage) => {
    const { cluster } = stage;
    const board = await indexedBoard(stage, 1_200);
    const leader = stage.leaderOf(board.key);
    for (const isClean of [true, true, false]) {
      for (let left = 20; left > 0; left--) await check(stage, [board.step()]);
      await (isClean ? cluster.stop(leader) : leader.crash('process'));
      await stage.sleep(3 * SECOND_US);
      for (let left = 20; left > 0; left--) await check(stage, [board.step()]);
      await start(stage, leader);
      await stage.sleep(30 * SECOND_US);
      await check(stage, [board.readAll()]);
      t.is(leader.node?.paths['score index built'], Number(!isClean));
    }
    await check(stage, [[['DEL', board.key], '1']]);
    await stage.sleep(60 * SECOND_US);
    t.deepEqual(cluster.small.machines.flatMap(blockNames), []);
  });
});
