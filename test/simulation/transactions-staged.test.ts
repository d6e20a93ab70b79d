/** Staged: what comes between the reads and the writes of a transaction. */
import test from 'ava';
import { appendUpdate, GETDEL_UPDATE } from '../../cluster/updates/string-operations.js';
import type { Update } from '../../cluster/updates/update.js';
import { BUSY_MS } from './busy.js';
import { runCommand } from './command.js';
import { add, put, Story } from './story.js';
import { read } from './transfer-loads.js';

const SECOND_MS = 1_000;
const PLAIN_SET = { kind: 'set', keepExpiry: false, expiryMs: 0, context: undefined, returnsPrevious: false } as const;

test.serial(
  'a value that is under way while a transaction counts down stands beside or above its result',
  async (t) => {
    t.timeout(BUSY_MS);
    const story = await Story.begin();
    const [stock, lead, second, third] = story.key();
    const before = story.set(lead, stock, '10');
    await story.until('the first value', () => before.answer !== undefined);
    await story.pass(SECOND_MS);
    story.cut(second, lead);
    story.cut(second, third);
    const set = story.set(second, stock, '50');
    const counted = story.transact(third, [stock], async (within) => add(within, stock, -1));
    await story.until('the transaction', () => counted.answer !== undefined);
    t.is(set.answer, undefined);
    story.heal();
    await story.until('the plain write', () => set.answer !== undefined);
    t.deepEqual([set.answer, counted.answer], ['done', 'done']);
    await story.pass(SECOND_MS);
    const shown = await story.read(third, stock);
    t.true(shown.includes('50') || shown.includes('49'), shown.join(' and '));
    t.deepEqual(new Set(await story.readEverywhere(stock)), new Set([shown[0]]));
  },
);

/** What a key holds when a value was under way while another node changed the key, which held `old`. */
async function heldAfter(story: Story, old: string | undefined, change: Update): Promise<readonly string[]> {
  const [key, lead, second, third] = story.key();
  const before = old === undefined ? { answer: 'done' } : story.set(lead, key, old);
  await story.until('the first value', () => before.answer === 'done');
  await story.pass(SECOND_MS);
  story.cut(second, lead);
  story.cut(second, third);
  const set = story.set(second, key, '50');
  await story.pass(SECOND_MS / 10);
  const changed = story.change(third, key, change);
  await story.until('the change', () => changed.answer !== undefined);
  if (set.answer !== undefined || changed.answer !== true) throw new Error(`${set.answer}, ${changed.answer}`);
  story.heal();
  await story.until('the plain write', () => set.answer === 'done');
  await story.pass(SECOND_MS);
  return story.read(lead, key);
}

test.serial('what is made of an old value does not take the place of one that is under way', async (t) => {
  t.timeout(BUSY_MS);
  const story = await Story.begin();
  const expiryMs = Math.floor(story.nowMs) + 1_000 * SECOND_MS;
  const append = appendUpdate(Buffer.from('1'), 100);
  const increment = { kind: 'increment', by: { units: 1n, scale: 0 }, isFloat: false } as const;
  const expire = { kind: 'expire', condition: 0, expiryMs } as const;
  for (const [old, changes] of [
    [undefined, [append, increment]],
    ['10', [append, increment, GETDEL_UPDATE, expire]],
  ] as const) {
    for (const change of changes) t.is((await heldAfter(story, old, change))[0], '50', `${change.kind} of ${old}`);
  }
  const swap = { ...PLAIN_SET, returnsPrevious: true, condition: 'always', value: Buffer.from('20') } as const;
  t.deepEqual(await heldAfter(story, '10', swap), ['20', '50']);
});

test.serial('commands of other nodes wait for the end of a long transaction', async (t) => {
  t.timeout(BUSY_MS);
  const story = await Story.begin(undefined, 3);
  const [key, lead, second, third] = story.key();
  const long = story.transact(second, [key], () => story.later(5 * SECOND_MS));
  await story.pass(SECOND_MS / 10);
  const asked = [lead, second, third].map((machine) => story.command(machine, 'sadd', key, machine.host));
  await story.pass(3 * SECOND_MS);
  t.deepEqual(
    [long, ...asked].filter(({ answer }) => answer !== undefined),
    [],
  );
  await story.until('all', () => [long, ...asked].every(({ answer }) => answer !== undefined));
  t.deepEqual([long.answer, ...asked.map(({ answer }) => answer)], ['done', ':1', ':1', ':1']);
});

test.serial(
  'transactions of all nodes on one key take turns: none waits while others come again and again',
  async (t) => {
    t.timeout(BUSY_MS);
    const story = await Story.begin();
    const [hot, ...machines] = story.key();
    const done = machines.map(() => 0);
    let longestMs = 0;
    let isOver = false;
    const work = async (at: number): Promise<void> => {
      const machine = machines[at];
      while (!isOver && machine !== undefined) {
        const beganMs = story.nowMs;
        const asked = story.transact(machine, [hot], async (within) => add(within, hot, 1));
        while (asked.answer === undefined) await story.later(1);
        longestMs = Math.max(longestMs, story.nowMs - beganMs);
        done[at] = (done[at] ?? 0) + 1;
      }
    };
    const ended = Promise.all(machines.map((_, at) => work(at)));
    await story.pass(SECOND_MS);
    isOver = true;
    await story.pass(SECOND_MS);
    await ended;
    const sum = done.reduce((all, each) => all + each, 0);
    t.true(Math.min(...done) * 2 * done.length > sum, `${done}`);
    t.true(longestMs < 50, `${longestMs} ms`);
    t.deepEqual(await story.read(story.leadOf(hot), hot), [`${sum}`]);
  },
);

test.serial('a deletion that is run again leaves the lock that somebody else has taken meanwhile', async (t) => {
  t.timeout(BUSY_MS);
  const story = await Story.begin();
  const [lock, lead, second, third] = story.key();
  const take = (value: string) =>
    story.change(second, lock, { ...PLAIN_SET, condition: 'absent', value: Buffer.from(value) });
  const first = take('first');
  await story.until('the lock', () => first.answer === true);
  const released = story.change(third, lock, { kind: 'delete', context: undefined });
  await story.until('the deletion to take effect', () => story.isDeleted(lead, lock));
  lead.freeze(10 * SECOND_MS * 1_000);
  t.is(released.answer, undefined);
  const next = take('second');
  await story.until('both', () => next.answer !== undefined && released.answer !== undefined);
  t.true(next.answer);
  await story.pass(10 * SECOND_MS);
  t.deepEqual(new Set(await story.readEverywhere(lock)), new Set(['second']));
});

for (const [title, writesFirst] of [
  ['what a transaction has written on top of a value is gone too if that is flushed before the commit', true],
  ['a transaction that uses a key again after a flush runs again', false],
] as const) {
  test.serial(title, async (t) => {
    t.timeout(BUSY_MS);
    const story = await Story.begin();
    const [key, lead, , third] = story.key();
    const before = story.transact(lead, [key], async (within) => put(within, key, '5'));
    await story.until('the first value', () => before.answer === 'done');
    let saw: readonly string[] = [];
    let isFlushed = false;
    const asked = story.transact(third, [key], async (within) => {
      saw = await read(within, key);
      if (writesFirst) put(within, key, '6');
      while (!isFlushed) await story.later(1);
      if (!writesFirst) put(within, key, '6');
    });
    await story.until('it to read', () => saw.length > 0);
    await story.flush(lead);
    isFlushed = true;
    await story.until('it to end', () => asked.answer !== undefined);
    t.deepEqual(saw, writesFirst ? ['5'] : []);
    t.deepEqual(new Set(await story.readEverywhere(key)), new Set([writesFirst ? undefined : '6']));
  });
}

test.serial('a key that expires while a transaction runs is there for all of its commands', async (t) => {
  t.timeout(BUSY_MS);
  const story = await Story.begin();
  const [key, lead, second] = story.key();
  const expiryMs = Math.floor(story.nowMs) + SECOND_MS;
  const before = story.change(lead, key, { ...PLAIN_SET, expiryMs, condition: 'always', value: Buffer.from('a') });
  await story.until('the first value', () => before.answer === true);
  const applied: boolean[] = [];
  const asked = story.transact(second, [key], async (within) => {
    for (const waitMs of [0, 2 * SECOND_MS]) {
      await story.later(waitMs);
      const change = { kind: 'expire', condition: 0, expiryMs: expiryMs + 1 + waitMs } as const;
      within.modify(within.addressOf(0, Buffer.from(key)), change, undefined, (_s, _failure, isApplied) => {
        applied.push(isApplied);
      });
    }
  });
  await story.until('it to end', () => asked.answer !== undefined);
  t.deepEqual(applied, [true, true]);
});

test.serial(
  'a transaction that finds one more key each time that it runs comes to its end beside others',
  async (t) => {
    t.timeout(BUSY_MS);
    const story = await Story.begin();
    const keys = Array.from({ length: 8 }, () => story.key()[0]);
    const orders = [keys, [...keys].reverse(), [...keys.slice(4), ...keys.slice(0, 4)]];
    const all = orders.map((order, at) =>
      story.transact(story.machines[at] ?? story.leadOf(keys[0] ?? ''), order.slice(0, 1), async (within) => {
        for (const key of order) {
          add(within, key, 1);
          if (within.missing?.length === 0) continue;
          // The next run has the key.
          within.abortRun();
          return;
        }
      }),
    );
    await story.until('all to end', () => all.every(({ answer }) => answer !== undefined));
    t.deepEqual(
      all.map(({ answer }) => answer),
      ['done', 'done', 'done'],
    );
    for (const key of keys) t.deepEqual(await story.read(story.leadOf(key), key), ['3']);
  },
);

test.serial('transactions of one node on one key share their messages', async (t) => {
  t.timeout(BUSY_MS);
  const story = await Story.begin();
  const [hot, lead, second] = story.key();
  const alone = story.transact(second, [hot], async (within) => add(within, hot, 1));
  const beganMs = story.nowMs;
  await story.until('the first one', () => alone.answer !== undefined);
  const aloneMs = story.nowMs - beganMs;
  const many = Array.from({ length: 100 }, () => story.transact(second, [hot], async (within) => add(within, hot, 1)));
  await story.until('all', () => many.every(({ answer }) => answer === 'done'));
  t.true(story.nowMs - beganMs < 10 * aloneMs, `${story.nowMs - beganMs} ms, and ${aloneMs} for one`);
  t.deepEqual(await story.read(lead, hot), ['101']);
});

test.serial(
  'a transaction that needs one more key, which is free, keeps those that it has and runs once',
  async (t) => {
    t.timeout(BUSY_MS);
    const story = await Story.begin();
    const [hot, lead, second, third] = story.key();
    const [free] = story.key();
    const seen: (readonly string[])[] = [];
    let other: ReturnType<Story['transact']> | undefined;
    const asked = story.transact(second, [hot], async (within) => {
      seen.push(await read(within, hot));
      other ??= story.transact(third, [hot], async (others) => add(others, hot, 1));
      await story.later(SECOND_MS / 10);
      add(within, free, 1);
    });
    await story.until('both', () => asked.answer === 'done' && other?.answer === 'done');
    t.deepEqual(seen, [[]]);
    t.deepEqual([await story.read(lead, hot), await story.read(lead, free)], [['1'], ['1']]);
  },
);

test.serial('a transaction adds to a large collection whose lead has dropped other keys since', async (t) => {
  t.timeout(BUSY_MS);
  const story = await Story.begin();
  const [key, lead, second] = story.key();
  const fields = Array.from({ length: 1_000 }, (_, at) => [`field ${at}`, 'value']).flat();
  t.is(await story.run(second, 'HSET', key, ...fields), ':1000');
  lead.node?.replica.renewActor([]);
  const asked = story.transact(second, [key], async (within) => {
    runCommand(within, ['HSET', key, 'one more', 'value'], () => undefined);
  });
  await story.until('it to end', () => asked.answer !== undefined);
  t.is(asked.answer, 'done');
  t.is(await story.run(second, 'HLEN', key), ':1001');
});
