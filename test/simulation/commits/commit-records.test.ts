/** Scripted histories of records with several replica sets, remote locks or many steps. */

import assert from 'node:assert/strict';
import { CommitRows } from '../../../cluster/executor/commit-rows.js';
import type { Keys } from '../../../cluster/executor/keys.js';
import { leadersAt } from '../checkers/leaks.js';
import { call } from '../fixtures/connection.js';
import { DISK_FULL } from '../fixtures/reply-text.js';
import type { Machine } from '../world/machine.js';
import { DB } from '../world/row-name.js';
import { history } from './commit-history.js';
import { COMMIT_MS, type CommitStage, LARGE, SMALL, X } from './commit-stage.js';

const FAILOVER_MS = 2_500;
const SMALL_STEPS = { syncEncodeMax: 8, writeRowsPerStep: 4 };
const SET = '{k}set';
const OLD_MEMBERS = 6;
const NEW_MEMBERS = 200;

/** Moves a unit with absolute values, so that a lost update changes the sum. */
function transfer(from: string, to: string): (within: Keys) => Promise<void> {
  return async (within) => {
    for (const [key, by] of [
      [from, -1],
      [to, 1],
    ] as const)
      await call(within, 'set', key, `${Number(await call(within, 'get', key)) + by}`);
  };
}

/** Returns a key of this leader, and a primary of it that does not store `X`. */
function keyElsewhere(s: CommitStage, leader: Machine): [key: string, stranger: Machine] {
  for (let tries = 0; tries < 100; tries++) {
    const key = s.scenario.keyLedBy(leader);
    const stranger = s.scenario.primariesOf(key).find((machine) => s.others.includes(machine));
    if (stranger !== undefined) return [key, stranger];
  }
  throw new Error('all keys of the leader have the same replicas');
}

history(
  'a leader dies when one replica of one of two replica sets has its record',
  { nodes: 5, partitionCount: 64, scheme: 'scattered', needs: 'completion by a witness' },
  async (s) => {
    const [y, stranger] = keyElsewhere(s, s.leader);
    s.scenario.transact(s.leader, [X, y], transfer(X, y));
    await s.until(() => s.leader.node?.paths['record, several replica sets'] === 1);
    for (const machine of s.scenario.machines) if (machine !== stranger) s.hold(machine);
    await s.until(() => s.scenario.holds(stranger, y));
    s.leader.crash('process');
    await s.scenario.advance(FAILOVER_MS);
    await s.endsWith({ [X]: '0', [y]: '1' });
  },
);

for (const isEligible of [true, false]) {
  history(
    `${isEligible ? 'an eligible' : 'an ineligible'} origin is paused with its record in flight, and loses its locks`,
    { nodes: 5, ...(!isEligible && { needs: 'the fence of a batch' }) },
    async (s) => {
      const [origin] = s.others;
      const [y, z] = [s.scenario.keyLedBy(s.second), s.scenario.keyLedBy(s.third)];
      if (!isEligible) leadersAt(origin).stepDown();
      await s.scenario.advance(COMMIT_MS);
      const releases = s.scenario.machines.map((machine) => s.hold(machine, 'batch', origin));
      const paused = s.scenario.transact(origin, [X, y], transfer(X, y));
      await s.until(() => origin.node?.paths['record, remote locks'] === 1);
      await s.scenario.advance(COMMIT_MS);
      origin.freeze(4 * FAILOVER_MS * 1_000);
      assert.equal(await s.reply(s.scenario.transact(s.leader, [y, z], transfer(y, z))), 'done');
      for (const release of releases) release();
      const isRerun = (await s.reply(paused)) === 'done';
      await s.endsWith(isRerun ? { [X]: '0', [y]: '0', [z]: '1' } : { [X]: '1', [y]: '-1', [z]: '1' });
    },
  );
}

history(
  'a leader restarts between its grant and the commit',
  { nodes: 5, needs: 'the check for a restarted leader' },
  async (s) => {
    const [origin, other] = s.others;
    const y = s.scenario.keyLedBy(other);
    let isFirstRun = true;
    let isOvertaken = false;
    const pending = s.scenario.transact(origin, [X, y], async (within) => {
      await transfer(X, y)(within);
      if (!isFirstRun) return;
      isFirstRun = false;
      while (!isOvertaken) await s.scenario.sleep(1);
    });
    await s.until(() => !isFirstRun);
    s.leader.crash('process');
    s.leader.start();
    await s.until(() => s.scenario.machines.every(({ node }) => node?.isReachable(s.leader.id) === true));
    assert.equal(await s.run(s.leader, 'append', X, '0'), '2');
    isOvertaken = true;
    assert.equal(await s.reply(pending), 'done');
    await s.endsWith({ [X]: '9', [y]: '1' });
  },
);

history('a record reaches a leader through a relay', { nodes: 5 }, async (s) => {
  const [origin] = s.others;
  const y = s.scenario.keyLedBy(origin);
  s.scenario.cut(origin, s.leader);
  await s.scenario.advance(FAILOVER_MS);
  assert.equal(await s.reply(s.scenario.transact(origin, [X, y], transfer(X, y))), 'done');
  assert.equal(await s.run(s.leader, 'append', X, '7'), '2');
  await s.endsWith({ [X]: '07', [y]: '1' });
});

for (const moment of ['before', 'after'] as const) {
  history(
    `a replica replaces a large collection, and loses its link to the leader ${moment} it locks`,
    {},
    async (s) => {
      const { second: origin, leader } = s;
      const y = s.scenario.keyLedBy(origin);
      const elements = [...'uvwxyz'];
      const loseLink = (): void => {
        s.scenario.cut(origin, leader);
        s.reset(origin, leader);
      };
      if (moment === 'before') loseLink();
      await s.scenario.advance(FAILOVER_MS);
      const pending = s.scenario.transact(origin, [LARGE, y], async (within) => {
        await call(within, 'del', LARGE);
        await call(within, 'RPUSH', LARGE, ...elements);
        if (moment === 'after' && origin.node?.isReachable(leader.id) === true) loseLink();
        await s.scenario.sleep(COMMIT_MS);
      });
      assert.equal(await s.reply(pending), 'done');
      assert.equal(await s.run(leader, 'LRANGE', LARGE, '0', '-1'), elements.join(' '));
      await s.endsWith({ [LARGE]: elements.join(' ') });
    },
  );
}

/** Starts a large `SADD` at `origin`, and returns once its leader has written some of the members. */
async function halfAdded(s: CommitStage, origin: Machine) {
  await s.run(origin, 'SADD', SET, ...Array.from({ length: OLD_MEMBERS }, (_, at) => `old${at}`));
  const written = (): number => s.leader.node?.counters.coordinated_puts ?? 0;
  const before = written();
  const pending = s.scenario.command(origin, 'SADD', SET, ...Array.from({ length: NEW_MEMBERS }, (_, at) => `${at}`));
  await s.until(() => written() > before + NEW_MEMBERS / 4);
  return pending;
}

for (const needs of ['completion by a witness', 'the wait for a large record'] as const) {
  history(`a leader dies halfway through a large command (${needs})`, { thresholds: SMALL_STEPS, needs }, async (s) => {
    const pending = await halfAdded(s, s.third);
    s.leader.crash('process');
    assert.equal(await s.run(s.second, 'SCARD', SET), `:${OLD_MEMBERS + NEW_MEMBERS}`);
    assert.equal(await s.reply(pending), `:${NEW_MEMBERS}`);
    await s.endsWith({});
  });
}

history(
  'a large command that loses its write quorum is in doubt, but never visible in part',
  { nodes: 5, thresholds: SMALL_STEPS, quorum: { w: 3, sloppy: false } },
  async (s) => {
    const pending = await halfAdded(s, s.leader);
    s.third.crash('process');
    assert.match(await s.reply(pending), /^-INDOUBT 2 of 3 required replicas acknowledged/);
    assert.equal(await s.run(s.second, 'SCARD', SET), `:${OLD_MEMBERS + NEW_MEMBERS}`);
  },
);

history('the witness of a large command dies before it has all steps', { thresholds: SMALL_STEPS }, async (s) => {
  s.hold(s.second);
  await s.run(s.leader, 'SADD', SET, ...'abcdef');
  const pending = s.scenario.command(s.third, 'SADD', SET, ...Array.from({ length: NEW_MEMBERS }, (_, at) => `${at}`));
  await s.scenario.advance(COMMIT_MS);
  s.second.crash('process');
  assert.equal(await s.reply(pending), `:${NEW_MEMBERS}`);
  await s.endsWith({});
  assert.equal(await s.run(s.second, 'SCARD', SET), `:${OLD_MEMBERS + NEW_MEMBERS}`);
});

history(
  'a large command writes nothing while all primaries are full',
  { nodes: 5, thresholds: SMALL_STEPS },
  async (s) => {
    await s.run(s.leader, 'SADD', SET, ...'abcdef');
    const primaries = [s.leader, s.second, s.third];
    for (const machine of primaries) s.scenario.fillDisk(machine, true);
    const members = Array.from({ length: NEW_MEMBERS }, (_, at) => `${at}`);
    assert.equal(await s.run(s.leader, 'SADD', SET, ...members), DISK_FULL);
    for (const machine of primaries) s.scenario.fillDisk(machine, false);
    await s.endsWith({});
    assert.equal(await s.run(s.leader, 'SCARD', SET), `:${OLD_MEMBERS}`);
  },
);

/** Fills the leader's disk, and adds a member that it cannot store. */
async function leaderLacksRow(s: CommitStage): Promise<void> {
  await s.run(s.leader, 'SADD', SET, ...'abcdef');
  s.scenario.fillDisk(s.leader, true);
  assert.equal(await s.run(s.second, 'SADD', SET, 'x'), ':1');
}

history('all disks are full, and the leader deletes a large collection of which it lacks a row', {}, async (s) => {
  await leaderLacksRow(s);
  for (const machine of s.scenario.machines) s.scenario.fillDisk(machine, true);
  assert.equal(await s.run(s.second, 'del', SET), ':1');
  for (const machine of s.scenario.machines) s.scenario.fillDisk(machine, false);
  await s.run(s.leader, 'SADD', SET, ...'uvwyz');
  await s.endsWith({});
  assert.equal(await s.run(s.leader, 'SCARD', SET), ':5');
});

history('a large collection stays available although its leader has no space for one of its rows', {}, async (s) => {
  await leaderLacksRow(s);
  for (const [at, machine] of s.scenario.machines.entries()) {
    assert.equal(await s.run(machine, 'SADD', SET, `y${at}`), ':1');
    assert.equal(await s.run(machine, 'SCARD', SET), `:${OLD_MEMBERS + 2 + at}`);
    await s.scenario.advance(2 * FAILOVER_MS);
  }
});

history('a leader counts and deletes a large collection of which its full replicas lack a row', {}, async (s) => {
  await s.run(s.leader, 'SADD', SET, ...'abcdef');
  const [missing, holding] = [s.second, s.third];
  s.scenario.fillDisk(missing, true);
  assert.equal(await s.run(s.leader, 'SADD', SET, 'x'), ':1');
  holding.crash('process');
  await s.scenario.advance(FAILOVER_MS);
  assert.equal(await s.run(s.leader, 'SCARD', SET), `:${OLD_MEMBERS + 1}`);
  assert.equal(await s.run(s.leader, 'del', SET), ':1');
});

history('a flush during a large command does not bring the key back', { thresholds: SMALL_STEPS }, async (s) => {
  await s.run(s.leader, 'SADD', SET, ...'abcdef');
  // The header is rewritten at most once a second.
  await s.scenario.advance(FAILOVER_MS);
  const { encodeSlowly } = CommitRows.prototype;
  CommitRows.prototype.encodeSlowly = function (...args) {
    CommitRows.prototype.encodeSlowly = encodeSlowly;
    const encoding = encodeSlowly.apply(this, args);
    const counter = s.leader.node?.hybridClock.next() ?? 0;
    for (const { node } of s.scenario.machines) node?.replica.flushUpTo(DB, counter);
    return encoding;
  };
  await s.run(s.leader, 'SADD', SET, ...Array.from({ length: NEW_MEMBERS }, (_, at) => `${at}`));
  await s.endsWith({});
  assert.deepEqual(
    s.scenario.machines.filter((machine) => s.scenario.holds(machine, SET)).map(({ host }) => host),
    [],
  );
});

history('80 pipelined pops of a kilobyte each get their replies when the leader dies', {}, async (s) => {
  const elements = Array.from({ length: 82 }, (_, at) => `${at}`.padEnd(1_000, '.'));
  await s.run(s.leader, 'RPUSH', SET, ...elements);
  await s.run(s.leader, 'append', X, 'x'.repeat(70_000));
  s.scenario.delay(s.leader, s.third, FAILOVER_MS);
  const pops = elements.map(() => s.scenario.command(s.third, 'LPOP', SET));
  const appended = s.scenario.command(s.third, 'append', X, '!');
  await s.scenario.advance(COMMIT_MS);
  s.leader.crash('process');
  s.reset(s.leader, s.third);
  const replies = [];
  for (const pop of pops) replies.push(await s.reply(pop));
  assert.deepEqual(replies.sort(), elements.sort());
  assert.equal(await s.reply(appended), '70002');
});

history(
  'with W = N, a leader that returns waits for the record that only its witness has',
  { quorum: { r: 1, w: 3, sloppy: false } },
  async (s) => {
    const { leader, scenario, second, third } = s;
    await s.acceptedOnlyBy(second, leader, 'RPUSH', SMALL, 'c');
    leader.crash('process');
    await scenario.advance(4 * FAILOVER_MS);
    // The witness hears from the leader before it can reach it.
    Object.assign(second.node?.peers.get(leader.id) ?? {}, { reachable: () => false });
    leader.start();
    await s.until(() => leader.node?.peers.get(third.id)?.reachable() === true);
    const length = scenario.command(leader, 'RPUSH', SMALL, 'd');
    await scenario.advance(5 * COMMIT_MS);
    Reflect.deleteProperty(second.node?.peers.get(leader.id) ?? {}, 'reachable');
    assert.equal(await s.reply(length), ':4');
  },
);
