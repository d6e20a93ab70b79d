/** Staged: the disk of one node is nearly full, so that it takes only deletions. */
import test from 'ava';
import { appendUpdate, setRangeUpdate } from '../../cluster/updates/string-operations.js';
import { BUSY_MS } from './busy.js';
import type { Machine } from './machine.js';
import { ROW } from './small-cluster.js';
import { add, put, Story } from './story.js';
import { read } from './transfer-loads.js';

test.serial('what needs room goes on at another node, and is done once', async (t) => {
  t.timeout(BUSY_MS);
  const story = await Story.begin([ROW], 3);
  const [full, other] = story.machines;
  if (full === undefined || other === undefined) throw new Error('there are too few machines');
  const increment = { kind: 'increment', by: { units: 99n, scale: 0 }, isFloat: false } as const;
  for (const machine of [full, other]) {
    const [list, hash, text, count] = Array.from({ length: 4 }, () => story.keyLedBy(full));
    await story.run(other, 'RPUSH', list, 'a');
    story.fillDisk(full, true);
    t.is(await story.run(machine, 'RPUSH', list, 'b', 'c'), ':3');
    t.is(await story.run(machine, 'HSET', hash, 'field', 'value'), ':1');
    const changes = [
      story.change(machine, text, appendUpdate(Buffer.from('x'), 100)),
      story.change(machine, count, increment),
    ];
    await story.until('the changes', () => changes.every(({ answer }) => answer !== undefined));
    t.deepEqual(
      changes.map(({ answer }) => answer),
      [true, true],
    );
    t.deepEqual([await story.read(other, text), await story.read(other, count)], [['x'], ['99']]);
    t.is(await story.run(other, 'LRANGE', list, '0', '-1'), 'a b c');
    story.fillDisk(full, false);
  }
});

test.serial(
  'changes of one key come one after the other, whether the disk of its lead has room for them or not',
  async (t) => {
    t.timeout(BUSY_MS);
    const story = await Story.begin([ROW], 3);
    for (let delayMs = 0; delayMs < 6; delayMs++) {
      const [text, full, second, third] = story.key();
      const before = story.set(second, text, 'abc');
      await story.until('the first value', () => before.answer !== undefined);
      story.fillDisk(full, true);
      const longer = story.change(second, text, appendUpdate(Buffer.from('def'), 100));
      await story.pass(delayMs);
      const same = story.change(third, text, setRangeUpdate(0, Buffer.from('A')));
      await story.until('both', () => longer.answer !== undefined && same.answer !== undefined);
      t.deepEqual([longer.answer, same.answer], [true, true]);
      t.deepEqual(await story.read(second, text), ['Abcdef'], `${delayMs} ms later`);
      story.fillDisk(full, false);
    }
  },
);

test.serial('a transaction that needs room is written by other nodes', async (t) => {
  t.timeout(BUSY_MS);
  const story = await Story.begin([ROW], 3);
  const [full, ...others] = story.machines;
  if (full === undefined) throw new Error('there are too few machines');
  const [first, second] = [story.keyLedBy(full), story.keyLedBy(full)];
  const ledByOthers = others.map((machine) => story.keyLedBy(machine));
  story.fillDisk(full, true);
  for (const machine of story.machines) {
    const asked = story.transact(machine, [first, second], async (within) => {
      add(within, first, 99);
      add(within, second, -99);
    });
    await story.until('the transaction', () => asked.answer !== undefined);
    t.is(asked.answer, 'done');
  }
  t.deepEqual([await story.read(full, first), await story.read(full, second)], [['297'], ['-297']]);
  const ofSeveral = story.transact(full, ledByOthers, async (within) => {
    for (const key of ledByOthers) add(within, key, 99);
  });
  await story.until('a transaction of several leads', () => ofSeveral.answer !== undefined);
  t.is(ofSeveral.answer, 'done');
  for (const machine of story.machines) story.fillDisk(machine, true);
  const refused = story.transact(full, [first], async (within) => add(within, first, 999));
  await story.until('the last transaction', () => refused.answer !== undefined);
  t.is(refused.answer, 'StoreFailed');
});

test.serial('a transaction of several leads does not wait for the one whose disk is nearly full', async (t) => {
  t.timeout(BUSY_MS);
  const story = await Story.begin([ROW], 5);
  const [x, full] = story.key();
  const client = story.another(...story.primariesOf(x));
  const y = story.keyLedBy(client);
  story.fillDisk(full, true);
  const asked = [1, 2].map((by) =>
    story.transact(client, [x, y], async (within) => {
      for (const key of [x, y]) add(within, key, by);
    }),
  );
  await story.pass(500);
  t.deepEqual(
    asked.map(({ answer }) => answer),
    ['done', 'done'],
  );
  t.deepEqual([await story.read(full, x), await story.read(full, y)], [['3'], ['3']]);
});

test.serial(
  'elements can be removed where all disks are nearly full, also by nodes that have started anew',
  async (t) => {
    t.timeout(BUSY_MS);
    const story = await Story.begin([{ ...ROW, durability: 'log' }], 3);
    const [first, second] = story.machines;
    if (first === undefined || second === undefined) throw new Error('there are too few machines');
    const [long, short, hash, wide] = Array.from({ length: 4 }, () => story.keyLedBy(first));
    await story.run(second, 'RPUSH', long, ...Array.from({ length: 1_000 }, (_, at) => `${at}`));
    await story.run(second, 'RPUSH', short, 'a', 'b');
    await story.run(second, 'HSET', hash, 'a', '1', 'b', '2');
    await story.run(second, 'HSET', wide, 'a', 'x'.repeat(3_000), 'b', 'x'.repeat(3_000));
    first.crash('process');
    first.start();
    await story.until('it to start', () => first.node !== undefined && second.node?.isReachable(first.id) === true);
    for (const machine of story.machines) story.fillDisk(machine, true);
    t.is(await story.run(first, 'LPOP', long), '0');
    t.is(await story.run(first, 'LPOP', short), 'a');
    t.is(await story.run(first, 'HDEL', hash, 'a'), ':1');
    t.is(await story.run(first, 'HDEL', wide, 'a'), ':1');
    for (const machine of story.machines) {
      t.is(await story.run(machine, 'HSET', hash, 'b', 'more than before'), 'StoreFailed');
    }
  },
);

test.serial(
  'transactions on one key come one after the other, also where the disk of its lead is nearly full',
  async (t) => {
    t.timeout(BUSY_MS);
    const story = await Story.begin([ROW], 3);
    const [count, full, second, third] = story.key();
    const other = story.keyLedBy(full);
    const first = story.set(second, count, '10');
    await story.until('the first value', () => first.answer !== undefined);
    story.fillDisk(full, true);
    const long = story.transact(second, [other], async (within) => put(within, other, 'needs room'));
    await story.until('a transaction that needs room', () => long.answer !== undefined);
    const asked = [second, third].map((machine) =>
      story.transact(machine, [count], async (within) => {
        const [value] = await read(within, count);
        await story.later(machine === third ? 10 : 20);
        put(within, count, `${Number(value) + 1}`);
      }),
    );
    await story.until('both', () => asked.every(({ answer }) => answer !== undefined));
    t.deepEqual(
      asked.map(({ answer }) => answer),
      ['done', 'done'],
    );
    t.deepEqual(await story.read(second, count), ['12']);
  },
);

for (const [nodes, where] of [
  [3, 'the node of the client has no room either'],
  [5, 'it writes its own keys'],
] as const) {
  test.serial(
    `a lead without room gives nobody the keys of a transaction that is not written yet: ${where}`,
    async (t) => {
      t.timeout(BUSY_MS);
      const story = await Story.begin([ROW], nodes);
      const [x, leadOfX] = story.key();
      const y = story.keyLedBy(story.another(leadOfX));
      const full = story.leadOf(y);
      const client = nodes === 3 ? story.another(full, leadOfX) : story.another(...story.primariesOf(y));
      const append = (machine: Machine, keys: readonly string[], text: string) =>
        story.transact(machine, keys, async (within) => {
          for (const key of keys) {
            const [before = ''] = await read(within, key);
            put(within, key, before + text);
          }
          if (machine === client) for (const each of [full, client]) story.fillDisk(each, true);
        });
      const one = append(client, [x, y], 'a');
      await story.pass(50);
      // The only one that has it is not read.
      if (nodes === 3) leadOfX.freeze(40_000);
      const other = append(full, [y], 'b');
      await story.pass(50);
      for (const each of [full, client]) story.fillDisk(each, false);
      await story.until('both', () => one.answer !== undefined && other.answer !== undefined);
      t.deepEqual([one.answer, other.answer], ['done', 'done']);
      t.deepEqual([await story.read(client, x), await story.read(client, y)], [['a'], ['ab']]);
    },
  );
}
