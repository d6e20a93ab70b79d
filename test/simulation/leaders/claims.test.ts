/**
 * Prefix claims move leadership while clients of all nodes use the keys. Serial, because the tests replace methods on
 * all nodes.
 */
import test, { type ExecutionContext } from 'ava';
import { ReplicaSync } from '../../../cluster/collections/replica-sync.js';
import { LeaderSelection } from '../../../cluster/quorum/eligibility/leader-selection.js';
import { CLAIM } from '../../../cluster/quorum/eligibility/limits.js';
import { longTest } from '../../long-test.js';
import { sampledVariants } from '../../run-mode.js';
import { add, type Scenario } from '../fixtures/scenario.js';
import { stubMethod } from '../fixtures/stub-method.js';
import type { Machine } from '../world/machine.js';
import { begin, keysOf, LOGGED, Pipelines } from './leader-pipelines.js';

async function runPrograms(scenario: Scenario, machines: readonly Machine[], keys: readonly string[], count: number) {
  for (let at = 0; at < count; at++) {
    const requests = machines.map((machine) =>
      scenario.transact(machine, keys, async (within) => {
        for (const key of keys) add(within, key, 1);
      }),
    );
    await scenario.until('programs to end', () => requests.every(({ answer }) => answer !== undefined));
  }
}

test.serial('transactions from all nodes on one prefix give it a single leader until it goes idle', async (t) => {
  const { scenario, leadersOf } = await begin(t);
  const keys = keysOf(scenario, 'q:mail:');
  await runPrograms(scenario, scenario.machines, keys, 3 * CLAIM.programs);
  t.is(leadersOf([...keys, ...keysOf(scenario, 'q:mail:job:')]).size, 1);
  t.is(leadersOf(keysOf(scenario, 'q:other:')).size, 3);
  await scenario.advance(CLAIM.idleMs + CLAIM.changeMs);
  t.is(leadersOf(keys).size, 3);
  for (const key of keys) t.is(await scenario.run(scenario.node(1), 'get', key), `${9 * CLAIM.programs}`);
});

test.serial('a claim ends when keys under its prefix become strict', async (t) => {
  const { scenario, leadersAt: selectionAt } = await begin(t);
  const [claimant, other] = scenario.machines;
  const [keys, strictKeys] = [keysOf(scenario, 'q:'), keysOf(scenario, 'q:strict:')];
  selectionAt(claimant).setClaims(['q:', 'r:']);
  await runPrograms(scenario, [claimant], strictKeys, 1);
  await scenario.advance(500);
  other.crash('process');
  other.options = {
    ...other.options,
    keyspaces: [LOGGED, { ...LOGGED, prefix: 'q:strict:', sloppy: false, strict: true }],
  };
  await scenario.small.recover(5_000_000);
  for (const some of [keys, strictKeys]) await runPrograms(scenario, [claimant], some, 2 * CLAIM.programs);
  await scenario.advance(CLAIM.changeMs);
  t.deepEqual(selectionAt(claimant).claimed, ['r:']);
  for (const key of strictKeys) t.is(await scenario.run(other, 'get', key), `${1 + 2 * CLAIM.programs}`);
});

/** Two nodes claim overlapping prefixes at the same time, and release them one after the other. */
async function claimAndRelease(t: ExecutionContext, nodes: number): Promise<string[]> {
  const { scenario, leadersAt: selectionAt } = await begin(t, nodes);
  const clients = new Pipelines(scenario, ['q:', 'q:a:'], 1);
  await scenario.advance(20);
  for (const at of [1, 2]) {
    const [one, other] = [selectionAt(scenario.node(at)), selectionAt(scenario.node(at + 1))];
    one.setClaims(['q:']);
    other.setClaims(['q:', 'q:a:']);
    for (const selection of [one, other]) {
      await scenario.advance(60);
      selection.setClaims([]);
    }
    await scenario.advance(60);
  }
  return [...(await clients.end()), ...(clients.failures > 0 ? ['failed commands'] : [])];
}

for (const nodes of [3, 5]) {
  test.serial(`pipelines on ${nodes} nodes run once and in order amid overlapping claims and releases`, async (t) => {
    t.deepEqual(await claimAndRelease(t, nodes), []);
  });
}

/** Counts the appends that are lost when the old and the new leader both receive one while a claim is propagating. */
async function lostAppends(t: ExecutionContext): Promise<number> {
  const { scenario, leadersAt: selectionAt } = await begin(t);
  const [first, claimant] = scenario.machines;
  const keys = Array.from({ length: 8 }, () => scenario.keyLedBy(first, 'q:'));
  await scenario.run(first, 'append', scenario.keyLedBy(first), 'confirms its view');
  scenario.delay(claimant, first, 150);
  selectionAt(claimant).setClaims(['q:']);
  for (const key of keys) {
    for (const machine of [claimant, first]) scenario.command(machine, 'append', key, 'x');
    await scenario.advance(10);
  }
  await scenario.advance(2_000);
  let lost = 0;
  for (const key of keys) lost += 2 - (await scenario.run(first, 'get', key)).length;
  return lost;
}

test.serial('a claim that takes effect without a leadership transfer is detected', async (t) => {
  t.is(await lostAppends(t), 0);
  stubMethod(t, LeaderSelection.prototype, 'canLead', function (this: LeaderSelection, placement, address) {
    return this.leaderOf(placement, address)?.peer === undefined;
  });
  t.true((await lostAppends(t)) > 0);
});

const FAULTS: Record<string, (scenario: Scenario, claimant: Machine) => void> = {
  crashes: (_scenario, claimant) => claimant.crash('process'),
  stalls: (_scenario, claimant) => claimant.freeze(2_000_000),
  'is partitioned': (scenario, claimant) => scenario.cutOff(claimant),
  restarts(_scenario, claimant) {
    claimant.crash('process');
    claimant.start();
  },
};

for (const [name, fault] of sampledVariants(Object.entries(FAULTS), 3)) {
  longTest(`a claim ends without loss when its node ${name}`, async (t) => {
    const { scenario, leadersAt: selectionAt, leadersOf } = await begin(t);
    const clients = new Pipelines(scenario, ['q:'], 50);
    selectionAt(scenario.node(1)).setClaims(['q:']);
    await scenario.advance(300);
    t.is(leadersOf(clients.lists).size, 1);
    fault(scenario, scenario.node(1));
    await scenario.advance(3_000);
    await scenario.small.recover(1_000_000);
    t.deepEqual(await clients.end(), []);
    t.is(leadersOf(clients.lists).size, 3);
  });
}

longTest('a node that joins learns the claims', async (t) => {
  const { scenario, leadersAt: selectionAt, leadersOf } = await begin(t, 3, { isElastic: true });
  const claimant = scenario.node(1);
  selectionAt(claimant).setClaims(['q:']);
  const clients = new Pipelines(scenario, ['q:'], 50);
  scenario.join();
  await scenario.advance(4_000);
  t.deepEqual(await clients.end(), []);
  t.is(clients.failures, 0);
  for (let at = 0; at < 32; at++) {
    const [key, ...primaries] = scenario.key('q:');
    t.deepEqual([...leadersOf([key])], [primaries.includes(claimant) ? claimant.id : primaries[0].id]);
  }
});

test.serial('each leader of a large collection compares its rows again after a claim or a release', async (t) => {
  const { scenario, leadersAt: selectionAt } = await begin(t, 3, { smallElementsMax: 4 });
  const [key, first, claimant, third] = scenario.key('q:');
  const items = [...'abcdefgh'];
  await scenario.run(third, 'rpush', key, ...items);
  let comparisons = 0;
  const { syncWithReplicas } = ReplicaSync.prototype;
  stubMethod(t, ReplicaSync.prototype, 'syncWithReplicas', function (this: ReplicaSync, ...args) {
    comparisons++;
    return syncWithReplicas.apply(this, args);
  });
  for (const [at, leader] of [claimant, first, claimant, first].entries()) {
    comparisons = 0;
    selectionAt(claimant).setClaims(leader === claimant ? ['q:'] : []);
    await scenario.advance(10);
    t.is(await scenario.run(leader, 'lpop', key), items.shift() ?? '');
    t.is(await scenario.run(third, 'rpush', key, `${at}`), `:${items.push(`${at}`)}`);
    t.true(comparisons > 0);
  }
  t.is(await scenario.run(third, 'lrange', key, '0', '-1'), items.join(' '));
});
