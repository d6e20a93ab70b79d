/** Tests that expiry events agree with what jobs have seen. */
import assert from 'node:assert/strict';
import test from 'ava';
import type { LeaderSelection } from '../../../cluster/quorum/eligibility/leader-selection.js';
import { BUFFER } from '../../../cluster/storage/replica/replica.js';
import { IGNORE_RESULT } from '../../../cluster/wire/ignore-result.js';
import { SEED } from '../../run-mode.js';
import { leadersAt } from '../checkers/leaks.js';
import { call } from '../fixtures/connection.js';
import type { Command } from './client.js';
import { onHealthyCluster } from './healthy-cluster.js';
import { holdJob } from './held-job.js';
import { listenToExpiries } from './listen-to-expiries.js';
import { simulateOrder } from './order/run.js';

const MS = 1_000;

const STRING: Command[] = [['SET', 'k', 'v', 'PX', 200]];
const hashOf = (others: number): Command[] => [
  ['HSET', 'k', 'f', 'v', ...Array.from({ length: 2 * others }, (_, at) => at)],
  ['HPEXPIRE', 'k', 200, 'FIELDS', 1, 'f'],
];
const HPERSIST = ['hpersist', 'k', 'FIELDS', '1', 'f'];

/** A job locks the key before its deadline, and commits after it. If it is late, it also runs after it. */
const CASES: readonly [name: string, setUp: Command[], command: string[], isLate: boolean, events: string[]][] = [
  ['renews a key in time', STRING, ['persist', 'k'], false, []],
  ['deletes a key in time', STRING, ['del', 'k'], false, []],
  ['only reads a key', STRING, ['get', 'k'], false, ['expired']],
  ['keeps the TTL of a key', STRING, ['append', 'k', 'w'], false, ['expired']],
  ['overwrites an expired key', STRING, ['append', 'k', 'w'], true, ['expired']],
  ['renews a field in time', hashOf(1), HPERSIST, false, []],
  ['renews the only field in time', hashOf(0), HPERSIST, false, []],
  [
    'renews the only field briefly',
    hashOf(0),
    ['hpexpire', 'k', '500', 'FIELDS', '1', 'f'],
    false,
    ['expired', 'hexpired'],
  ],
  ['deletes a field in time', hashOf(1), ['hdel', 'k', 'f'], false, []],
  ['writes another field', hashOf(1), ['hset', 'k', 'g', 'w'], false, ['hexpired']],
  ['overwrites an expired field', hashOf(1), ['hset', 'k', 'f', 'w'], true, ['hexpired']],
  [
    'makes a hash large',
    hashOf(1),
    ['hset', 'k', ...Array.from({ length: 1_200 }, (_, at) => `${at}`)],
    false,
    ['hexpired'],
  ],
  ['renews a field of a large hash in time', hashOf(600), HPERSIST, false, []],
  ['deletes a large hash in time', hashOf(600), ['del', 'k'], false, []],
  [
    'deletes all fields of a large hash in time',
    hashOf(600),
    ['hdel', 'k', 'f', ...Array.from({ length: 600 }, (_, at) => `${2 * at}`)],
    false,
    [],
  ],
  ['deletes a large hash after a field has expired', hashOf(600), ['del', 'k'], true, ['hexpired']],
  ['writes another field of a large hash', hashOf(600), ['hset', 'k', 'g', 'w'], false, ['hexpired']],
  ['overwrites an expired field of a large hash', hashOf(600), ['hset', 'k', 'f', 'w'], true, ['hexpired']],
];

for (const [name, setUp, command, isLate, expected] of CASES) {
  test.serial(`a job that ${name} leads to ${expected[0] ?? 'no event'}`, async (t) => {
    await onHealthyCluster(3, SEED, async (stage) => {
      const events = await listenToExpiries(stage);
      const client = await stage.connect();
      const leader = stage.leaderOf('k');
      for (const machine of [leader, stage.origins.find((other) => other !== leader) ?? leader]) {
        await client.pipeline([['DEL', 'k'], ...setUp]);
        const first = await holdJob(isLate ? leader : machine, 'k');
        const second = isLate ? holdJob(machine, 'k') : undefined;
        await stage.sleep(1_500 * MS);
        if (second === undefined) t.deepEqual(events, []);
        await (second === undefined ? first(command) : first().then(async () => (await second)(command)));
        await stage.sleep(3_000 * MS);
        t.deepEqual(events.splice(0).sort(), expected, machine === leader ? 'at the leader' : 'with a remote lock');
      }
    });
  });
}

const largeHash = (key: string): Command => ['HSET', key, ...Array.from({ length: 1_400 }, (_, at) => `new${at}`)];
const REPLACEMENTS: Readonly<Record<string, readonly Command[]>> = {
  RENAME: [['RENAME', 'other', 'k']],
  COPY: [['COPY', 'other', 'k', 'REPLACE']],
  'a transaction': [['MULTI'], ['DEL', 'k'], largeHash('k'), ['EXEC']],
  'two commands': [['DEL', 'k'], largeHash('k')],
};

for (const [name, commands] of Object.entries(REPLACEMENTS)) {
  test.serial(`a field of a large hash does not expire once ${name} put another in its place`, async (t) => {
    await onHealthyCluster(3, SEED, async (stage) => {
      const events = await listenToExpiries(stage);
      for (const machine of stage.origins) {
        const client = await stage.connect([machine]);
        // The shorter TTLs end before the old rows are swept.
        for (const ttlMs of [40, 80, 160, 1_000]) {
          await client.pipeline([['DEL', 'k', 'other'], hashOf(700)[0], largeHash('other')]);
          await stage.sleep(2_000 * MS);
          await client.call('HPEXPIRE', 'k', ttlMs, 'FIELDS', 1, 'f');
          await client.pipeline(commands);
          await stage.sleep(3_000 * MS);
          t.deepEqual(events.splice(0), [], `${ttlMs} ms`);
        }
        await client.call('HPEXPIRE', 'k', 50, 'FIELDS', 1, 'new0');
        await stage.sleep(3_000 * MS);
        t.deepEqual(events.splice(0), ['hexpired'], 'a field of the new hash');
        await client.pipeline([largeHash('other'), ['HSETEX', 'k', 'PX', 2, 'FIELDS', 1, 'f', 'v']]);
        await stage.sleep(5 * MS);
        await client.pipeline(commands);
        await stage.sleep(3_000 * MS);
        t.deepEqual(events.splice(0), ['hexpired'], 'a field that has expired before');
      }
    });
  });
}

test.serial('a job that overwrites a key before any replica has noticed its expiry leads to one event', async (t) => {
  await onHealthyCluster(3, SEED, async (stage) => {
    const events = await listenToExpiries(stage);
    for (const machine of stage.origins) {
      await stage.callAt(machine, ['SET', 'k', 'v', 'PX', 20]);
      await stage.sleep(25 * MS);
      await (await holdJob(machine, 'k'))(['append', 'k', 'w']);
      await stage.sleep(2_000 * MS);
      t.deepEqual(events.splice(0), ['expired']);
    }
  });
});

test.serial('an expiry is announced if the leader fails while the key is locked', async (t) => {
  await onHealthyCluster(3, SEED, async (stage) => {
    const leader = stage.leaderOf('k');
    const events = await listenToExpiries(
      stage,
      stage.origins.find((other) => other !== leader),
    );
    await stage.callAt(leader, STRING[0]);
    await holdJob(leader, 'k');
    await stage.sleep(1_500 * MS);
    leader.crash('process');
    await stage.sleep(10_000 * MS);
    t.deepEqual(events, ['expired']);
  });
});

test.serial(
  'a key that expires during its commit is announced, also if a read brings its tombstone first',
  async (t) => {
    await onHealthyCluster(3, SEED, async (stage) => {
      const events = await listenToExpiries(stage);
      const leader = stage.leaderOf('k');
      const others = stage.origins.filter((other) => other !== leader);
      const finish = await holdJob(leader, 'k');
      await stage.sleep(50 * MS);
      const { network } = stage.cluster.small.cluster;
      for (const other of others) network.stall(other.host, leader.host, 50 * MS);
      const finished = finish(['set', 'k', 'v', 'PX', '1']);
      await stage.sleep(20 * MS);
      const address = leader.node?.routes.partitioner.addressOf(0, Buffer.from('k'));
      const tombstone = address && others[0].node?.replica.peek(address);
      assert(address && tombstone);
      leader.node?.replica.merge(address, tombstone, BUFFER, IGNORE_RESULT);
      await finished;
      await stage.sleep(2_000 * MS);
      t.deepEqual(events, ['expired']);
    });
  },
);

for (const [size, others] of Object.entries({ small: 1, large: 600 }))
  test.serial(`a new leader that lags announces a field of a ${size} hash only if it was not renewed`, async (t) => {
    for (const [command, expected] of [
      [HPERSIST, []],
      [['hlen', 'k'], ['hexpired']],
    ])
      for (const isLocked of [false, true])
        await onHealthyCluster(3, SEED, async (stage) => {
          const { cluster } = stage.cluster.small;
          const [leader, successor, third] = cluster.primariesOf('k', 3);
          const events = await listenToExpiries(stage, third);
          await stage.sleep(5_000 * MS);
          const client = await stage.connect([leader]);
          await client.pipeline(hashOf(others));
          await stage.sleep(10 * MS);
          for (const { host } of [leader, third]) cluster.network.stall(host, successor.host, 500 * MS);
          await client.call(...command);
          (leadersAt(successor) as LeaderSelection).setClaims(['k']);
          if (isLocked) void stage.callAt(successor, ['HSET', 'k', 'g', 'w']);
          await stage.sleep(3_000 * MS);
          t.deepEqual(events, expected, `${command[0]}${isLocked ? ', while a write waits' : ''}`);
        });
  });

test.serial('a cached hash is invalidated when one of its fields expires', async (t) => {
  await onHealthyCluster(4, SEED, async (stage) => {
    for (const machine of stage.origins) {
      await (await stage.connect()).pipeline([...hashOf(1), ['HPEXPIRE', 'k', 3_000, 'FIELDS', 1, 'f']]);
      await stage.sleep(500 * MS);
      const client = await stage.connect([machine]);
      const pushes: string[] = [];
      client.onPush = (push) => void pushes.push(`${push}`);
      await client.pipeline([
        ['HELLO', 3],
        ['CLIENT', 'TRACKING', 'ON'],
      ]);
      await client.call('HGETALL', 'k');
      await stage.sleep(2_000 * MS);
      t.deepEqual(pushes, []);
      await stage.sleep(2_000 * MS);
      t.deepEqual(pushes, ['invalidate,k']);
      client.close();
    }
  });
});

/** These races need a commit in flight at a certain moment, which only these seeds are known to reach. */
const RACES: Readonly<Record<string, Parameters<typeof simulateOrder>[0]>> = {
  'a new leader announces no expiry that the former leader has removed in time': { seed: 1_042_747 },
  'an expiry that a leader notices before it is confirmed is announced': { seed: 1_062_163 },
  'an expiry is announced if its replica becomes the leader during the referral': { seed: 196 },
  'a node that is no replica converts a hash in several steps': { seed: 1_110_571 },
  'an expiry is announced although read repair has brought its successor first': {
    seed: 2_000_382,
    orderWorkload: 'expiryEvents',
  },
  'a node that has locked a key without coming to lead it announces no expiry': {
    seed: 56,
    orderWorkload: 'advancedTime',
  },
};

for (const [title, run] of Object.entries(RACES))
  test.serial(title, async (t) => t.deepEqual((await simulateOrder(run)).violations, []));

test.serial('a large hash whose TTL passes between its write and the unlock gets its event', async (t) => {
  await onHealthyCluster(1, SEED, async (stage) => {
    const events = await listenToExpiries(stage);
    const [machine] = stage.origins;
    const { node } = machine;
    assert(node !== undefined);
    await stage.callAt(machine, hashOf(600)[0]);
    const nowMs = node.clock.nowMs.bind(node.clock);
    node.replica.onKeyWritten('sites', () => {
      node.clock.nowMs = () => nowMs() + 5;
    });
    await stage.callAt(machine, ['PEXPIRE', 'k', 2]);
    await stage.sleep(3_000 * MS);
    t.deepEqual(events, ['expired']);
  });
});

const setField = (ms: string): string[] => ['hsetex', 'k', 'FNX', 'PX', ms, 'FIELDS', '1', 'f', 'v'];
const BRIEF_WRITES: readonly [name: string, others: number, write: (ms: string) => string[]][] = [
  ['key', 0, (ms) => ['set', 'k', 'v', 'NX', 'PX', ms]],
  ['field', 1, setField],
  ['field of a large hash', 600, setField],
];

for (const [name, others, write] of BRIEF_WRITES) {
  test.serial(`a ${name} that expires within the batch that wrote it is replaced, and gets its event`, async (t) => {
    await onHealthyCluster(1, SEED, async (stage) => {
      const events = await listenToExpiries(stage);
      const [machine] = stage.origins;
      const { node } = machine;
      assert(node !== undefined);
      if (others > 0) await stage.callAt(machine, ['HSET', 'k', ...Array.from({ length: 2 * others }, (_, at) => at)]);
      const first = call(node.openSession(), ...write('2'));
      const nowMs = node.clock.nowMs.bind(node.clock);
      node.clock.nowMs = () => nowMs() + 5;
      const second = call(node.openSession(), ...write('2000'));
      t.is(await second, await first);
      await stage.sleep(12_000 * MS);
      t.is(events.length, 2);
    });
  });
}

test.serial('a transaction that sets a short field TTL commits although its loads take longer', async (t) => {
  await onHealthyCluster(5, SEED, async (stage) => {
    const keys = ['a', 'b', 'c', 'd'];
    const fields = Array.from({ length: 10_000 }, (_, at) => at);
    for (const key of keys) await stage.callAt(stage.origins[0], ['HSET', key, ...fields]);
    for (const machine of stage.origins) {
      const { value } = await (await stage.connect([machine])).multi([
        ['HSETEX', 'a', 'PX', 1, 'FIELDS', 1, 'f', 'v'],
        ...keys.slice(1).map((key): Command => ['HKEYS', key]),
      ]);
      t.true(Array.isArray(value) && value[0] === 1);
    }
  });
});
