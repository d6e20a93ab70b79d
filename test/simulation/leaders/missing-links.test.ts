/**
 * Scripted scenarios for leadership under a partial network partition, in which two nodes cannot reach each other but
 * the rest reach both.
 */
import test from 'ava';
import { longTest } from '../../long-test.js';
import { add, type PendingRequest, Scenario } from '../fixtures/scenario.js';
import { ROW } from '../fixtures/small-cluster.js';
import { TEST_TIMEOUT_MS } from '../fixtures/test-timeout.js';
import type { Machine } from '../world/machine.js';

const SECOND_MS = 1_000;
const LOGGED = { ...ROW, durability: 'log' } as const;
const ROUNDS = 5;
/** Time from a node's start until its peers are connected to it. */
const CONNECT_MS = 5;

/** What happens to the leader after one peer has lost its link to it. */
const MEANWHILE: Readonly<Record<string, (scenario: Scenario, leader: Machine) => Promise<void>>> = {
  'has lost its link to the leader': () => Promise.resolve(),
  'has had no link to the leader since the leader restarted': async (scenario, leader) => {
    leader.crash('process');
    await scenario.advance(2 * SECOND_MS);
    leader.start();
    await scenario.advance(2 * SECOND_MS);
  },
  'has had no link to the leader since the leader stalled': async (scenario, leader) => {
    leader.freeze(3 * SECOND_MS * 1_000);
    await scenario.advance(5 * SECOND_MS);
  },
};

for (const [how, inject] of Object.entries(MEANWHILE)) {
  test.serial(`a key can be updated through all its primaries, including one that ${how}`, async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    const scenario = await Scenario.begin([LOGGED]);
    const [key, leader, ...others] = scenario.key();
    scenario.cut(leader, others[0]);
    await scenario.advance(3 * SECOND_MS);
    await inject(scenario, leader);
    const replies: string[] = [];
    for (let round = 0; round < ROUNDS; round++) {
      const pending = [leader, ...others].map((machine) => scenario.command(machine, 'append', key, 'x'));
      await scenario.until('all', () => pending.every(({ answer }) => answer !== undefined));
      replies.push(...pending.map(({ answer = '' }) => answer));
      await scenario.advance(SECOND_MS / 4);
    }
    const lengths = replies.map(Number).sort((one, other) => one - other);
    t.deepEqual(
      lengths,
      lengths.map((_, at) => at + 1),
    );
  });
}

test.serial('a blocked client is woken although its node has no link to the leader', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin([LOGGED]);
  const [key, leader, origin] = scenario.key();
  scenario.cut(leader, origin);
  await scenario.advance(3 * SECOND_MS);
  const { node } = origin;
  if (node === undefined) return t.fail('the origin is not running');
  let wakeUps = 0;
  void node.blockedClients.begin({
    id: node.hybridClock.next(),
    type: 'list',
    addresses: () => [node.openSession().addressOf(0, Buffer.from(key))],
    attempt: () => {
      wakeUps++;
      return Promise.resolve('served');
    },
  });
  await scenario.advance(SECOND_MS);
  await scenario.run(leader, 'rpush', key, 'job');
  await scenario.advance(SECOND_MS);
  t.true(wakeUps > 0);
});

test.serial(
  'a node that has had no link to a leader since startup does not assume that it runs an old version',
  async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    const scenario = await Scenario.begin([LOGGED]);
    const [x, leader, started] = scenario.key();
    const y = scenario.keyLedBy(scenario.another(leader, started));
    started.crash('process');
    scenario.cut(leader, started);
    started.start();
    await scenario.advance(3 * SECOND_MS);
    const isolated: boolean[] = [];
    const pending = scenario.transact(started, [x, y], async (within) => {
      isolated.push(within.missing !== undefined);
      add(within, x, 1);
      add(within, y, -1);
    });
    await scenario.until('the transaction', () => pending.answer !== undefined);
    t.deepEqual([pending.answer, isolated], ['done', [true]]);
    t.is(await scenario.tryRun(started, 'rpush', `{${x}}list`, 'a'), ':1');
  },
);

test.serial('a lock request that arrives after its transaction has ended does not leave the keys locked', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin([LOGGED]);
  const [key, leader, origin] = scenario.key();
  const lateMs = 1.8 * SECOND_MS;
  scenario.delay(origin, leader, lateMs);
  scenario.delay(leader, origin, lateMs);
  const first = scenario.transact(origin, [key], async (within) => add(within, key, 1));
  await scenario.advance(lateMs + SECOND_MS);
  const second = scenario.transact(leader, [key], async (within) => add(within, key, 1));
  await scenario.advance(SECOND_MS);
  t.deepEqual([first.answer, second.answer], ['done', 'done']);
});

test.serial('other nodes take over the keys of a leader that dies right after restarting', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin([LOGGED]);
  const [first, leader, second] = scenario.key();
  for (let afterMs = 0; afterMs < CONNECT_MS; afterMs++) {
    leader.crash('process');
    await scenario.advance(2 * SECOND_MS);
    leader.start();
    await scenario.until('the leader to start', () => leader.node !== undefined);
    await scenario.advance(afterMs);
    leader.crash('process');
    await scenario.advance(3 * SECOND_MS);
    t.is(await scenario.tryRun(second, 'append', `{${first}}${afterMs}`, 'x'), '1', `${afterMs} ms`);
  }
});

longTest('updates through other nodes keep succeeding while an isolated leader returns', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin([LOGGED]);
  for (let round = 0; round < ROUNDS; round++) {
    const [key, leader, second, third] = scenario.key();
    scenario.cutOff(leader);
    await scenario.advance(3 * SECOND_MS);
    scenario.heal();
    const pending: PendingRequest<string>[] = [];
    for (let at = 0; at < 100; at++) {
      await scenario.advance(20);
      for (const machine of [second, third]) pending.push(scenario.command(machine, 'append', `{${key}}${at}`, 'x'));
    }
    await scenario.until('all', () => pending.every(({ answer }) => answer !== undefined));
    t.deepEqual(new Set(pending.map(({ answer }) => answer)), new Set(['1', '2']));
  }
});
