/** Scripted histories of a leader's commit to one replica set. */

import assert from 'node:assert/strict';
import { call } from '../fixtures/connection.js';
import { add } from '../fixtures/scenario.js';
import { history } from './commit-history.js';
import { COMMIT_MS, type CommitStage, LARGE, SMALL, X, Y, Z } from './commit-stage.js';

/** The error for `OutcomeUnknown`. That for a missed write quorum ends differently. */
const IN_DOUBT = /^-INDOUBT .*; a write may still persist$/;
/** Time until an unresponsive leader has been replaced. */
const FAILOVER_MS = 2_500;

history('an increment sees a SET that its leader lacks', { needs: 'the version check of written keys' }, async (s) => {
  await s.setUnseenBy(s.leader);
  assert.equal(await s.run(s.leader, 'incrby', Z, '1'), '6');
  await s.endsWith({ [Z]: '6' });
});

history(
  'a transaction attempt that replicas reject leaves no changes in cached lists',
  { needs: 'the version check of read-only keys' },
  async (s) => {
    await s.setUnseenBy(s.leader);
    const copied = s.scenario.transact(s.leader, [Z, SMALL, LARGE], async (within) => {
      const value = await call(within, 'get', Z);
      for (const list of [SMALL, LARGE]) {
        if (value === '1') await call(within, 'LPOP', list);
        await call(within, 'RPUSH', list, value);
      }
    });
    assert.equal(await s.reply(copied), 'done');
    await s.endsWith({ [SMALL]: 'a b 5', [LARGE]: 'a b c d e f 5' });
  },
);

history('jobs that share a refused batch or wait behind it take effect once', {}, async (s) => {
  await s.setUnseenBy(s.leader);
  const pop = (list: string) => s.scenario.command(s.second, 'LPOP', list);
  const pending = [s.scenario.command(s.second, 'incrby', Z, '1'), pop(SMALL), pop(LARGE)];
  await s.scenario.advance(COMMIT_MS);
  pending.push(pop(SMALL), pop(LARGE));
  for (const [at, reply] of [...'6aabb'].entries()) assert.equal(await s.reply(pending[at]), reply);
  await s.endsWith({ [LARGE]: 'c d e f' });
});

history('a batch that one replica accepts commits once, and reaches the one that refused it', {}, async (s) => {
  await s.setUnseenBy(s.leader, s.second);
  const pending = s.scenario.transact(s.leader, [X, Z], async (within) =>
    add(within, X, Number(await call(within, 'get', Z))),
  );
  assert.equal(await s.reply(pending), 'done');
  await s.scenario.advance(20 * COMMIT_MS);
  assert(s.hasSame(s.third, s.leader, X));
  await s.endsWith({ [X]: '2', [Z]: '5' });
});

for (const leaderDies of [false, true]) {
  history(
    `one replica rejects a batch, the other applies it and dies${leaderDies ? ', then the leader' : ''}: in doubt, atomic and never rerun`,
    leaderDies ? {} : { needs: 'a new actor after an undecided batch' },
    async (s) => {
      await s.setUnseenBy(s.leader, s.second);
      s.scenario.delay(s.second, s.leader, FAILOVER_MS);
      let runs = 0;
      const pending = s.scenario.transact(s.leader, [X, Y, Z], async (within) => {
        runs++;
        for (const key of [X, Y]) add(within, key, 10);
      });
      await s.scenario.advance(COMMIT_MS);
      s.second.crash('process');
      s.reset(s.second, s.leader);
      assert.equal(await s.reply(pending), 'OutcomeUnknown');
      if (leaderDies) s.leader.crash('process');
      s.leader.start();
      await s.scenario.advance(2 * FAILOVER_MS);
      assert.equal(await s.run(s.leader, 'incrby', X, '100'), '101');
      await s.endsWith({ [X]: '111', [Y]: '11' });
      assert.equal(runs, 1);
    },
  );
}

history(
  'an undecided batch cannot succeed after its leader has moved on to later commands',
  { nodes: 4, needs: 'a new epoch after an undecided batch' },
  async (s) => {
    const [origin] = s.others;
    await s.setUnseenBy(s.leader, s.second);
    s.scenario.delay(s.third, s.second, 500);
    const [releaseReport, releaseBatch] = [s.hold(s.second, 'outcome'), s.hold(s.second)];
    s.scenario.command(origin, 'incrby', Z, '1');
    const first = s.scenario.command(origin, 'LPOP', LARGE);
    await s.scenario.advance(COMMIT_MS);
    s.reset(s.leader, s.second);
    const next = s.scenario.command(s.leader, 'LPOP', LARGE);
    await s.scenario.advance(400);
    releaseBatch();
    releaseReport();
    assert.notEqual(await s.reply(first), await s.reply(next));
  },
);

history(
  'a batch that reached no replica does not reappear when its leader restarts',
  { needs: 'the leader writing last' },
  async (s) => {
    for (const replica of [s.second, s.third]) s.hold(replica);
    const pending = s.scenario.command(s.third, 'incrby', X, '1');
    await s.scenario.advance(COMMIT_MS);
    s.leader.crash('process');
    assert.equal(await s.reply(pending), '2');
    await s.endsWith({ [X]: '2' });
  },
);

history('an origin that has accepted a batch does not reply while it has the only copy', {}, async (s) => {
  const pending = await s.acceptedOnlyBy(s.third, s.third, 'incrby', X, '1');
  assert(!s.hasSame(s.third, s.leader, X) && !s.hasSame(s.third, s.second, X));
  assert.equal(pending.answer, undefined);
  assert.equal(await s.reply(pending), '2');
  assert(s.hasSame(s.third, s.leader, X));
});

for (const [list, rest] of [
  [SMALL, 'b'],
  [LARGE, 'b c d e f'],
]) {
  history(
    `the client gets the original reply if the leader dies after one replica accepted a pop of ${list}`,
    list === SMALL ? { needs: 'receipts' } : {},
    async (s) => {
      const pending = await s.acceptedOnlyBy(s.third, s.second, 'LPOP', list);
      s.leader.crash('process');
      assert.equal(await s.reply(pending), 'a');
      await s.endsWith({ [list]: rest });
    },
  );
}

history(
  'a request is in doubt if the only replica that accepted it stalls until the others have moved on',
  { needs: 'distrust of a tail after a lost epoch' },
  async (s) => {
    const pending = await s.acceptedOnlyBy(s.third, s.third, 'LPOP', SMALL);
    s.third.freeze(3 * FAILOVER_MS * 1_000);
    s.leader.crash('process');
    s.leader.start();
    await s.scenario.advance(2 * FAILOVER_MS);
    assert.equal(await s.run(s.second, 'LPOP', SMALL), 'a');
    assert.match(await s.reply(pending), IN_DOUBT);
    await s.endsWith({ [SMALL]: 'b' });
  },
);

history(
  'a request is in doubt if the only replica that accepted it restarts',
  { durability: 'fsync', needs: 'distrust of a restarted node' },
  async (s) => {
    const pending = await s.acceptedOnlyBy(s.third, s.second, 'incrby', X, '1');
    s.leader.crash('power');
    s.third.crash('process');
    s.third.start();
    assert.match(await s.reply(pending), IN_DOUBT);
    await s.endsWith({ [X]: '2' });
  },
);

history(
  'W replicas have a dead leader’s batch before the next one leads',
  { needs: 'tail completion before a hand-over' },
  async (s) => {
    await s.acceptedOnlyBy(s.third, s.leader, 'incrby', X, '1');
    s.leader.crash('process');
    assert.equal(await s.run(s.second, 'incrby', Y, '1'), '2');
    s.third.crash('process');
    s.leader.start();
    await s.scenario.advance(2 * FAILOVER_MS);
    assert.equal(await s.run(s.second, 'incrby', X, '1'), '3');
  },
);

history('a batch survives although its leader stalls, is replaced and returns', {}, async (s) => {
  const pending = await s.acceptedOnlyBy(s.third, s.second, 'incrby', X, '1');
  s.leader.freeze(FAILOVER_MS * 1_000);
  assert.equal(await s.reply(pending), '2');
  assert.equal(await s.run(s.second, 'incrby', X, '1'), '3');
  assert.equal(await s.run(s.leader, 'incrby', X, '1'), '4');
  await s.endsWith({ [X]: '4' });
});

history('a batch of a replaced leader is refused', { needs: 'the epoch check' }, async (s) => {
  const releases = [s.hold(s.second), s.hold(s.third)];
  s.scenario.command(s.leader, 'LPOP', LARGE);
  await s.scenario.advance(COMMIT_MS);
  s.leader.crash('process');
  assert.equal(await s.run(s.second, 'LLEN', LARGE), ':6');
  for (const release of releases) release();
  await s.endsWith({ [LARGE]: 'a b c d e f' });
});

history(
  'a delayed batch has no effect after its request was resent',
  { nodes: 4, needs: 'the fence at replicas' },
  async (s) => {
    const releases = [s.hold(s.second), s.hold(s.third)];
    const pending = s.scenario.command(s.others[0], 'incrby', X, '1');
    await s.scenario.advance(COMMIT_MS);
    s.reset(s.others[0], s.leader);
    await s.scenario.advance(COMMIT_MS);
    for (const release of releases) release();
    assert.equal(await s.reply(pending), '2');
    await s.endsWith({ [X]: '2' });
  },
);

history('a delayed request has no effect after it was resent', { needs: 'the fence at the leader' }, async (s) => {
  const peer = s.second.node?.peers.get(s.leader.id);
  assert(peer !== undefined);
  const forward = peer.forwardTogether.bind(peer);
  peer.forwardTogether = ([request], body) => {
    const late = Buffer.from(body);
    peer.forwardTogether = forward;
    request.failed(peer, 'timeout');
    void s.scenario.sleep(5 * COMMIT_MS).then(() => forward([{ forwardReplied() {}, failed() {} }], late));
  };
  assert.equal(await s.run(s.second, 'incrby', X, '1'), '2');
  await s.endsWith({ [X]: '2' });
});

history(
  'the leader and a fallback are cut off, and commit: in doubt',
  { nodes: 5, needs: 'reports from all members' },
  async (s) => {
    const [fallback, origin] = s.others;
    for (const replica of [s.second, s.third]) s.hold(replica);
    const pending = s.scenario.command(origin, 'incrby', X, '1');
    await s.scenario.advance(COMMIT_MS);
    for (const one of [s.leader, fallback]) for (const other of [s.second, s.third, origin]) s.scenario.cut(one, other);
    await s.until(() => s.scenario.holds(fallback, X));
    assert.match(await s.reply(pending), IN_DOUBT);
    await s.endsWith({ [X]: '2' });
  },
);

history(
  'the leader is cut off with a node that joins unknown to the origin',
  { isElastic: true, needs: 'the exclusion of new members as witnesses' },
  async (s) => {
    const { cluster } = s.scenario.small;
    for (const replica of [s.second, s.third]) s.hold(replica);
    const pending = s.scenario.command(s.third, 'incrby', X, '1');
    await s.scenario.advance(COMMIT_MS);
    const joiner = cluster.add({ seeds: [s.leader] });
    for (const one of [s.leader, joiner]) for (const other of [s.second, s.third]) s.scenario.cut(one, other);
    joiner.start();
    assert.equal(await s.reply(pending), '2');
    await s.scenario.advance(FAILOVER_MS);
    await s.endsWith({ [X]: '2' });
  },
);

history('both other primaries die with a batch in flight: it commits through fallbacks', { nodes: 5 }, async (s) => {
  for (const replica of [s.second, s.third]) s.hold(replica);
  const pending = s.scenario.command(s.others[0], 'incrby', X, '1');
  await s.scenario.advance(COMMIT_MS);
  for (const replica of [s.second, s.third]) replica.crash('process');
  assert.equal(await s.reply(pending), '2');
  assert.equal(await s.run(s.others[0], 'incrby', X, '1'), '3');
  await s.endsWith({ [X]: '3' });
});

history('a leader whose store lags dies after its commit: the reply is recovered', { nodes: 4 }, async (s) => {
  Object.defineProperty(s.leader.node?.replica.health, 'canBuffer', { value: false });
  s.scenario.delay(s.leader, s.others[0], FAILOVER_MS);
  const pending = s.scenario.command(s.others[0], 'incrby', X, '1');
  await s.scenario.advance(COMMIT_MS);
  s.leader.crash('process');
  s.reset(s.leader, s.others[0]);
  assert.equal(await s.reply(pending), '2');
  await s.endsWith({ [X]: '2' });
});

for (const runner of ['the leader', 'a node that is no replica']) {
  history(
    `with fsync-one a transaction at ${runner} survives a power loss everywhere`,
    { nodes: 4, durability: 'fsync-one' },
    async (s) => {
      const pending = s.scenario.transact(runner === 'the leader' ? s.leader : s.others[0], [X], async (within) =>
        add(within, X, 1),
      );
      assert.equal(await s.reply(pending), 'done');
      for (const machine of s.scenario.machines) machine.crash('power');
      await s.endsWith({ [X]: '2' });
    },
  );
}

history('a leader dies while a list grows: an element popped before the next growth stays popped', {}, async (s) => {
  const replicas = [s.second, s.third];
  s.scenario.command(s.leader, 'RPUSH', SMALL, ...'xyz');
  // At this point the leader has read the key but not yet written it.
  await s.scenario.advance(0.75);
  for (const replica of replicas) s.scenario.delay(s.leader, replica, 10 * COMMIT_MS);
  await s.scenario.advance(COMMIT_MS);
  s.leader.crash('process');
  for (const replica of replicas) s.reset(s.leader, replica);
  assert.equal(await s.run(s.second, 'LPOP', SMALL), 'a');
  assert.equal(await s.run(s.second, 'RPUSH', SMALL, ...'cdef'), ':5');
  await s.endsWith({ [SMALL]: 'b c d e f' });
});

/** Leaves `third` on one side of a network partition with the fallbacks, and drops what is in flight to it. */
async function separateThird(s: CommitStage): Promise<void> {
  for (const one of [s.leader, s.second]) {
    for (const other of [s.third, ...s.others]) {
      s.scenario.cut(one, other);
      s.reset(one, other);
    }
  }
  await s.scenario.advance(2 * FAILOVER_MS);
}

const LACKS_ROWS = { nodes: 5, needs: 'the check for unreachable rows' } as const;

history('a leader that has the header of a grown list but no rows does not delete it', LACKS_ROWS, async (s) => {
  s.hold(s.third);
  s.scenario.cut(s.leader, s.third);
  assert.equal(await s.run(s.leader, 'RPUSH', SMALL, ...'cdef'), ':6');
  // Read repair copies only the header.
  await s.run(s.third, 'get', SMALL);
  await separateThird(s);
  assert.equal(await s.run(s.third, 'LLEN', SMALL), ':0');
  await s.endsWith({ [SMALL]: 'a b c d e f' });
});

history('a leader that pops all elements it has does not delete one that it has missed', LACKS_ROWS, async (s) => {
  s.scenario.cut(s.leader, s.third);
  assert.equal(await s.run(s.leader, 'RPUSH', LARGE, 'g'), ':7');
  await separateThird(s);
  assert.equal(await s.run(s.third, 'LPOP', LARGE, '9'), 'a b c d e f');
  await s.endsWith({ [LARGE]: 'g' });
});

history('a list that was emptied during a network partition is deleted at its next use', { nodes: 5 }, async (s) => {
  await separateThird(s);
  assert.equal(await s.run(s.third, 'LPOP', LARGE, '9'), 'a b c d e f');
  assert.equal(await s.run(s.third, 'RPUSH', LARGE, 'g'), ':1');
  assert.equal(await s.run(s.third, 'LPOP', LARGE), 'g');
  await s.endsWith({ [LARGE]: '*0' });
  assert(!s.scenario.holds(s.leader, LARGE));
});

history('a flood of SETs at every replica starves no job', {}, async (s) => {
  const flood = async (): Promise<void> => {
    for (const machine of s.scenario.machines) s.scenario.setConcurrently(machine, Z, '5');
    await s.scenario.advance(0.25);
  };
  await flood();
  const reader = s.scenario.transact(s.leader, [X, Z], async (within) => add(within, X, 1));
  const unrelated = s.scenario.command(s.second, 'incrby', Y, '1');
  for (let round = 0; round < 200 && !(reader.answer && unrelated.answer); round++) await flood();
  assert.deepEqual([reader.answer, unrelated.answer], ['done', '2']);
  await s.endsWith({ [X]: '2', [Y]: '2' });
});

history('a pipeline of pushes keeps its order while the leader dies and returns', {}, async (s) => {
  const session = s.third.node?.openSession();
  assert(session !== undefined);
  const elements = Array.from({ length: 60 }, (_, at) => String(at));
  for (const [at, element] of elements.entries()) {
    void call(session, 'RPUSH', SMALL, element);
    await s.scenario.advance(at < 20 ? 0.4 : 2);
    if (at === 10) s.leader.crash('process');
    if (at === 25) s.leader.start();
  }
  await s.endsWith({ [SMALL]: `a b ${elements.join(' ')}` });
});

for (const role of ['leader', 'second', 'third'] as const) {
  history(`a primary (${role}) is starved of CPU for five seconds: late replies, no errors`, {}, async (s) => {
    const pending = [];
    for (const ms of [300, 900, 1_200, 700, 1_900]) {
      for (const origin of s.scenario.machines)
        if (origin !== s[role]) pending.push(s.scenario.command(origin, 'incrby', X, '1'));
      await s.scenario.advance(0.75);
      s[role].freeze(ms * 1_000);
      await s.scenario.advance(ms);
    }
    for (const each of pending) assert.match(await s.reply(each), /^\d+$/);
    await s.endsWith({ [X]: String(1 + pending.length) });
  });
}

history('a leader dies after committing a relayed increment: the client gets its reply', {}, async (s) => {
  s.scenario.cut(s.leader, s.third);
  await s.scenario.advance(FAILOVER_MS);
  const pending = await s.acceptedOnlyBy(s.second, s.third, 'incrby', X, '1');
  s.leader.crash('power');
  assert.equal(await s.reply(pending), '2');
  await s.endsWith({ [X]: '2' });
});

/** Gets the leader revoked while it stays connected. It confirms no view until the returned function is called. */
function revokeUnconfirmed(s: CommitStage): () => void {
  s.scenario.delay(s.third, s.leader, 10 * FAILOVER_MS);
  return s.hold(s.leader, 'leaders');
}

history('a revoked leader that stays connected but never confirms does not block the next leader', {}, async (s) => {
  const release = revokeUnconfirmed(s);
  await s.scenario.advance(FAILOVER_MS);
  const pending = s.scenario.transact(s.third, [X], async (within) => add(within, X, 1));
  assert.equal(await s.reply(pending), 'done');
  release();
  await s.endsWith({ [X]: '2' });
});

history(
  'a revoked leader that never confirms cannot finish its batch after the next leader has begun',
  { needs: 'the epoch check' },
  async (s) => {
    const releases = [s.hold(s.second), s.hold(s.third)];
    const stale = s.scenario.command(s.leader, 'LPOP', LARGE, '2');
    await s.scenario.advance(COMMIT_MS);
    releases.push(revokeUnconfirmed(s));
    await s.scenario.advance(FAILOVER_MS);
    assert.equal(await s.run(s.third, 'LLEN', LARGE), ':6');
    for (const release of releases) release();
    assert.match(await s.reply(stale), IN_DOUBT);
    await s.endsWith({ [LARGE]: 'a b c d e f' });
  },
);

history('a batch that one replica accepted survives a revoked leader that never confirms', {}, async (s) => {
  s.hold(s.second);
  const release = revokeUnconfirmed(s);
  const pending = s.scenario.command(s.second, 'LPOP', LARGE);
  await s.scenario.advance(FAILOVER_MS);
  assert.equal(await s.run(s.third, 'LPOP', LARGE), 'b');
  release();
  assert.equal(await s.reply(pending), 'a');
  await s.endsWith({ [LARGE]: 'c d e f' });
});
