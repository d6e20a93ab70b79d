/** Scenarios in which other operations occur between the reads and the writes of a transaction. */
import test from 'ava';
import { appendUpdate, GETDEL_UPDATE } from '../../../cluster/updates/string-operations.js';
import type { Update } from '../../../cluster/updates/update.js';
import { runWithin } from '../fixtures/connection.js';
import { read } from '../fixtures/read-siblings.js';
import { add, put, Scenario } from '../fixtures/scenario.js';
import { TEST_TIMEOUT_MS } from '../fixtures/test-timeout.js';

const SECOND_MS = 1_000;
const PLAIN_SET = { kind: 'set', keepExpiry: false, expiryMs: 0, context: undefined, returnsPrevious: false } as const;

test.serial('a SET in flight is not lost when a transaction decrements the key concurrently', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin();
  const [stock, leader, second, third] = scenario.key();
  const before = scenario.set(leader, stock, '10');
  await scenario.until('the first value', () => before.answer !== undefined);
  await scenario.advance(SECOND_MS);
  scenario.cut(second, leader);
  scenario.cut(second, third);
  const set = scenario.set(second, stock, '50');
  const counted = scenario.transact(third, [stock], async (within) => add(within, stock, -1));
  await scenario.until('the transaction', () => counted.answer !== undefined);
  t.is(set.answer, undefined);
  scenario.heal();
  await scenario.until('the plain write', () => set.answer !== undefined);
  t.deepEqual([set.answer, counted.answer], ['done', 'done']);
  await scenario.advance(SECOND_MS);
  const shown = await scenario.read(third, stock);
  t.true(shown.includes('50') || shown.includes('49'), shown.join(' and '));
  t.deepEqual(new Set(await scenario.readEverywhere(stock)), new Set([shown[0]]));
});

/**
 * Sets a key to `old`, then applies `change` while a SET from another node is in flight. Returns the final siblings.
 */
async function heldAfter(scenario: Scenario, old: string | undefined, change: Update): Promise<readonly string[]> {
  const [key, leader, second, third] = scenario.key();
  const before = old === undefined ? { answer: 'done' } : scenario.set(leader, key, old);
  await scenario.until('the first value', () => before.answer === 'done');
  await scenario.advance(SECOND_MS);
  scenario.cut(second, leader);
  scenario.cut(second, third);
  const set = scenario.setConcurrently(second, key, '50');
  await scenario.advance(SECOND_MS / 10);
  const changed = scenario.change(third, key, change);
  await scenario.until('the change', () => changed.answer !== undefined);
  if (set.answer !== undefined || changed.answer !== true) throw new Error(`${set.answer}, ${changed.answer}`);
  scenario.heal();
  await scenario.until('the plain write', () => set.answer === 'done');
  await scenario.advance(SECOND_MS);
  return scenario.read(leader, key);
}

test.serial('an update based on an old value does not overwrite a SET in flight', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin();
  const expiryMs = Math.floor(scenario.nowMs) + 1_000 * SECOND_MS;
  const append = appendUpdate(Buffer.from('1'), 100);
  const increment = { kind: 'increment', by: { units: 1n, scale: 0 }, isFloat: false } as const;
  const expire = { kind: 'expire', condition: 0, expiryMs } as const;
  for (const [old, changes] of [
    [undefined, [append, increment]],
    ['10', [append, increment, GETDEL_UPDATE, expire]],
  ] as const) {
    for (const change of changes) t.is((await heldAfter(scenario, old, change))[0], '50', `${change.kind} of ${old}`);
  }
  const swap = { ...PLAIN_SET, returnsPrevious: true, condition: 'always', value: Buffer.from('20') } as const;
  t.deepEqual(await heldAfter(scenario, '10', swap), ['20', '50']);
});

test.serial('commands of other nodes wait for the end of a long transaction', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin(undefined, 3);
  const [key, leader, second, third] = scenario.key();
  const long = scenario.transact(second, [key], () => scenario.sleep(5 * SECOND_MS));
  await scenario.advance(SECOND_MS / 10);
  const pending = [leader, second, third].map((machine) => scenario.command(machine, 'sadd', key, machine.host));
  await scenario.advance(3 * SECOND_MS);
  t.deepEqual(
    [long, ...pending].filter(({ answer }) => answer !== undefined),
    [],
  );
  await scenario.until('all', () => [long, ...pending].every(({ answer }) => answer !== undefined));
  t.deepEqual([long.answer, ...pending.map(({ answer }) => answer)], ['done', ':1', ':1', ':1']);
});

test.serial('transactions from different nodes on one key are served fairly, without starvation', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin();
  const [hot, ...machines] = scenario.key();
  const done = machines.map(() => 0);
  let longestMs = 0;
  let isOver = false;
  const work = async (at: number): Promise<void> => {
    const machine = machines[at];
    while (!isOver && machine !== undefined) {
      const beganMs = scenario.nowMs;
      const pending = scenario.transact(machine, [hot], async (within) => add(within, hot, 1));
      while (pending.answer === undefined) await scenario.sleep(1);
      longestMs = Math.max(longestMs, scenario.nowMs - beganMs);
      done[at] = (done[at] ?? 0) + 1;
    }
  };
  const ended = Promise.all(machines.map((_, at) => work(at)));
  await scenario.advance(SECOND_MS);
  isOver = true;
  await scenario.advance(SECOND_MS);
  await ended;
  const sum = done.reduce((all, each) => all + each, 0);
  t.true(Math.min(...done) * 2 * done.length > sum, `${done}`);
  t.true(longestMs < 50, `${longestMs} ms`);
  t.deepEqual(await scenario.read(scenario.leaderOf(hot), hot), [`${sum}`]);
});

test.serial('a retried deletion does not remove a lock that another client has since acquired', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin();
  const [lock, leader, second, third] = scenario.key();
  const take = (value: string) =>
    scenario.change(second, lock, { ...PLAIN_SET, condition: 'absent', value: Buffer.from(value) });
  const first = take('first');
  await scenario.until('the lock', () => first.answer === true);
  const released = scenario.change(third, lock, { kind: 'delete', context: undefined });
  await scenario.until('the deletion to take effect', () => scenario.isDeleted(leader, lock));
  leader.freeze(10 * SECOND_MS * 1_000);
  t.is(released.answer, undefined);
  const next = take('second');
  await scenario.until('both', () => next.answer !== undefined && released.answer !== undefined);
  t.true(next.answer);
  await scenario.advance(10 * SECOND_MS);
  t.deepEqual(new Set(await scenario.readEverywhere(lock)), new Set(['second']));
});

for (const [title, writesFirst] of [
  ['a flush before the commit also removes a transactional write based on the flushed value', true],
  ['a transaction that uses a key again after a flush runs again', false],
] as const) {
  test.serial(title, async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    const scenario = await Scenario.begin();
    const [key, leader, , third] = scenario.key();
    const before = scenario.transact(leader, [key], async (within) => put(within, key, '5'));
    await scenario.until('the first value', () => before.answer === 'done');
    let saw: readonly string[] = [];
    let isFlushed = false;
    const pending = scenario.transact(third, [key], async (within) => {
      saw = await read(within, key);
      if (writesFirst) put(within, key, '6');
      while (!isFlushed) await scenario.sleep(1);
      if (!writesFirst) put(within, key, '6');
    });
    await scenario.until('the transaction to read', () => saw.length > 0);
    await scenario.flush(leader);
    isFlushed = true;
    await scenario.until('the transaction to end', () => pending.answer !== undefined);
    t.deepEqual(saw, writesFirst ? ['5'] : []);
    t.deepEqual(new Set(await scenario.readEverywhere(key)), new Set([writesFirst ? undefined : '6']));
  });
}

test.serial('a key that expires during a transaction exists for all of its commands', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin();
  const [key, leader, second] = scenario.key();
  const expiryMs = Math.floor(scenario.nowMs) + SECOND_MS;
  const before = scenario.change(leader, key, { ...PLAIN_SET, expiryMs, condition: 'always', value: Buffer.from('a') });
  await scenario.until('the first value', () => before.answer === true);
  const applied: boolean[] = [];
  const pending = scenario.transact(second, [key], async (within) => {
    for (const waitMs of [0, 2 * SECOND_MS]) {
      await scenario.sleep(waitMs);
      const change = { kind: 'expire', condition: 0, expiryMs: expiryMs + 1 + waitMs } as const;
      within.modify(within.addressOf(0, Buffer.from(key)), change, undefined, (_s, _failure, isApplied) => {
        applied.push(isApplied);
      });
    }
  });
  await scenario.until('the transaction to end', () => pending.answer !== undefined);
  t.deepEqual(applied, [true, true]);
});

test.serial('concurrent transactions that discover one more key on each attempt all finish', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin();
  const keys = Array.from({ length: 8 }, () => scenario.key()[0]);
  const orders = [keys, [...keys].reverse(), [...keys.slice(4), ...keys.slice(0, 4)]];
  const all = orders.map((order, at) =>
    scenario.transact(scenario.machines[at] ?? scenario.leaderOf(keys[0] ?? ''), order.slice(0, 1), async (within) => {
      for (const key of order) {
        add(within, key, 1);
        if (within.missing?.length === 0) continue;
        // The next attempt will have the key locked.
        within.abortRun();
        return;
      }
    }),
  );
  await scenario.until('all to end', () => all.every(({ answer }) => answer !== undefined));
  t.deepEqual(
    all.map(({ answer }) => answer),
    ['done', 'done', 'done'],
  );
  for (const key of keys) t.deepEqual(await scenario.read(scenario.leaderOf(key), key), ['3']);
});

test.serial('transactions from one node on one key are batched', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin();
  const [hot, leader, second] = scenario.key();
  const alone = scenario.transact(second, [hot], async (within) => add(within, hot, 1));
  const beganMs = scenario.nowMs;
  await scenario.until('the first one', () => alone.answer !== undefined);
  const aloneMs = scenario.nowMs - beganMs;
  const many = Array.from({ length: 100 }, () =>
    scenario.transact(second, [hot], async (within) => add(within, hot, 1)),
  );
  await scenario.until('all', () => many.every(({ answer }) => answer === 'done'));
  t.true(scenario.nowMs - beganMs < 10 * aloneMs, `${scenario.nowMs - beganMs} ms, and ${aloneMs} for one`);
  t.deepEqual(await scenario.read(leader, hot), ['101']);
});

test.serial('a transaction that needs an additional unlocked key keeps its locks and runs only once', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin();
  const [hot, leader, second, third] = scenario.key();
  const [free] = scenario.key();
  const seen: (readonly string[])[] = [];
  let other: ReturnType<Scenario['transact']> | undefined;
  const pending = scenario.transact(second, [hot], async (within) => {
    seen.push(await read(within, hot));
    other ??= scenario.transact(third, [hot], async (others) => add(others, hot, 1));
    await scenario.sleep(SECOND_MS / 10);
    add(within, free, 1);
  });
  await scenario.until('both', () => pending.answer === 'done' && other?.answer === 'done');
  t.deepEqual(seen, [[]]);
  t.deepEqual([await scenario.read(leader, hot), await scenario.read(leader, free)], [['1'], ['1']]);
});

test.serial('a transaction adds to a large collection after its leader has renewed its actor', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin();
  const [key, leader, second] = scenario.key();
  const fields = Array.from({ length: 1_000 }, (_, at) => [`field ${at}`, 'value']).flat();
  t.is(await scenario.run(second, 'HSET', key, ...fields), ':1000');
  leader.node?.replica.renewActor([]);
  const pending = scenario.transact(second, [key], async (within) => {
    runWithin(within, ['HSET', key, 'one more', 'value']);
  });
  await scenario.until('the transaction to end', () => pending.answer !== undefined);
  t.is(pending.answer, 'done');
  t.is(await scenario.run(second, 'HLEN', key), ':1001');
});
