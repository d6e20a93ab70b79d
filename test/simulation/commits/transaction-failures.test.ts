/** Scenarios in which participants of a transaction are isolated, crash or cannot write before the commit completes. */
import test from 'ava';
import type { Keys } from '../../../cluster/executor/keys.js';
import { LOCK_LEASE_MS, TRANSFER_MS_MAX, WAIT_TO_LEAD_MS } from '../../../cluster/quorum/eligibility/limits.js';
import { STABLE_MS } from '../../../cluster/wire/limits.js';
import { longTest } from '../../long-test.js';
import { runWithin } from '../fixtures/connection.js';
import { read } from '../fixtures/read-siblings.js';
import { add, put, Scenario } from '../fixtures/scenario.js';
import { ROW, STRICT_ROW } from '../fixtures/small-cluster.js';
import { TEST_TIMEOUT_MS } from '../fixtures/test-timeout.js';

/** Long enough to detect that a node is down and to release the locks of its transactions. */
const DETECTION_MS = 3_000;
/** Long enough for the locks to be released, but shorter than the coordinator keeps retrying a commit. */
const CUT_MS = 2_200;
const TOGETHER_MS = 2_000;

/** Sets all keys to a value. */
function setting(keys: readonly string[], value: string): (within: Keys) => Promise<void> {
  return async (within) => {
    for (const key of keys) put(within, key, value);
  };
}

test.serial('a transaction that has lost its locks restarts without overwriting newer writes', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin([STRICT_ROW]);
  const [x, leaderOfX] = scenario.key();
  const y = scenario.keyLedBy(scenario.another(leaderOfX));
  const slow = scenario.another(leaderOfX, scenario.leaderOf(y));
  let runs = 0;
  const request = scenario.transact(slow, [x, y], async (within) => {
    if (++runs === 1) await scenario.sleep(DETECTION_MS + TOGETHER_MS);
    add(within, x, 1);
    add(within, y, -1);
  });
  await scenario.until('the transaction to run', () => runs === 1);
  scenario.cutOff(slow);
  await scenario.advance(DETECTION_MS);
  scenario.heal();
  const other = scenario.transact(leaderOfX, [x], async (within) => add(within, x, 10));
  await scenario.until('both to end', () => other.answer !== undefined && request.answer !== undefined);
  t.deepEqual([other.answer, request.answer, runs], ['done', 'done', 2]);
  t.deepEqual(await scenario.read(slow, x), ['11']);
  t.deepEqual(await scenario.read(slow, y), ['-1']);
});

test.serial('a node that was isolated with its locks does not commit after it has lost them', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin([STRICT_ROW]);
  const [x, leader] = scenario.key();
  const y = scenario.keyLedBy(leader);
  const late = scenario.another(leader);
  const request = scenario.transact(late, [x, y], async (within) => {
    for (const machine of scenario.machines) if (machine !== late) scenario.cut(late, machine);
    add(within, x, 1);
    add(within, y, -1);
  });
  await scenario.advance(CUT_MS);
  const other = scenario.transact(leader, [x], async (within) => add(within, x, 10));
  await scenario.until('another transaction', () => other.answer !== undefined);
  t.is(request.answer, 'OutcomeUnknown');
  scenario.heal();
  await scenario.advance(DETECTION_MS);
  t.deepEqual([await scenario.read(leader, x), await scenario.read(leader, y)], [['10'], []]);
});

test.serial('if one leader has committed when the coordinator dies, the other leader commits too', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin([STRICT_ROW]);
  const [x, leaderOfX] = scenario.key();
  const y = scenario.keyLedBy(scenario.another(leaderOfX));
  const dying = scenario.another(leaderOfX, scenario.leaderOf(y));
  // The other leader grants its lock, then receives nothing more from the coordinator.
  scenario.transact(dying, [x, y], async (within) => {
    scenario.cut(dying, scenario.leaderOf(y));
    await setting([x, y], 'new')(within);
  });
  await scenario.until('one leader to write', () => scenario.holds(leaderOfX, x));
  dying.crash('process');
  t.false(scenario.holds(scenario.leaderOf(y), y));
  const next = scenario.transact(leaderOfX, [x, y], setting([], ''));
  await scenario.until('another transaction to have the keys', () => next.answer !== undefined);
  t.deepEqual([await scenario.read(leaderOfX, x), await scenario.read(leaderOfX, y)], [['new'], ['new']]);
});

test.serial(
  'if a coordinator dies before writing its own key, the next leader of that key sees the write',
  async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    const scenario = await Scenario.begin([ROW]);
    const [x, dying, next] = scenario.key();
    const other = scenario.another(...scenario.primariesOf(x));
    const y = scenario.keyLedBy(other);
    scenario.transact(dying, [x, y], async (within) => {
      // The coordinator writes its own key only after the other leader responds.
      scenario.delay(other, dying, DETECTION_MS);
      await setting([x, y], 'new')(within);
    });
    await scenario.until('the other leader to write', () => scenario.holds(other, y));
    dying.crash('process');
    await scenario.advance(20);
    t.is(await scenario.tryRun(next, 'append', x, '!'), '4');
  },
);

test.serial('leaders that query different nodes for a transaction outcome all reach the same one', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin([STRICT_ROW]);
  const [x, first] = scenario.key();
  const y = scenario.keyLedBy(scenario.another(first));
  const second = scenario.leaderOf(y);
  const z = scenario.keyLedBy(scenario.another(first, second));
  const third = scenario.leaderOf(z);
  const dying = scenario.another(first, second, third);
  scenario.transact(dying, [x, y, z], async (within) => {
    scenario.cut(dying, first);
    scenario.cut(dying, second);
    await setting([x, y, z], 'new')(within);
  });
  await scenario.until('only the third leader to write', () => scenario.holds(third, z));
  // Only the second leader can reach the third.
  scenario.cut(first, third);
  dying.crash('process');
  await scenario.advance(DETECTION_MS);
  scenario.heal();
  await scenario.advance(DETECTION_MS);
  for (const key of [x, y, z]) t.deepEqual(await scenario.read(first, key), ['new']);
});

longTest('a key is unlocked soon after the only replica of another key in its transaction dies', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin([STRICT_ROW, { ...STRICT_ROW, prefix: 'one:', n: 1, r: 1, w: 1 }]);
  const [x, leaderOfX] = scenario.key();
  const alone = scenario.keyLedBy(scenario.another(leaderOfX), 'one:');
  const request = scenario.transact(
    scenario.another(leaderOfX, scenario.leaderOf(alone)),
    [x, alone],
    async (within) => {
      scenario.leaderOf(alone).crash('process');
      await setting([x, alone], 'new')(within);
    },
  );
  await scenario.until('the node to die', () => scenario.leaderOf(alone).incarnation === undefined);
  const next = scenario.transact(leaderOfX, [x], setting([x], 'next'));
  const beganMs = scenario.nowMs;
  await scenario.until('the other key', () => next.answer !== undefined);
  t.is(next.answer, 'done');
  // The leaders change, and wait as long as they may for the write that cannot finish.
  t.true(scenario.nowMs - beganMs < TRANSFER_MS_MAX + WAIT_TO_LEAD_MS);
  await scenario.until('the answer', () => request.answer !== undefined);
  t.is(request.answer, 'WriteQuorumNotMet');
  t.deepEqual(await scenario.read(leaderOfX, x), ['next']);
  // The remaining key is written once its node is back.
  scenario.leaderOf(alone).start();
  await scenario.advance(DETECTION_MS);
  t.deepEqual(await scenario.read(leaderOfX, alone), ['new']);
});

test.serial(
  'an acknowledged transaction survives when its coordinator dies and a leader loses its buffered writes',
  async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    const scenario = await Scenario.begin([ROW]);
    const [x, leaderOfX] = scenario.key();
    const y = scenario.keyLedBy(scenario.another(leaderOfX));
    const restarted = scenario.leaderOf(y);
    const dying = scenario.another(...scenario.primariesOf(x), ...scenario.primariesOf(y));
    const request = scenario.transact(dying, [x, y], setting([x, y], 'new'));
    await scenario.until('the answer', () => request.answer !== undefined);
    t.is(request.answer, 'done');
    dying.crash('process');
    restarted.crash('process');
    restarted.start();
    await scenario.until('the leader to restart', () => restarted.node !== undefined);
    t.false(scenario.holds(restarted, y));
    await scenario.advance(DETECTION_MS);
    for (const key of [x, y]) {
      for (const machine of scenario.primariesOf(y))
        t.deepEqual(await scenario.read(machine, key), ['new'], machine.host);
    }
  },
);

for (const [nodes, where] of [
  [3, 'the coordinator writes to all replicas'],
  [5, 'each leader writes its own keys'],
] as const) {
  test.serial(
    `an increment builds on a transaction that the leader could not store on its full disk: ${where}`,
    async (t) => {
      t.timeout(TEST_TIMEOUT_MS);
      const scenario = await Scenario.begin([ROW], nodes);
      const [x, leaderOfX, second] = scenario.key();
      const y = scenario.keyLedBy(second);
      const adding = (by: number) => async (within: Keys) => {
        add(within, x, by);
        add(within, y, by);
      };
      const before = scenario.transact(second, [x, y], adding(5));
      await scenario.until('the first values', () => before.answer === 'done');
      scenario.fillDisk(leaderOfX, true);
      const request = scenario.transact(second, [x, y], adding(100));
      // Shorter than the leader's retry delay.
      await scenario.advance(50);
      scenario.fillDisk(leaderOfX, false);
      const increment = { kind: 'increment', by: { units: 1n, scale: 0 }, isFloat: false } as const;
      const next = scenario.change(leaderOfX, x, increment);
      await scenario.until('both', () => next.answer !== undefined && request.answer !== undefined);
      await scenario.advance(DETECTION_MS);
      t.deepEqual([next.answer, request.answer], [true, 'done']);
      t.deepEqual([await scenario.read(second, x), await scenario.read(second, y)], [['106'], ['105']]);
    },
  );
}

test.serial('a leader that stalled during a commit releases the locks as soon as it resumes', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin([ROW]);
  const [x, leader, , third] = scenario.key();
  // Avoid probation: a node that drops out soon after connecting still counts as down for a while after it returns.
  await scenario.advance(STABLE_MS);
  const request = scenario.transact(third, [x], async (within) => {
    leader.freeze(TOGETHER_MS * 1_000);
    add(within, x, 1);
  });
  await scenario.until('the answer', () => request.answer !== undefined);
  t.is(request.answer, 'done');
  await scenario.advance(TOGETHER_MS);
  const beganMs = scenario.nowMs;
  const increment = { kind: 'increment', by: { units: 1n, scale: 0 }, isFloat: false } as const;
  const next = scenario.change(leader, x, increment);
  await scenario.until('another change', () => next.answer !== undefined);
  t.true(scenario.nowMs - beganMs < DETECTION_MS / 10, `${scenario.nowMs - beganMs} ms`);
  t.deepEqual(await scenario.read(third, x), ['2']);
});

test.serial('a leader with a full disk does not return an element that a transaction has already popped', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin([ROW], 3);
  const [queue, leader, second] = scenario.key();
  const other = scenario.keyLedBy(second);
  const elements = Array.from({ length: 1_000 }, (_, at) => `${at}`);
  await scenario.run(second, 'RPUSH', queue, ...elements);
  t.is(await scenario.run(leader, 'LPOP', queue), '0');
  scenario.fillDisk(leader, true);
  let popped = '';
  const request = scenario.transact(second, [queue, other], async (within) => {
    runWithin(within, ['LPOP', queue], (element) => {
      popped = element;
    });
    put(within, other, 'needs room');
  });
  await scenario.until('the transaction', () => request.answer !== undefined);
  t.deepEqual([request.answer, popped], ['done', '1']);
  t.is(await scenario.run(leader, 'LPOP', queue), '2');
});

test.serial(
  'a leader keeps its actor if all replicas refuse a commit, and the commit succeeds if only the leader refuses',
  async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    const scenario = await Scenario.begin([ROW]);
    const [x, leader, second, third] = scenario.key();
    const actor = (): string | undefined => leader.node?.replica.mintingActor(null).toString('hex');
    const before = actor();
    for (const machine of [leader, second, third]) scenario.fillDisk(machine, true);
    const refused = scenario.transact(second, [x], setting([x], 'old'));
    await scenario.until('the first answer', () => refused.answer !== undefined);
    t.deepEqual([refused.answer, actor()], ['StoreFailed', before]);
    for (const machine of [second, third]) scenario.fillDisk(machine, false);
    for (const client of [second, scenario.another(leader, second, third)]) {
      const request = scenario.transact(client, [x], setting([x], client.host));
      await scenario.until('the answer', () => request.answer !== undefined);
      t.is(request.answer, 'done');
      t.deepEqual(await scenario.read(second, x), [client.host]);
    }
  },
);

test.serial('a transaction restarts if it needs more keys after losing its first locks', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  for (const count of [1, 2]) {
    // In the same cluster, links that fail a second time would stay on probation for longer.
    const scenario = await Scenario.begin([STRICT_ROW]);
    const [x, leaderOfX] = scenario.key();
    const more = scenario.keyLedBy(leaderOfX);
    const y = scenario.keyLedBy(scenario.another(leaderOfX));
    const slow = scenario.another(leaderOfX, scenario.leaderOf(y));
    const keys = [x, y].slice(0, count);
    let runs = 0;
    const request = scenario.transact(slow, keys, async (within) => {
      const [before = ''] = await read(within, x);
      if (++runs === 1) await scenario.sleep(DETECTION_MS + TOGETHER_MS);
      for (const key of [...keys, more]) put(within, key, `${before} slow`);
    });
    await scenario.until('the transaction to run', () => runs === 1);
    scenario.cutOff(slow);
    await scenario.advance(DETECTION_MS);
    scenario.heal();
    const other = scenario.transact(leaderOfX, [x], async (within) => put(within, x, 'other'));
    await scenario.until('both to end', () => other.answer !== undefined && request.answer !== undefined);
    t.deepEqual([other.answer, request.answer], ['done', 'done']);
    for (const key of [...keys, more]) t.deepEqual(await scenario.read(slow, key), ['other slow'], `${keys}: ${key}`);
  }
});

test.serial('a transaction commits although each confirmation of its locks arrives late', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin([STRICT_ROW], 3, { delayUs: 0.6 * LOCK_LEASE_MS * 1000 });
  await scenario.advance(DETECTION_MS);
  const [key, leader, origin] = scenario.key();
  const request = scenario.transact(origin, [key], async (within) => {
    await scenario.sleep(2 * LOCK_LEASE_MS);
    put(within, key, 'new');
  });
  await scenario.until('the answer', () => request.answer !== undefined);
  t.is(request.answer, 'done');
  t.deepEqual(await scenario.read(leader, key), ['new']);
});
