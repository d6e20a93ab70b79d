/** Tests that commands with many keys cost requests per leader, not per key. */

import test from 'ava';
import { READS_RESPONSE_BYTES_MAX } from '../../../cluster/routing/limits.js';
import { VERSION_MAX } from '../../../cluster/wire/versions.js';
import { ROW } from '../fixtures/small-cluster.js';
import type { Command } from './client.js';
import { countFrames } from './frame-count.js';
import { onHealthyCluster } from './healthy-cluster.js';
import type { Stage } from './stage.js';

/** A longer `MGET` is sent in steps, which bounds the memory for its values. */
const KEYS = 120;
const STALL_US = 300_000;

interface Load {
  readonly prepare?: Command[];
  readonly commands: Command[];
  readonly replies: unknown[];
}

const keysOf = (prefix: string, count: number): string[] => Array.from({ length: count }, (_, at) => `${prefix}:${at}`);
const setAll = (keys: readonly string[]): Command[] => [['MSET', ...keys.flatMap((key) => [key, key])]];
const counting = (name: string) => (keys: string[]) => ({ commands: [[name, ...keys]], replies: [keys.length] });
const connect = (stage: Stage) => stage.connect([stage.cluster.small.machines[0]]);

const READS: Readonly<Record<string, (keys: string[]) => Load>> = {
  MGET: (keys) => ({ commands: [['MGET', ...keys]], replies: [keys] }),
  EXISTS: counting('EXISTS'),
  TOUCH: counting('TOUCH'),
  'JSON.MGET': (keys) => ({
    prepare: keys.map((key, at) => ['JSON.SET', key, '$', at]),
    commands: [['JSON.MGET', ...keys, '.']],
    replies: [keys.map((_, at) => `${at}`)],
  }),
};
const OTHERS: Readonly<Record<string, (keys: string[]) => Load>> = {
  'pipelined GET': (keys) => ({ commands: keys.map((key) => ['GET', key]), replies: keys }),
  DEL: counting('DEL'),
  UNLINK: counting('UNLINK'),
  MSET: (keys) => ({ commands: setAll(keys), replies: ['OK'] }),
};

for (const nodes of [3, 12]) {
  test.serial(`commands with many keys send one request per leader on ${nodes} nodes`, async (t) => {
    const count = countFrames(t);
    await onHealthyCluster(nodes, nodes, async (stage) => {
      const client = await connect(stage);
      for (const [name, load] of Object.entries({ ...READS, ...OTHERS })) {
        const keys = keysOf(name, KEYS);
        const { prepare = setAll(keys), commands, replies } = load(keys);
        await client.pipeline(prepare);
        await stage.sleep(300_000);
        const before = { ...count };
        const values = (await client.pipeline(commands)).map(({ value }) => value);
        t.deepEqual(values, replies, name);
        const [frames, forwarded] = [count.frames - before.frames, count.forwarded - before.forwarded];
        t.log(`${name}: ${forwarded} forwarded requests, ${frames} frames`);
        // A transaction locks and unlocks.
        t.true(forwarded <= (name === 'MSET' ? 2 : 1) * (nodes - 1), name);
        // A coordinator without a lease sends one check to each of a few replicas.
        if (name in READS) t.true(frames <= (nodes === 3 ? 4 : 14 * nodes), name);
      }
    });
  });
}

test.serial('leaders with leases answer an MGET alone', async (t) => {
  const [nodes, rounds] = [12, 50];
  const count = countFrames(t);
  const play = async (stage: Stage): Promise<void> => {
    const client = await connect(stage);
    const keys = keysOf('key', 60);
    await client.pipeline(setAll(keys));
    for (const startUs = stage.nowUs; stage.nowUs < startUs + 150_000;) await client.call('MGET', ...keys);
    const before = count.frames;
    for (let round = 0; round < rounds; round++) t.deepEqual((await client.call('MGET', ...keys)).value, keys);
    const frames = (count.frames - before) / rounds;
    t.log(`${frames} frames`);
    t.true(frames < 4 * nodes);
  };
  await onHealthyCluster(nodes, 1, play, { ...ROW, hasLeases: true });
});

test.serial('values that do not fit in one response are fetched one by one', async (t) => {
  await onHealthyCluster(5, 1, async (stage) => {
    const client = await connect(stage);
    const { cluster } = stage.cluster.small;
    const tag = keysOf('tag', 100).find((name) => !cluster.primariesOf(name, 3).includes(client.machine));
    const keys = keysOf(`{${tag}}`, 10);
    const values = keys.map((key) => key.padEnd(READS_RESPONSE_BYTES_MAX / 8, '.'));
    for (const [at, key] of keys.entries()) await client.call('SET', key, values[at]);
    t.true(`${(await client.call('MGET', ...keys)).value}` === `${values}`);
  });
});

test.serial('a read with R = 1 does not wait for the stalled quorum of a read that is forwarded with it', async (t) => {
  const play = async (stage: Stage): Promise<void> => {
    const client = await connect(stage);
    const { cluster } = stage.cluster.small;
    const tag = keysOf('tag', 100).find((name) => !cluster.primariesOf(name, 3).includes(client.machine));
    const keys = [`cache:{${tag}}`, `{${tag}}`];
    await client.pipeline(keys.map((key) => ['SET', key, key]));
    for (const machine of cluster.primariesOf(keys[0], 3).slice(1)) machine.freeze(STALL_US);
    const [cached, other] = await client.pipeline(keys.map((key) => ['GET', key]));
    t.deepEqual([cached.value, other.value], keys);
    t.true(cached.endedUs < other.endedUs - STALL_US / 2);
  };
  await onHealthyCluster(5, 1, play, ROW, {}, { cacheKeyspace: { ...ROW, prefix: 'cache:', r: 1, w: 1 } });
});

test.serial('reads are forwarded one by one until the upgrade is finalized', async (t) => {
  const count = countFrames(t);
  const play = async (stage: Stage): Promise<void> => {
    const client = await connect(stage);
    const keys = keysOf('key', 60);
    await client.pipeline(setAll(keys));
    const before = count.forwarded;
    t.deepEqual((await client.call('MGET', ...keys)).value, keys);
    const { cluster } = stage.cluster.small;
    const remote = keys.filter((key) => !cluster.primariesOf(key, 3).includes(client.machine));
    t.true(count.forwarded - before >= remote.length);
  };
  await onHealthyCluster(5, 1, play, ROW, {}, { protocolVersionMax: VERSION_MAX - 1 });
});
