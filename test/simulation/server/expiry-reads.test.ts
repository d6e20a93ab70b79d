/** Tests that reads and jobs on all nodes agree with a key's leader about when the key or a field expires. */
import assert from 'node:assert/strict';
import test from 'ava';
import { Batch } from '../../../cluster/executor/batch.js';
import type { TransactionBody } from '../../../cluster/executor/keys.js';
import { EXPIRING_ROWS_BYTES_MAX } from '../../../cluster/executor/limits.js';
import { toRead } from '../../../cluster/executor/locked-key.js';
import { Elements } from '../../../cluster/storage/replica/elements.js';
import { SEED } from '../../run-mode.js';
import { call } from '../fixtures/connection.js';
import { ROW } from '../fixtures/small-cluster.js';
import { stubMethod } from '../fixtures/stub-method.js';
import type { Machine } from '../world/machine.js';
import { advanceTime } from './advances.js';
import { type Command, itemsOf, type Reply } from './client.js';
import { onHealthyCluster } from './healthy-cluster.js';
import { holdJob } from './held-job.js';
import type { Stage } from './stage.js';

const MS = 1_000;
const SENT = 'read near a deadline, sent to the leader';
const AS_JOB = 'read near a deadline, as a job';

function otherThan(stage: Stage, leader: Machine): Machine {
  return stage.cluster.small.machines.find((machine) => machine !== leader) ?? leader;
}

async function onAll(stage: Stage, command: Command): Promise<unknown[]> {
  const replies = await Promise.all(stage.cluster.small.machines.map((machine) => stage.callAt(machine, command)));
  return replies.map(({ value, error }) => error ?? value);
}

/** Waits until the nodes have compared their clocks. */
async function skew(stage: Stage, machine: Machine, ms: number): Promise<void> {
  machine.skewMs += ms;
  await stage.sleep(6_000 * MS);
}

const SET: Command[] = [['SET', 'k', 'v', 'PX', 200]];
const HASH: Command[] = [
  ['HSET', 'k', 'f', 'v', 'g', 'w'],
  ['HPEXPIRE', 'k', 200, 'FIELDS', 1, 'f'],
];
const RENEWALS: readonly [name: string, setUp: Command[], renewal: string[], read: Command, seen: unknown][] = [
  ['string', SET, ['persist', 'k'], ['GET', 'k'], 'v'],
  ['string among others', SET, ['pexpire', 'k', '60000'], ['MGET', 'k', 'other'], ['v', null]],
  [
    'counter',
    [
      ['INCR', 'k'],
      ['PEXPIRE', 'k', 200],
    ],
    ['persist', 'k'],
    ['GET', 'k'],
    '1',
  ],
  [
    'set',
    [
      ['SADD', 'k', 'a', 'b'],
      ['PEXPIRE', 'k', 200],
    ],
    ['persist', 'k'],
    ['SCARD', 'k'],
    2,
  ],
  [
    'large set',
    [
      ['SADD', 'k', ...Array.from({ length: 600 }, (_, at) => at)],
      ['PEXPIRE', 'k', 200],
    ],
    ['persist', 'k'],
    ['SCARD', 'k'],
    600,
  ],
  ['field', HASH, ['hpersist', 'k', 'FIELDS', '1', 'f'], ['HGET', 'k', 'f'], 'v'],
  [
    'field of a hash that is sent as a patch',
    [['HSET', 'k', ...Array.from({ length: 400 }, (_, at) => `text${at}`)], ...HASH, ['PEXPIRE', 'k', 250]],
    ['persist', 'k'],
    ['HLEN', 'k'],
    201,
  ],
];

for (const [name, setUp, renewal, read, seen] of RENEWALS) {
  test.serial(`no read misses a ${name} that a job renews in time but commits late`, async (t) => {
    for (const [nodes, isAtLeader] of [
      [1, true],
      [4, true],
      [4, false],
    ] as const) {
      await onHealthyCluster(nodes, SEED, async (stage) => {
        const leader = stage.leaderOf('k');
        await (await stage.connect([leader])).pipeline(setUp);
        const finish = await holdJob(isAtLeader ? leader : otherThan(stage, leader), 'k');
        await stage.sleep(300 * MS);
        const reads = onAll(stage, read);
        // Long enough for every replica's sweep to strip the value.
        await stage.sleep(6_000 * MS);
        await finish(renewal);
        for (const value of [...(await reads), ...(await onAll(stage, read))]) t.deepEqual(value, seen);
      });
    }
  });
}

for (const aheadMs of [-200, 200]) {
  test.serial(`a key expires by its leader's clock for a node that is ${aheadMs} ms ahead`, async (t) => {
    await onHealthyCluster(3, SEED, async (stage) => {
      const leader = stage.leaderOf('k');
      const other = otherThan(stage, leader);
      await skew(stage, other, aheadMs);
      await stage.callAt(leader, ['SET', 'k', 'v', 'PX', 500]);
      await stage.sleep(400 * MS);
      t.deepEqual(await onAll(stage, ['GET', 'k']), ['v', 'v', 'v']);
      await stage.sleep(150 * MS);
      t.deepEqual(await onAll(stage, ['GET', 'k']), [null, null, null]);
    });
  });
}

test.serial('a job on a node with a slow clock does not revive a key that has expired', async (t) => {
  await onHealthyCluster(3, SEED, async (stage) => {
    const leader = stage.leaderOf('k');
    const other = otherThan(stage, leader);
    await skew(stage, other, -200);
    await (await stage.connect([leader])).pipeline(HASH);
    await stage.sleep(250 * MS);
    t.is((await stage.callAt(leader, ['HGET', 'k', 'f'])).value, null);
    t.deepEqual(await (await holdJob(other, 'k'))(['hpersist', 'k', 'FIELDS', '1', 'f']), [':-2']);
  });
});

test.serial('a key that a job on a node with a fast clock saw as expired stays expired', async (t) => {
  await onHealthyCluster(3, SEED, async (stage) => {
    const leader = stage.leaderOf('k');
    const other = otherThan(stage, leader);
    await skew(stage, other, 200);
    await stage.callAt(leader, ['SET', 'k', 'v', 'PX', 100]);
    t.deepEqual(await (await holdJob(other, 'k'))(['get', 'k']), ['']);
    t.is((await stage.callAt(leader, ['GET', 'k'])).value, null);
  });
});

test.serial('a job does not revive an undeclared field that has expired since the job began', async (t) => {
  for (const nodes of [1, 3]) {
    await onHealthyCluster(nodes, SEED, async (stage) => {
      for (const machine of stage.cluster.small.machines) {
        await (await stage.connect()).pipeline(HASH);
        const finish = await holdJob(machine, 'declared');
        await stage.sleep(300 * MS);
        t.is((await stage.callAt(machine, ['HGET', 'k', 'f'])).value, null);
        t.deepEqual(await finish(['hpersist', 'k', 'FIELDS', '1', 'f']), [':-2']);
      }
    });
  }
});

test.serial('only a read near a deadline asks the leader, which answers without a job, and only once', async (t) => {
  await onHealthyCluster(3, SEED, async (stage) => {
    const leader = stage.leaderOf('k');
    await stage.callAt(leader, ['SET', 'k', 'v', 'PX', 2_000]);
    await onAll(stage, ['GET', 'k']);
    t.is(stage.cluster.paths[SENT], 0);
    await stage.sleep(2_100 * MS);
    for (let round = 0; round < 3; round++) await onAll(stage, ['GET', 'k']);
    t.like(stage.cluster.paths, { [SENT]: 2, [AS_JOB]: 0 });
  });
});

test.serial('an expired key can be read while its leader is down', async (t) => {
  await onHealthyCluster(3, SEED, async (stage) => {
    const leader = stage.leaderOf('k');
    await stage.callAt(leader, SET[0]);
    await stage.sleep(300 * MS);
    leader.crash('process');
    t.like(await stage.callAt(otherThan(stage, leader), ['GET', 'k']), { value: null, error: undefined });
  });
});

test.serial('a cache keeps the tombstone of an expired key while a job may renew it', async (t) => {
  for (const isAtLeader of [true, false]) {
    await onHealthyCluster(4, SEED, async (stage) => {
      await onAll(stage, ['CONFIG', 'SET', 'maxmemory', '1gb', 'maxmemory-policy', 'allkeys-lru']);
      await stage.sleep(20_000 * MS);
      const leader = stage.leaderOf('k');
      await stage.callAt(leader, SET[0]);
      const finish = await holdJob(isAtLeader ? leader : otherThan(stage, leader), 'k');
      await stage.sleep(6_000 * MS);
      const reads = onAll(stage, ['GET', 'k']);
      await stage.sleep(500 * MS);
      t.deepEqual(await finish(['persist', 'k']), [':1']);
      for (const value of [...(await reads), ...(await onAll(stage, ['GET', 'k']))]) t.is(value, 'v');
    });
  }
});

test.serial('a script that needs a new key in each run ends although fields keep expiring', async (t) => {
  await onHealthyCluster(3, SEED, async (stage) => {
    const { machines, network } = stage.cluster.small.cluster;
    for (const one of machines)
      for (const other of machines) if (one !== other) network.setDistance(one.host, other.host, 2 * MS);
    const leader = stage.leaderOf('k');
    const tag = [...'abcdefghij'].find((each) => stage.leaderOf(each) !== leader);
    const client = await stage.connect([leader]);
    const fill = "for i = 1, 400 do redis.call('hsetex', KEYS[1], 'PX', 2 * i, 'FIELDS', 1, i, i) end";
    await client.call('EVAL', fill, 1, 'k');
    const log = `redis.call('set', '{${tag}}' .. redis.call('time')[2], 1) return redis.call('hlen', KEYS[1])`;
    t.true(Number((await client.call('EVAL', log, 1, 'k')).value) > 300);
  });
});

test.serial('a read does not wait for a job that began after the deadline', async (t) => {
  for (const nodes of [1, 4]) {
    await onHealthyCluster(nodes, SEED, async (stage) => {
      for (const machine of stage.cluster.small.machines) {
        await (await stage.connect()).pipeline(HASH);
        await stage.sleep(300 * MS);
        const finish = await holdJob(machine, 'k');
        const values = await stage.within(1_000 * MS, onAll(stage, ['HMGET', 'k', 'f', 'g']));
        t.deepEqual(values, Array(nodes).fill([null, 'w']));
        await finish();
      }
    });
  }
});

test.serial('a job that reruns to load elements sees a large hash at the same instant as its other keys', async (t) => {
  await onHealthyCluster(3, SEED, async (stage) => {
    const leader = stage.leaderOf('k');
    const numbers = Array.from({ length: 3_000 }, (_, at) => at);
    await stage.callAt(leader, ['HSET', 'k', 'f', 'v', ...numbers]);
    await stage.callAt(leader, ['HSET', '{k}small', 'f', 'v', 'g', 'w']);
    await stage.callAt(leader, ['RPUSH', '{k}list', ...numbers]);
    const expire = "for _, key in ipairs(KEYS) do redis.call('hpexpire', key, 200, 'FIELDS', 1, 'f') end";
    await stage.callAt(leader, ['EVAL', expire, 2, 'k', '{k}small']);
    const finish = await holdJob(otherThan(stage, leader), 'k', '{k}small', '{k}list');
    await stage.sleep(300 * MS);
    const [large, small] = await finish(
      ['HEXISTS', 'k', 'f'],
      ['HEXISTS', '{k}small', 'f'],
      ['LINDEX', '{k}list', '1500'],
    );
    t.regex(large, /^:[01]$/);
    t.is(large, small);
  });
});

test.serial('a job that locks a key after a deadline does not see the field in a large hash', async (t) => {
  await onHealthyCluster(3, SEED, async (stage) => {
    const leader = stage.leaderOf('k');
    const numbers = Array.from({ length: 3_000 }, (_, at) => at);
    await stage.callAt(leader, ['HSET', 'k', 'f', 'v', ...numbers]);
    await stage.callAt(leader, ['HSET', '{k}small', 'f', 'v', 'g', 'w']);
    await stage.callAt(leader, ['RPUSH', '{k}list', ...numbers]);
    const expire = "for _, key in ipairs(KEYS) do redis.call('hpexpire', key, 200, 'FIELDS', 1, 'f') end";
    await stage.callAt(leader, ['EVAL', expire, 2, 'k', '{k}small']);
    const finish = await holdJob(otherThan(stage, leader), 'k', '{k}small');
    await stage.sleep(300 * MS);
    const replies = await finish(['HEXISTS', 'k', 'f'], ['HEXISTS', '{k}small', 'f'], ['LLEN', '{k}list']);
    t.deepEqual(replies, [':0', ':0', ':3000']);
  });
});

for (const nodes of [1, 3]) {
  test.serial(`each job of a batch sees a large hash at its own instant, with ${nodes} nodes`, async (t) => {
    await onHealthyCluster(nodes, SEED, async (stage) => {
      const leader = stage.leaderOf('k');
      assert(leader.node !== undefined);
      const { clock } = leader.node;
      const session = leader.node.openSession();
      const names = ['k', '{k}small'];
      await stage.callAt(leader, ['HSET', 'k', 'f', 'v', ...Array.from({ length: 3_000 }, (_, at) => at)]);
      await stage.callAt(leader, ['HSET', '{k}small', 'f', 'v', 'g', 'w']);
      const expire = "for _, key in ipairs(KEYS) do redis.call('hpexpire', key, 100, 'FIELDS', 1, 'f') end";
      await stage.callAt(leader, ['EVAL', expire, 2, ...names]);
      const keys = names.map((name) => toRead(session.addressOf(0, Buffer.from(name))));
      // Simulated time does not advance within a batch.
      let spentMs = 0;
      const nowMs = clock.nowMs.bind(clock);
      clock.nowMs = () => nowMs() + spentMs;
      const look = (): Promise<string[]> =>
        new Promise((resolve) => {
          let replies: Promise<string>[] = [];
          const run: TransactionBody = (tx, end) => {
            replies = names.map((name) => call(tx, 'HEXISTS', name, 'f'));
            spentMs += 10;
            end();
          };
          session.transact(keys, run, () => resolve(Promise.all(replies)), true);
        });
      const seen = await Promise.all(Array.from({ length: 20 }, look));
      for (const [large, small] of seen) t.is(large, small);
      t.deepEqual(await look(), [':0', ':0']);
    });
  });
}

test.serial('a large hash whose fields have all expired takes a write of another type', async (t) => {
  await onHealthyCluster(3, SEED, async (stage) => {
    stage.checksErrors = false;
    const client = await stage.connect(stage.cluster.small.machines);
    const fields = Array.from({ length: 600 }, (_, at) => `f${at}`);
    const writes: Command[] = [
      ['JSON.SET', 'json', '$', '{}'],
      ['SADD', 'set', 'a'],
      ['RPUSH', 'list', 'a'],
    ];
    for (const write of writes) {
      const [, key] = write;
      await client.call('HSET', key, ...fields.flatMap((field) => [field, 'v']));
      await client.call('HPEXPIRE', key, 100, 'FIELDS', fields.length, ...fields);
      t.regex(`${(await client.call(...write)).error}`, /wrong/i);
      await stage.sleep(100 * MS);
      t.is((await client.call(...write)).error, undefined);
      t.regex(`${(await client.call('HLEN', key)).error}`, /WRONGTYPE/);
    }
  });
});

test.serial('a command of another type does not load a hash of long fields', async (t) => {
  await onHealthyCluster(3, SEED, async (stage) => {
    stage.checksErrors = false;
    const leader = stage.leaderOf('k');
    const client = await stage.connect([otherThan(stage, leader)]);
    for (let at = 0; at < 40; at++) await client.call('HSET', 'k', `f${at}`, 'v'.repeat(50_000));
    await stage.cluster.stop(leader);
    leader.start();
    await stage.sleep(30_000 * MS);
    t.is((await client.call('HLEN', 'k')).value, 40);
    const { read } = Elements.prototype;
    let bytes = 0;
    stubMethod(t, Elements.prototype, 'read', async function (this: Elements, ...args) {
      const rows = await read.apply(this, args);
      for (const { object } of rows) bytes += object.length;
      return rows;
    });
    t.regex(`${(await client.call('SADD', 'k', 'a')).error}`, /WRONGTYPE/);
    t.true(bytes < EXPIRING_ROWS_BYTES_MAX, `${bytes} bytes were read`);
  });
});

test.serial('no read misses a strict key that is renewed just in time', async (t) => {
  const play = async (stage: Stage): Promise<void> => {
    const { machines, network } = stage.cluster.small.cluster;
    for (const one of machines)
      for (const other of machines) if (one !== other) network.setDistance(one.host, other.host, 2 * MS);
    const [writer, ...readers] = await Promise.all([0, 0, 1, 2].map((at) => stage.connect([machines[at]])));
    const outcomes = new Set<unknown>();
    for (let waitMs = 160; waitMs < 200; waitMs++) {
      await writer.pipeline(SET);
      await stage.sleep(waitMs * MS);
      const reads = readers.map(async (reader) => {
        const values: unknown[] = [];
        while (values.length < 5) values.push((await reader.call('GET', 'k')).value);
        return values;
      });
      await stage.sleep(stage.random.below(10 * MS));
      const { value } = await writer.call('PERSIST', 'k');
      const values = (await Promise.all(reads)).flat();
      if (value === 1) t.false(values.includes(null), `after ${waitMs} ms`);
      outcomes.add(value);
    }
    t.is(outcomes.size, 2, 'some renewals are in time, and some are late');
  };
  await onHealthyCluster(3, SEED, play, ROW, {}, { hasExactClocks: true, strictPrefix: 'k' });
});

test.serial('a plain command that loads a large hash sees its fields and their TTLs at one instant', async (t) => {
  await onHealthyCluster(3, SEED, async (stage) => {
    const leader = stage.leaderOf('k');
    await stage.callAt(leader, ['HSET', 'k', 'f', 'v', ...Array.from({ length: 3_000 }, (_, at) => at)]);
    await stage.callAt(leader, ['HEXPIRE', 'k', 600, 'FIELDS', 1, 'f']);
    await stage.cluster.stop(leader);
    leader.start();
    await stage.sleep(30_000 * MS);
    const { load } = Batch.prototype;
    stubMethod(t, Batch.prototype, 'load', async function (this: Batch, ...args) {
      const failure = await load.apply(this, args);
      void advanceTime(stage, 3_600_000);
      await stage.sleep(20 * MS);
      return failure;
    });
    const { value } = await stage.callAt(leader, ['HSETEX', 'k', 'FXX', 'EX', 600, 'FIELDS', 1, 'f', 'w']);
    t.true(stage.advances.length > 0);
    t.is((await stage.callAt(leader, ['HGET', 'k', 'f'])).value, null, `HSETEX has returned ${value}`);
  });
});

test.serial('a command that waits for a read near a deadline does not run at the time of that read', async (t) => {
  const play = async (stage: Stage): Promise<void> => {
    const { machines, network } = stage.cluster.small.cluster;
    for (const one of machines)
      for (const other of machines) if (one !== other) network.setDistance(one.host, other.host, 20 * MS);
    const origin = otherThan(stage, stage.leaderOf('k'));
    const [reader, observer] = [await stage.connect([origin]), await stage.connect([origin])];
    const usOf = ({ value }: Reply): number =>
      itemsOf(value).reduce<number>((sum, part) => sum * 1e6 + Number(part), 0);
    for (let waitMs = 0; waitMs < 200; waitMs += 10) {
      await reader.pipeline(SET);
      await stage.sleep(200 * MS);
      const read = reader.call('GET', 'k');
      await stage.sleep(waitMs * MS);
      const beforeUs = usOf(await observer.call('TIME'));
      const [, time] = await reader.pipeline([['INFO', 'server'], ['TIME']]);
      t.true(usOf(time) >= beforeUs, `after ${waitMs} ms`);
      await read;
    }
  };
  for (const strict of [{}, { strictPrefix: 'k' }])
    await onHealthyCluster(3, SEED, play, ROW, {}, { hasExactClocks: true, ...strict });
});
