/** A leader that has stalled may consider its peers unreachable while they still reach it. Their clients must not notice. */
import assert from 'node:assert/strict';
import test from 'ava';
import { REFUSED_MS_MAX, RETRY_MS } from '../../cluster/executor/limits.js';
import { toRead } from '../../cluster/executor/locked-key.js';
import { BUSY_MS } from './busy.js';
import { DB } from './row-name.js';
import { ROW } from './small-cluster.js';
import { add, Story } from './story.js';

const BLIND_MS = 300;

async function open(r: number = ROW.r) {
  const story = await Story.begin([{ ...ROW, r }], 3);
  const [key, leader, origin, third] = story.key();
  let blindUntilMs = 0;
  const session = leader.node?.openSession();
  for (const other of [origin, third]) {
    const peer = session?.soleLeader([toRead(session.addressOf(DB, Buffer.from(story.keyLedBy(other))))])?.peer;
    assert(peer !== undefined);
    const reachable = peer.reachable.bind(peer);
    peer.reachable = () => story.nowMs >= blindUntilMs && reachable();
  }
  const blind = (ms: number): void => {
    blindUntilMs = story.nowMs + ms;
  };
  const transact = async (onRun?: () => void): Promise<string | undefined> => {
    const asked = story.transact(origin, [key], async (within) => {
      onRun?.();
      add(within, key, 1);
    });
    await story.until('the transaction', () => asked.answer !== undefined);
    return asked.answer;
  };
  return { story, key, origin, third, blind, transact };
}

test.serial('a transaction is retried if the leader cannot read its key', async (t) => {
  t.timeout(BUSY_MS);
  const { story, key, origin, blind, transact } = await open();
  blind(BLIND_MS);
  t.is(await transact(), 'done');
  t.deepEqual(await story.read(origin, key), ['1']);
});

test.serial('a transaction is retried if the leader refuses its commit', async (t) => {
  t.timeout(BUSY_MS);
  const { story, key, origin, blind, transact } = await open();
  let runs = 0;
  t.is(await transact(() => ++runs === 1 && blind(BLIND_MS)), 'done');
  t.deepEqual([runs, await story.read(origin, key)], [2, ['1']]);
});

for (const [name, args, reply, length] of [
  ['LPOP', [], 'a', ':1'],
  ['RPUSH', ['c'], ':3', ':3'],
] as const) {
  test.serial(`${name} is retried if only the leader lacks a quorum`, async (t) => {
    t.timeout(BUSY_MS);
    const { story, key, origin, blind } = await open();
    await story.run(origin, 'RPUSH', key, 'a', 'b');
    blind(BLIND_MS);
    t.is(await story.run(origin, name, key, ...args), reply);
    t.is(await story.run(origin, 'LLEN', key), length);
  });
}

test.serial('retries end if the leader neither recovers nor is replaced', async (t) => {
  t.timeout(BUSY_MS);
  const { story, key, origin, blind, transact } = await open();
  blind(3 * REFUSED_MS_MAX);
  t.deepEqual([await transact(), await story.run(origin, 'LPOP', key)], ['ReadQuorumNotMet', 'ReadQuorumNotMet']);
});

test.serial('nothing waits if the origin lacks the quorum too', async (t) => {
  t.timeout(BUSY_MS);
  const { story, key, origin, third, transact } = await open(3);
  third.crash('process');
  await story.pass(REFUSED_MS_MAX);
  const startMs = story.nowMs;
  t.deepEqual([await transact(), await story.run(origin, 'LPOP', key)], ['ReadQuorumNotMet', 'ReadQuorumNotMet']);
  t.true(story.nowMs - startMs < RETRY_MS);
});
