/** Staged: nodes that take part in a transaction are cut off, die or can't write before all of it is written. */
import test from 'ava';
import type { Keys } from '../../cluster/executor/keys.js';
import { STABLE_MS } from '../../cluster/wire/limits.js';
import { BUSY_MS } from './busy.js';
import { runCommand } from './command.js';
import { ROW, STRICT_ROW } from './small-cluster.js';
import { add, put, Story } from './story.js';
import { read } from './transfer-loads.js';

/** Longer than it takes to find a node gone, and to give the keys of its transactions to others. */
const GONE_MS = 3_000;
/** Long enough for that, and shorter than the node of a transaction tries to write it. */
const CUT_MS = 2_200;
const TOGETHER_MS = 2_000;

/** Sets all keys to a value. */
function setting(keys: readonly string[], value: string): (within: Keys) => Promise<void> {
  return async (within) => {
    for (const key of keys) put(within, key, value);
  };
}

test.serial('a transaction whose keys were given to others begins anew, and takes nothing back', async (t) => {
  t.timeout(BUSY_MS);
  const story = await Story.begin([STRICT_ROW]);
  const [x, leadOfX] = story.key();
  const y = story.keyLedBy(story.another(leadOfX));
  const slow = story.another(leadOfX, story.leadOf(y));
  let runs = 0;
  const asked = story.transact(slow, [x, y], async (within) => {
    if (++runs === 1) await story.later(GONE_MS + TOGETHER_MS);
    add(within, x, 1);
    add(within, y, -1);
  });
  await story.until('it to run', () => runs === 1);
  story.cutOff(slow);
  await story.pass(GONE_MS);
  story.heal();
  const other = story.transact(leadOfX, [x], async (within) => add(within, x, 10));
  await story.until('both to end', () => other.answer !== undefined && asked.answer !== undefined);
  t.deepEqual([other.answer, asked.answer, runs], ['done', 'done', 2]);
  t.deepEqual(await story.read(slow, x), ['11']);
  t.deepEqual(await story.read(slow, y), ['-1']);
});

test.serial(
  'what a node writes late, because it was cut off, adds up with what others have done meanwhile',
  async (t) => {
    t.timeout(BUSY_MS);
    const story = await Story.begin([STRICT_ROW]);
    const [x, lead] = story.key();
    const y = story.keyLedBy(lead);
    const late = story.another(lead);
    const asked = story.transact(late, [x, y], async (within) => {
      for (const machine of story.machines) if (machine !== late) story.cut(late, machine);
      add(within, x, 1);
      add(within, y, -1);
    });
    await story.pass(CUT_MS);
    const other = story.transact(lead, [x], async (within) => add(within, x, 10));
    await story.until('another transaction', () => other.answer !== undefined);
    t.is(asked.answer, undefined);
    story.heal();
    await story.until('the late one', () => asked.answer !== undefined);
    await story.pass(GONE_MS);
    t.deepEqual([await story.read(lead, x), await story.read(lead, y)], [['11'], ['-1']]);
  },
);

test.serial('if one lead has written its part when the client’s node dies, the other writes its own', async (t) => {
  t.timeout(BUSY_MS);
  const story = await Story.begin([STRICT_ROW]);
  const [x, leadOfX] = story.key();
  const y = story.keyLedBy(story.another(leadOfX));
  const dying = story.another(leadOfX, story.leadOf(y));
  // The other lead gives its key, and then hears no more.
  story.transact(dying, [x, y], async (within) => {
    story.cut(dying, story.leadOf(y));
    await setting([x, y], 'new')(within);
  });
  await story.until('one lead to write', () => story.holds(leadOfX, x));
  dying.crash('process');
  t.false(story.holds(story.leadOf(y), y));
  const next = story.transact(leadOfX, [x, y], setting([], ''));
  await story.until('another transaction to have the keys', () => next.answer !== undefined);
  t.deepEqual([await story.read(leadOfX, x), await story.read(leadOfX, y)], [['new'], ['new']]);
});

test.serial('if a node dies with its own part of a transaction, the next lead of that key reads it', async (t) => {
  t.timeout(BUSY_MS);
  const story = await Story.begin([ROW]);
  const [x, dying, next] = story.key();
  const other = story.another(...story.primariesOf(x));
  const y = story.keyLedBy(other);
  story.transact(dying, [x, y], async (within) => {
    // It writes its own part when the other lead has answered.
    story.delay(other, dying, GONE_MS);
    await setting([x, y], 'new')(within);
  });
  await story.until('the other lead to write', () => story.holds(other, y));
  dying.crash('process');
  await story.pass(20);
  t.is(await story.tells(next, 'append', x, '!'), '4');
});

test.serial('leads that ask different nodes how a transaction has ended all end it in the same way', async (t) => {
  t.timeout(BUSY_MS);
  const story = await Story.begin([STRICT_ROW]);
  const [x, first] = story.key();
  const y = story.keyLedBy(story.another(first));
  const second = story.leadOf(y);
  const z = story.keyLedBy(story.another(first, second));
  const third = story.leadOf(z);
  const dying = story.another(first, second, third);
  story.transact(dying, [x, y, z], async (within) => {
    story.cut(dying, first);
    story.cut(dying, second);
    await setting([x, y, z], 'new')(within);
  });
  await story.until('the third lead alone to write', () => story.holds(third, z));
  // Only the second can ask the third.
  story.cut(first, third);
  dying.crash('process');
  await story.pass(GONE_MS);
  story.heal();
  await story.pass(GONE_MS);
  for (const key of [x, y, z]) t.deepEqual(await story.read(first, key), ['new']);
});

test.serial('a key is free again soon after the only node of another key of its transaction has died', async (t) => {
  t.timeout(BUSY_MS);
  const story = await Story.begin([STRICT_ROW, { ...STRICT_ROW, prefix: 'one:', n: 1, r: 1, w: 1 }]);
  const [x, leadOfX] = story.key();
  const alone = story.keyLedBy(story.another(leadOfX), 'one:');
  const asked = story.transact(story.another(leadOfX, story.leadOf(alone)), [x, alone], async (within) => {
    story.leadOf(alone).crash('process');
    await setting([x, alone], 'new')(within);
  });
  await story.until('the node to die', () => story.leadOf(alone).life === undefined);
  const next = story.transact(leadOfX, [x], setting([x], 'next'));
  const beganMs = story.nowMs;
  await story.until('the other key', () => next.answer !== undefined);
  t.is(next.answer, 'done');
  t.true(story.nowMs - beganMs < GONE_MS);
  await story.until('the answer', () => asked.answer !== undefined);
  t.is(asked.answer, 'WriteQuorumNotMet');
  t.deepEqual(await story.read(leadOfX, x), ['next']);
  // The rest is written as soon as it can be.
  story.leadOf(alone).start();
  await story.pass(GONE_MS);
  t.deepEqual(await story.read(leadOfX, alone), ['new']);
});

test.serial(
  'what was acknowledged stays true when its node dies, and a lead starts with an empty memory',
  async (t) => {
    t.timeout(BUSY_MS);
    const story = await Story.begin([ROW]);
    const [x, leadOfX] = story.key();
    const y = story.keyLedBy(story.another(leadOfX));
    const forgetful = story.leadOf(y);
    const dying = story.another(...story.primariesOf(x), ...story.primariesOf(y));
    const asked = story.transact(dying, [x, y], setting([x, y], 'new'));
    await story.until('the answer', () => asked.answer !== undefined);
    t.is(asked.answer, 'done');
    dying.crash('process');
    forgetful.crash('process');
    forgetful.start();
    await story.until('it to start', () => forgetful.node !== undefined);
    t.false(story.holds(forgetful, y));
    await story.pass(GONE_MS);
    for (const key of [x, y]) {
      for (const machine of story.primariesOf(y)) t.deepEqual(await story.read(machine, key), ['new'], machine.host);
    }
  },
);

for (const [nodes, where] of [
  [3, 'all replicas get it from the client’s node'],
  [5, 'each lead writes its own keys'],
] as const) {
  test.serial(`an increment adds to what its lead had no room for when a transaction wrote it: ${where}`, async (t) => {
    t.timeout(BUSY_MS);
    const story = await Story.begin([ROW], nodes);
    const [x, leadOfX, second] = story.key();
    const y = story.keyLedBy(second);
    const adding = (by: number) => async (within: Keys) => {
      add(within, x, by);
      add(within, y, by);
    };
    const before = story.transact(second, [x, y], adding(5));
    await story.until('the first values', () => before.answer === 'done');
    story.fillDisk(leadOfX, true);
    const asked = story.transact(second, [x, y], adding(100));
    // The lead tries again after a longer time.
    await story.pass(50);
    story.fillDisk(leadOfX, false);
    const increment = { kind: 'increment', by: { units: 1n, scale: 0 }, isFloat: false } as const;
    const next = story.change(leadOfX, x, increment);
    await story.until('both', () => next.answer !== undefined && asked.answer !== undefined);
    await story.pass(GONE_MS);
    t.deepEqual([next.answer, asked.answer], [true, 'done']);
    t.deepEqual([await story.read(second, x), await story.read(second, y)], [['106'], ['105']]);
  });
}

test.serial('a lead that stood still when a transaction was written gives its keys to others at once', async (t) => {
  t.timeout(BUSY_MS);
  const story = await Story.begin([ROW]);
  const [x, lead, , third] = story.key();
  // One that is lost soon after it has come counts as away for a while once it is back.
  await story.pass(STABLE_MS);
  const asked = story.transact(third, [x], async (within) => {
    lead.freeze(TOGETHER_MS * 1_000);
    add(within, x, 1);
  });
  await story.until('the answer', () => asked.answer !== undefined);
  t.is(asked.answer, 'done');
  await story.pass(TOGETHER_MS);
  const beganMs = story.nowMs;
  const increment = { kind: 'increment', by: { units: 1n, scale: 0 }, isFloat: false } as const;
  const next = story.change(lead, x, increment);
  await story.until('another change', () => next.answer !== undefined);
  t.true(story.nowMs - beganMs < GONE_MS / 10, `${story.nowMs - beganMs} ms`);
  t.deepEqual(await story.read(third, x), ['2']);
});

test.serial('a lead that had no room for a transaction gives nobody what that has popped', async (t) => {
  t.timeout(BUSY_MS);
  const story = await Story.begin([ROW], 3);
  const [queue, lead, second] = story.key();
  const other = story.keyLedBy(second);
  const elements = Array.from({ length: 1_000 }, (_, at) => `${at}`);
  await story.run(second, 'RPUSH', queue, ...elements);
  t.is(await story.run(lead, 'LPOP', queue), '0');
  story.fillDisk(lead, true);
  let popped = '';
  const asked = story.transact(second, [queue, other], async (within) => {
    runCommand(within, ['LPOP', queue], (_failure, element) => {
      popped = element;
    });
    put(within, other, 'needs room');
  });
  await story.until('the transaction', () => asked.answer !== undefined);
  t.deepEqual([asked.answer, popped], ['done', '1']);
  t.is(await story.run(lead, 'LPOP', queue), '2');
});

test.serial(
  'where all replicas refuse a transaction the lead goes on as before; where only it does, others take it',
  async (t) => {
    t.timeout(BUSY_MS);
    const story = await Story.begin([ROW]);
    const [x, lead, second, third] = story.key();
    const actor = (): string | undefined => lead.node?.replica.mintingActor(null).toString('hex');
    const before = actor();
    for (const machine of [lead, second, third]) story.fillDisk(machine, true);
    const refused = story.transact(second, [x], setting([x], 'old'));
    await story.until('the first answer', () => refused.answer !== undefined);
    t.deepEqual([refused.answer, actor()], ['StoreFailed', before]);
    for (const machine of [second, third]) story.fillDisk(machine, false);
    for (const client of [second, story.another(lead, second, third)]) {
      const asked = story.transact(client, [x], setting([x], client.host));
      await story.until('the answer', () => asked.answer !== undefined);
      t.is(asked.answer, 'done');
      t.deepEqual(await story.read(second, x), [client.host]);
    }
  },
);

test.serial('a transaction that needs more keys when its first ones were given to others begins anew', async (t) => {
  t.timeout(BUSY_MS);
  const story = await Story.begin([STRICT_ROW]);
  const [x, leadOfX] = story.key();
  const more = story.keyLedBy(leadOfX);
  const y = story.keyLedBy(story.another(leadOfX));
  const slow = story.another(leadOfX, story.leadOf(y));
  for (const keys of [[x], [x, y]]) {
    let runs = 0;
    const asked = story.transact(slow, keys, async (within) => {
      const [before = ''] = await read(within, x);
      if (++runs === 1) await story.later(GONE_MS + TOGETHER_MS);
      for (const key of [...keys, more]) put(within, key, `${before} slow`);
    });
    await story.until('it to run', () => runs === 1);
    story.cutOff(slow);
    await story.pass(GONE_MS);
    story.heal();
    const other = story.transact(leadOfX, [x], async (within) => put(within, x, 'other'));
    await story.until('both to end', () => other.answer !== undefined && asked.answer !== undefined);
    t.deepEqual([other.answer, asked.answer], ['done', 'done']);
    for (const key of [...keys, more]) t.deepEqual(await story.read(slow, key), ['other slow'], `${keys}: ${key}`);
  }
});
