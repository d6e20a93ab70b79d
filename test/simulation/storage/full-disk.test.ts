/** Scripted scenarios: a node's disk is nearly full, so it rejects writes that need more space. */
import test from 'ava';
import { appendUpdate, setRangeUpdate } from '../../../cluster/updates/string-operations.js';
import { leadersAt } from '../checkers/leaks.js';
import { call } from '../fixtures/connection.js';
import { read } from '../fixtures/read-siblings.js';
import { DISK_FULL } from '../fixtures/reply-text.js';
import { add, put, Scenario } from '../fixtures/scenario.js';
import { ROW } from '../fixtures/small-cluster.js';
import { TEST_TIMEOUT_MS } from '../fixtures/test-timeout.js';
import type { Machine } from '../world/machine.js';

test.serial(
  'a write that needs space runs exactly once on another node when the disk of its leader is full',
  async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    const scenario = await Scenario.begin([ROW], 3);
    const [full, other] = scenario.machines;
    if (full === undefined || other === undefined) throw new Error('there are too few machines');
    const increment = { kind: 'increment', by: { units: 99n, scale: 0 }, isFloat: false } as const;
    for (const machine of [full, other]) {
      const [list, hash, text, count] = Array.from({ length: 4 }, () => scenario.keyLedBy(full));
      await scenario.run(other, 'RPUSH', list, 'a');
      scenario.fillDisk(full, true);
      t.is(await scenario.run(machine, 'RPUSH', list, 'b', 'c'), ':3');
      t.is(await scenario.run(machine, 'HSET', hash, 'field', 'value'), ':1');
      const changes = [
        scenario.change(machine, text, appendUpdate(Buffer.from('x'), 100)),
        scenario.change(machine, count, increment),
      ];
      await scenario.until('the changes', () => changes.every(({ answer }) => answer !== undefined));
      t.deepEqual(
        changes.map(({ answer }) => answer),
        [true, true],
      );
      t.deepEqual([await scenario.read(other, text), await scenario.read(other, count)], [['x'], ['99']]);
      t.is(await scenario.run(other, 'LRANGE', list, '0', '-1'), 'a b c');
      scenario.fillDisk(full, false);
    }
  },
);

test.serial('updates of one key are serialized whether or not its leader has disk space for them', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin([ROW], 3);
  for (let delayMs = 0; delayMs < 6; delayMs++) {
    const [text, full, second, third] = scenario.key();
    const before = scenario.set(second, text, 'abc');
    await scenario.until('the first value', () => before.answer !== undefined);
    scenario.fillDisk(full, true);
    const longer = scenario.change(second, text, appendUpdate(Buffer.from('def'), 100));
    await scenario.advance(delayMs);
    const same = scenario.change(third, text, setRangeUpdate(0, Buffer.from('A')));
    await scenario.until('both', () => longer.answer !== undefined && same.answer !== undefined);
    t.deepEqual([longer.answer, same.answer], [true, true]);
    t.deepEqual(await scenario.read(second, text), ['Abcdef'], `${delayMs} ms later`);
    scenario.fillDisk(full, false);
  }
});

test.serial('a transaction that needs disk space is written by the nodes that have it', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin([ROW], 3);
  const [full, ...others] = scenario.machines;
  if (full === undefined) throw new Error('there are too few machines');
  const [first, second] = [scenario.keyLedBy(full), scenario.keyLedBy(full)];
  const ledByOthers = others.map((machine) => scenario.keyLedBy(machine));
  scenario.fillDisk(full, true);
  for (const machine of scenario.machines) {
    const pending = scenario.transact(machine, [first, second], async (within) => {
      add(within, first, 99);
      add(within, second, -99);
    });
    await scenario.until('the transaction', () => pending.answer !== undefined);
    t.is(pending.answer, 'done');
  }
  t.deepEqual([await scenario.read(full, first), await scenario.read(full, second)], [['297'], ['-297']]);
  const multiLeader = scenario.transact(full, ledByOthers, async (within) => {
    for (const key of ledByOthers) add(within, key, 99);
  });
  await scenario.until('a transaction with several leaders', () => multiLeader.answer !== undefined);
  t.is(multiLeader.answer, 'done');
  for (const machine of scenario.machines) scenario.fillDisk(machine, true);
  const refused = scenario.transact(full, [first], async (within) => add(within, first, 999));
  await scenario.until('the last transaction', () => refused.answer !== undefined);
  t.is(refused.answer, 'StoreFailed');
});

test.serial('a transaction with several leaders does not wait for the one whose disk is nearly full', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin([ROW], 5);
  const [x, full] = scenario.key();
  const client = scenario.another(...scenario.primariesOf(x));
  const y = scenario.keyLedBy(client);
  scenario.fillDisk(full, true);
  const pending = [1, 2].map((by) =>
    scenario.transact(client, [x, y], async (within) => {
      for (const key of [x, y]) add(within, key, by);
    }),
  );
  await scenario.advance(500);
  t.deepEqual(
    pending.map(({ answer }) => answer),
    ['done', 'done'],
  );
  t.deepEqual([await scenario.read(full, x), await scenario.read(full, y)], [['3'], ['3']]);
});

test.serial('elements can be removed when all disks are nearly full, even after a restart', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin([{ ...ROW, durability: 'log' }], 3);
  const [first, second] = scenario.machines;
  if (first === undefined || second === undefined) throw new Error('there are too few machines');
  const [long, short, hash, wide] = Array.from({ length: 4 }, () => scenario.keyLedBy(first));
  await scenario.run(second, 'RPUSH', long, ...Array.from({ length: 1_000 }, (_, at) => `${at}`));
  await scenario.run(second, 'RPUSH', short, 'a', 'b');
  await scenario.run(second, 'HSET', hash, 'a', '1', 'b', '2');
  await scenario.run(second, 'HSET', wide, 'a', 'x'.repeat(3_000), 'b', 'x'.repeat(3_000));
  first.crash('process');
  first.start();
  await scenario.until(
    'the node to start',
    () => first.node !== undefined && second.node?.isReachable(first.id) === true,
  );
  for (const machine of scenario.machines) scenario.fillDisk(machine, true);
  t.is(await scenario.run(first, 'LPOP', long), '0');
  t.is(await scenario.run(first, 'LPOP', short), 'a');
  t.is(await scenario.run(first, 'HDEL', hash, 'a'), ':1');
  t.is(await scenario.run(first, 'HDEL', wide, 'a'), ':1');
  for (const machine of scenario.machines) {
    t.is(await scenario.run(machine, 'HSET', hash, 'b', 'more than before'), DISK_FULL);
  }
});

test.serial('transactions on one key are serialized even if the disk of its leader is nearly full', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin([ROW], 3);
  const [count, full, second, third] = scenario.key();
  const other = scenario.keyLedBy(full);
  const first = scenario.set(second, count, '10');
  await scenario.until('the first value', () => first.answer !== undefined);
  scenario.fillDisk(full, true);
  const long = scenario.transact(second, [other], async (within) => put(within, other, 'needs room'));
  await scenario.until('a transaction that needs disk space', () => long.answer !== undefined);
  const pending = [second, third].map((machine) =>
    scenario.transact(machine, [count], async (within) => {
      const [value] = await read(within, count);
      await scenario.sleep(machine === third ? 10 : 20);
      put(within, count, `${Number(value) + 1}`);
    }),
  );
  await scenario.until('both', () => pending.every(({ answer }) => answer !== undefined));
  t.deepEqual(
    pending.map(({ answer }) => answer),
    ['done', 'done'],
  );
  t.deepEqual(await scenario.read(second, count), ['12']);
});

for (const [nodes, where] of [
  [3, 'the disk of the origin node is full too'],
  [5, 'the leader writes its own keys'],
] as const) {
  test.serial(
    `a leader with a full disk keeps the keys of a transaction locked until it is written: ${where}`,
    async (t) => {
      t.timeout(TEST_TIMEOUT_MS);
      const scenario = await Scenario.begin([ROW], nodes);
      const [x, leaderOfX] = scenario.key();
      const y = scenario.keyLedBy(scenario.another(leaderOfX));
      const full = scenario.leaderOf(y);
      const client = nodes === 3 ? scenario.another(full, leaderOfX) : scenario.another(...scenario.primariesOf(y));
      const append = (machine: Machine, keys: readonly string[], text: string) =>
        scenario.transact(machine, keys, async (within) => {
          for (const key of keys) {
            const [before = ''] = await read(within, key);
            put(within, key, before + text);
          }
          if (machine === client) for (const each of [full, client]) scenario.fillDisk(each, true);
        });
      const one = append(client, [x, y], 'a');
      await scenario.advance(50);
      // Stall the only node that has the write, so that it cannot be read.
      if (nodes === 3) leaderOfX.freeze(40_000);
      const other = append(full, [y], 'b');
      await scenario.advance(50);
      for (const each of [full, client]) scenario.fillDisk(each, false);
      await scenario.until('both', () => one.answer !== undefined && other.answer !== undefined);
      t.deepEqual([one.answer, other.answer], ['done', 'done']);
      t.deepEqual([await scenario.read(client, x), await scenario.read(client, y)], [['a'], ['ab']]);
    },
  );
}

test.serial('a single node with a full disk accepts deletions while a second node joins', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin([ROW], 1, { isElastic: true });
  const full = scenario.node(1);
  const keys = Array.from({ length: 300 }, (_, at) => `list${at}`);
  for (const key of keys) await scenario.run(full, 'RPUSH', key, 'a');
  scenario.fillDisk(full, true);
  scenario.join();
  for (const key of keys.slice(0, 40)) {
    await scenario.advance(100);
    t.is(await scenario.run(full, 'del', key), ':1');
  }
});

for (const quorum of [
  { r: 2, w: 2 },
  { r: 1, w: 2 },
  { r: 1, w: 1 },
]) {
  test.serial(
    `a full leader sees its own writes if a second disk is full: R = ${quorum.r}, W = ${quorum.w}`,
    async (t) => {
      t.timeout(TEST_TIMEOUT_MS);
      const scenario = await Scenario.begin([{ ...ROW, ...quorum }], 5);
      await scenario.advance(2_000);
      const [key, leader, second, third] = scenario.key();
      for (const machine of [second, leader]) {
        scenario.fillDisk(machine, true);
        await scenario.advance(500);
      }
      const replies: string[] = [];
      for (const value of 'xyz') replies.push(await scenario.run(third, 'HSETNX', key, 'field', value));
      scenario.fillDisk(leader, false);
      replies.push(await scenario.run(third, 'HSETNX', key, 'field', 'after'));
      t.deepEqual(replies, [':1', ':0', ':0', ':0']);
    },
  );
}

for (const isAtLeader of [true, false]) {
  const origin = isAtLeader ? 'that node' : 'another node';
  test.serial(`a transaction at ${origin} writes nothing if the only replica of one of its keys is full`, async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    const scenario = await Scenario.begin([ROW, { ...ROW, prefix: 'one:', n: 1, r: 1, w: 1 }], 5);
    const [single, full] = scenario.key('one:');
    const other = scenario.keyLedBy(scenario.another(full));
    scenario.fillDisk(full, true);
    await scenario.advance(1_000);
    const pending = scenario.transact(isAtLeader ? full : scenario.another(full), [single, other], async (within) => {
      for (const key of [single, other]) put(within, key, 'new');
    });
    await scenario.until('the transaction', () => pending.answer !== undefined);
    t.is(pending.answer, 'StoreFailed');
    scenario.fillDisk(full, false);
    await scenario.advance(15_000);
    t.deepEqual([await scenario.read(full, single), await scenario.read(full, other)], [[], []]);
  });
}

test.serial('a transaction at another node pops from a large list whose only replica is full', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin([ROW, { ...ROW, prefix: 'one:', n: 1, r: 1, w: 1 }], 5, {
    smallElementsMax: 4,
  });
  const [list, full] = scenario.key('one:');
  const client = scenario.another(full);
  await scenario.run(full, 'RPUSH', list, ...'abcdefgh');
  scenario.fillDisk(full, true);
  await scenario.advance(1_000);
  const pending = scenario.transact(client, [list, scenario.keyLedBy(client)], async (within) => {
    await call(within, 'LPOP', list);
  });
  await scenario.until('the transaction', () => pending.answer !== undefined);
  t.deepEqual([pending.answer, await scenario.run(client, 'LLEN', list)], ['done', ':7']);
});

test.serial('a keyspace with N = 1 does not make a full node lead the keys of other keyspaces', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin([ROW, { ...ROW, prefix: 'one:', n: 1, r: 1, w: 1 }], 5, {
    smallElementsMax: 4,
  });
  const [key, full, client] = scenario.key();
  await scenario.run(full, 'SADD', key, ...'abcdefgh');
  scenario.fillDisk(full, true);
  await scenario.advance(1_000);
  for (const member of 'xy') t.is(await scenario.run(client, 'SADD', key, member), ':1');
  scenario.fillDisk(full, false);
  await scenario.advance(1_000);
  t.true(leadersAt(client).hasFullShare(full.id));
  t.deepEqual([await scenario.run(client, 'SADD', key, 'y'), await scenario.run(client, 'SCARD', key)], [':0', ':10']);
});

test.serial('a full leader that lacks elements refuses commands on their key at once', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin([ROW], 5, { smallElementsMax: 4 });
  const [key, full, client, third] = scenario.key();
  await scenario.run(full, 'SADD', key, ...'abcdefgh');
  // A full node goes on leading while a peer is down.
  scenario.another(full, client, third).crash('process');
  await scenario.advance(2_000);
  scenario.fillDisk(full, true);
  await scenario.advance(1_000);
  t.is(await scenario.run(client, 'SADD', key, 'x'), ':1');
  const pending = scenario.command(client, 'SADD', key, 'y');
  await scenario.advance(5_000);
  t.is(pending.answer, DISK_FULL);
});

for (const origin of ['that node', 'another node']) {
  test.serial(`pops at ${origin} lose no element that a fallback has stored for a full leader`, async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    const single = { ...ROW, prefix: 'one:', n: 1, r: 1, w: 1, durability: 'log' } as const;
    const thresholds = { syncEncodeMax: 1, writeRowsPerStep: 1 };
    const scenario = await Scenario.begin([ROW, single], 4, { smallElementsMax: 4, thresholds });
    let hinted = 0;
    for (let delayMs = 0; delayMs < 3; delayMs += 0.5) {
      const [list, full] = scenario.key('one:');
      const client = origin === 'that node' ? full : scenario.another(full);
      await scenario.run(full, 'RPUSH', list, ...'abcdefgh');
      const push = scenario.command(full, 'RPUSH', list, 'x', 'y');
      await scenario.advance(delayMs);
      scenario.fillDisk(full, true);
      await scenario.until('the push', () => push.answer !== undefined);
      const isHinted = scenario.machines.some(({ node }) => node?.hints.count !== 0);
      if (isHinted) hinted++;
      const pop = scenario.transact(client, [list, scenario.keyLedBy(client)], async (within) => {
        await call(within, 'LPOP', list, '8');
      });
      await scenario.until('the pop', () => pop.answer !== undefined);
      scenario.fillDisk(full, false);
      await scenario.advance(15_000);
      const left = await scenario.run(full, 'LRANGE', list, '0', '-1');
      const popped = ['done', push.answer === ':10' ? 'x y' : '*0'];
      t.deepEqual([pop.answer, left], isHinted ? ['StoreFailed', 'a b c d e f g h x y'] : popped);
    }
    t.true(hinted > 0);
  });
}

test.serial('a full leader deletes a large set that a fallback has created again', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const single = { ...ROW, prefix: 'one:', n: 1, r: 1, w: 1, durability: 'log' } as const;
  const scenario = await Scenario.begin([ROW, single], 4, { smallElementsMax: 2 });
  const [set, full] = scenario.key('one:');
  const client = scenario.another(full);
  await scenario.run(client, 'SADD', set, ...'abcd');
  full.crash('process');
  await scenario.advance(5_000);
  await scenario.run(client, 'SADD', set, ...'wxyz');
  scenario.fillDisk(full, true);
  full.start();
  await scenario.advance(8_000);
  t.deepEqual([await scenario.run(client, 'SCARD', set), await scenario.run(client, 'DEL', set)], [DISK_FULL, ':1']);
  scenario.fillDisk(full, false);
  await scenario.advance(30_000);
  t.is(await scenario.run(client, 'SCARD', set), ':0');
});
