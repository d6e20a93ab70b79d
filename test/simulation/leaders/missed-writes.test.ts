import test from 'ava';
import { LeaderSelection } from '../../../cluster/quorum/eligibility/leader-selection.js';
import { call } from '../fixtures/connection.js';
import { Scenario } from '../fixtures/scenario.js';
import { ROW } from '../fixtures/small-cluster.js';
import { stubMethod } from '../fixtures/stub-method.js';
import { TEST_TIMEOUT_MS } from '../fixtures/test-timeout.js';

const FAILOVER_MS = 2_500;
const OPTIONS = { smallElementsMax: 4, thresholds: { batchRowsMax: 2, comparedWithAllBelow: 1 } };

for (const [nodes, quorum, position, origin] of [
  [4, { n: 2, r: 1, w: 2 }, 1, 'the other primary'],
  [4, { n: 2, r: 1, w: 2 }, 2, 'a fallback'],
  [5, { n: 1, r: 1, w: 1 }, 1, 'the only other holder'],
  [3, { n: 3, r: 1, w: 2 }, 1, 'one of three primaries'],
] as const) {
  test.serial(`a leader sees what ${origin} has committed without it, although R = 1`, async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    const scenario = await Scenario.begin([{ ...ROW, ...quorum }], nodes, OPTIONS);
    const [key, ...holders] = scenario.key();
    const [leader, client] = [holders[0], holders[position]];
    const text = scenario.keyLedBy(leader);
    await scenario.run(leader, 'SADD', key, ...'abcdef');
    scenario.cut(client, leader);
    await scenario.advance(FAILOVER_MS);
    const pending = scenario.transact(client, [key, text], async (within) => {
      await call(within, 'SADD', key, ...'xyz');
      await call(within, 'append', text, 'a');
    });
    await scenario.until('the transaction', () => pending.answer !== undefined);
    t.is(pending.answer, 'done');
    t.is(await scenario.run(leader, 'SADD', key, 'x'), ':0');
    t.is(await scenario.run(leader, 'SCARD', key), ':9');
    t.is(await scenario.run(leader, 'append', text, 'b'), '2');
  });
}

test.serial('a leader keeps its locks for as long as the rows take through a relay', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const slow = { smallElementsMax: 4, delayUs: 30_000, thresholds: { batchRowsMax: 2, writeRowsPerStep: 1 } };
  const scenario = await Scenario.begin([{ ...ROW, n: 1, r: 1, w: 1 }], 3, slow);
  const [key, leader, client] = scenario.key();
  await scenario.run(leader, 'SADD', key, ...'abcdef');
  scenario.cut(client, leader);
  await scenario.advance(FAILOVER_MS);
  const pending = scenario.transact(client, [key, scenario.keyLedBy(client)], async (within) => {
    await call(within, 'SADD', key, ...Array.from({ length: 150 }, (_, at) => `${at}`));
  });
  await scenario.until('the transaction', () => pending.answer !== undefined);
  const count = scenario.command(leader, 'SCARD', key);
  await scenario.advance(30_000);
  t.deepEqual([pending.answer, count.answer], ['done', ':156']);
});

for (const nodes of [3, 5]) {
  test.serial(`a new large set hides the expired members that its leader has missed: ${nodes} nodes`, async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    const scenario = await Scenario.begin([ROW], nodes, { smallElementsMax: 4, thresholds: { batchRowsMax: 8 } });
    await scenario.advance(2_000);
    const [key, leader, client] = scenario.key();
    const members = (prefix: string, length: number) => Array.from({ length }, (_, at) => `${prefix}${at}`);
    scenario.cut(client, leader);
    await scenario.advance(FAILOVER_MS);
    await scenario.run(leader, 'SADD', key, ...members('first', 10));
    await scenario.run(leader, 'pexpire', key, '200');
    await scenario.advance(20);
    const pending = scenario.transact(client, [key, scenario.keyLedBy(client)], async (within) => {
      await call(within, 'SADD', key, ...members('missed', 20));
    });
    await scenario.until('the transaction', () => pending.answer !== undefined);
    await scenario.advance(250);
    await scenario.run(leader, 'SADD', key, ...members('new', 10));
    scenario.heal();
    await scenario.advance(30_000);
    t.deepEqual([pending.answer, await scenario.run(leader, 'SCARD', key)], ['done', ':10']);
  });
}

test.serial('a leader that has not caught up wakes a blocked client, although it lacks the key', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin([ROW], 3);
  const [key, { node }] = scenario.key();
  if (node === undefined) throw new Error('the leader is down');
  const address = scenario.small.cluster.addressOf(key);
  await scenario.run(scenario.leaderOf(key), 'LLEN', key);
  let attempts = 0;
  const attempt = async () => {
    attempts++;
    return 'nothing' as const;
  };
  await scenario.waitFor(node.blockedClients.begin({ id: 1, type: 'list', addresses: () => [address], attempt }));
  await scenario.advance(3_000);
  attempts = 0;
  await scenario.advance(2_000);
  t.is(attempts, 0);
  stubMethod(t, LeaderSelection.prototype, 'isNodeCaughtUp', () => false);
  await scenario.advance(2_000);
  t.true(attempts > 0);
});
