/**
 * A leader that has stalled may consider its peers unreachable while they still reach it. Their clients must not
 * notice.
 */
import assert from 'node:assert/strict';
import test from 'ava';
import { REFUSED_MS_MAX, RETRY_MS } from '../../../cluster/executor/limits.js';
import { toRead } from '../../../cluster/executor/locked-key.js';
import { longTest } from '../../long-test.js';
import { add, Scenario } from '../fixtures/scenario.js';
import { ROW } from '../fixtures/small-cluster.js';
import { TEST_TIMEOUT_MS } from '../fixtures/test-timeout.js';
import { DB } from '../world/row-name.js';

const BLIND_MS = 300;

async function open(r: number = ROW.r) {
  const scenario = await Scenario.begin([{ ...ROW, r }], 3);
  const [key, leader, origin, third] = scenario.key();
  let blindUntilMs = 0;
  const session = leader.node?.openSession();
  for (const other of [origin, third]) {
    const peer = session?.soleLeader([toRead(session.addressOf(DB, Buffer.from(scenario.keyLedBy(other))))])?.peer;
    assert(peer !== undefined);
    const reachable = peer.reachable.bind(peer);
    peer.reachable = () => scenario.nowMs >= blindUntilMs && reachable();
  }
  const blind = (ms: number): void => {
    blindUntilMs = scenario.nowMs + ms;
  };
  const transact = async (onRun?: () => void): Promise<string | undefined> => {
    const pending = scenario.transact(origin, [key], async (within) => {
      onRun?.();
      add(within, key, 1);
    });
    await scenario.until('the transaction', () => pending.answer !== undefined);
    return pending.answer;
  };
  return { scenario, key, origin, third, blind, transact };
}

test.serial('a transaction is retried if the leader cannot read its key', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const { scenario, key, origin, blind, transact } = await open();
  blind(BLIND_MS);
  t.is(await transact(), 'done');
  t.deepEqual(await scenario.read(origin, key), ['1']);
});

test.serial('a transaction commits although its leader has lost its quorum since the grant', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const { scenario, key, origin, blind, transact } = await open();
  let runs = 0;
  t.is(await transact(() => ++runs === 1 && blind(BLIND_MS)), 'done');
  t.deepEqual([runs, await scenario.read(origin, key)], [1, ['1']]);
});

for (const [name, args, reply, length] of [
  ['LPOP', [], 'a', ':1'],
  ['RPUSH', ['c'], ':3', ':3'],
] as const) {
  test.serial(`${name} is retried if only the leader lacks a quorum`, async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    const { scenario, key, origin, blind } = await open();
    await scenario.run(origin, 'RPUSH', key, 'a', 'b');
    blind(BLIND_MS);
    t.is(await scenario.run(origin, name, key, ...args), reply);
    t.is(await scenario.run(origin, 'LLEN', key), length);
  });
}

longTest('retries end if the leader neither recovers nor is replaced', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const { scenario, key, origin, blind, transact } = await open();
  blind(3 * REFUSED_MS_MAX);
  t.is(await transact(), 'ReadQuorumNotMet');
  t.regex(await scenario.run(origin, 'LPOP', key), /^-CLUSTERDOWN .* answered the read$/);
});

test.serial('requests fail without retries if the origin lacks a quorum too', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const { scenario, key, origin, third, transact } = await open(3);
  third.crash('process');
  await scenario.advance(REFUSED_MS_MAX);
  const startMs = scenario.nowMs;
  t.is(await transact(), 'ReadQuorumNotMet');
  t.regex(await scenario.run(origin, 'LPOP', key), /^-CLUSTERDOWN .* answered the read$/);
  t.true(scenario.nowMs - startMs < RETRY_MS);
});
