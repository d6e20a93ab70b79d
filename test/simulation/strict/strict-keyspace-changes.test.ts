/** Nodes crash while an acknowledged strict write is only prepared, and restart with other keyspaces. */
import test from 'ava';
import type { KeyspaceRow } from '../../../cluster/placement/keyspaces/keyspaces.js';
import { isFailure } from '../fixtures/reply-text.js';
import type { Scenario } from '../fixtures/scenario.js';
import { ROW } from '../fixtures/small-cluster.js';
import type { Machine } from '../world/machine.js';
import { DB } from '../world/row-name.js';
import { deliverAll, deliverOnlyTo, refuse, settle, strictScenario } from './strict-setup.js';

const KEYS = Array.from({ length: 8 }, (_, at) => `k:${at}`);
const ANSWERED_MS_MAX = 30_000;

function row(prefix: string, n: number, strict = true): KeyspaceRow {
  const majority = (n >> 1) + 1;
  return { ...ROW, durability: 'log', prefix, n, r: majority, w: majority, strict };
}

function restart(machines: readonly Machine[], keyspaces: readonly KeyspaceRow[]): void {
  for (const machine of machines) machine.crash('process');
  deliverAll();
  for (const machine of machines) {
    machine.options = { ...machine.options, keyspaces };
    machine.start();
  }
}

function isStrictAt({ node }: Machine, key: string): boolean {
  return node?.strict.covers(node.routes.partitioner.addressOf(DB, Buffer.from(key))) ?? true;
}

/** Repeats the command until it is not refused. */
async function answerOf(scenario: Scenario, ...words: string[]): Promise<string> {
  await scenario.until('a start', () => scenario.machines.every(({ node }) => node !== undefined));
  // A simulated node runs its search service only after its first connection.
  for (const machine of scenario.machines) await scenario.run(machine, 'PING');
  const untilMs = scenario.nowMs + ANSWERED_MS_MAX;
  for (;;) {
    const reply = await scenario.run(scenario.node(1), ...words);
    if (!(isFailure(reply) || reply.startsWith('-Timeout')) || scenario.nowMs > untilMs) return reply;
    await scenario.advance(100);
  }
}

const PLAIN = row('', 3, false);
const CHANGES: readonly (readonly [string, nodes: number, before: KeyspaceRow[], after: KeyspaceRow[]])[] = [
  ['N is raised from 1', 3, [row('', 1)], [row('', 3)]],
  ['N is raised from 3', 5, [row('k:', 3), PLAIN], [row('k:', 5), PLAIN]],
  ['N is lowered', 4, [row('', 3)], [row('', 1)]],
  ['the N of a single node changes', 1, [row('', 3)], [row('', 1)]],
  ['the N of one of its keys changes', 4, [row('', 3)], [row('k:1', 1), row('', 3)]],
  ['its keys stop being strict', 3, [row('', 3)], [PLAIN]],
  ['its keys stop being strict and get another N', 3, [row('k:', 1), PLAIN], [PLAIN]],
];

for (const [change, nodes, before, after] of CHANGES)
  test.serial(`a prepared write is read after ${change}`, async (t) => {
    t.teardown(deliverAll);
    const scenario = await strictScenario({ nodes, rows: before, isElastic: nodes > 1 });
    deliverOnlyTo([], 'apply');
    t.is(await scenario.run(scenario.node(1), 'MSET', ...KEYS.flatMap((key) => [key, key])), '+OK');
    restart(scenario.machines, after);
    for (const key of KEYS) t.is(await answerOf(scenario, 'GET', key), key);
    await settle(scenario);
  });

test.serial('a prepared write is read after a rolling restart lowers N', async (t) => {
  t.teardown(deliverAll);
  const scenario = await strictScenario({ nodes: 4, rows: [row('', 3)], isElastic: true });
  deliverOnlyTo([], 'apply');
  t.is(await scenario.run(scenario.node(1), 'MSET', ...KEYS.flatMap((key) => [key, key])), '+OK');
  for (const machine of scenario.machines) {
    restart([machine], [row('', 1)]);
    await scenario.advance(1_000);
  }
  for (const key of KEYS) t.is(await answerOf(scenario, 'GET', key), key);
  await settle(scenario);
});

const OUTER = row('k', 3);
const ENDINGS: readonly (readonly [string, after: KeyspaceRow[]])[] = [
  ['removes the strict prefix', [PLAIN]],
  ['adds a plain prefix inside the strict one', [row('k:', 3, false), OUTER, PLAIN]],
];

for (const [change, after] of ENDINGS)
  test.serial(
    `keys stay strict to the end of a rolling restart that ${change}, and its last write is read`,
    async (t) => {
      t.teardown(deliverAll);
      const scenario = await strictScenario({ nodes: 4, rows: [OUTER, PLAIN], isElastic: true });
      const [key, ...primaries] = scenario.key('k:');
      const last = scenario.another(...primaries);
      for (const machine of primaries) {
        restart([machine], after);
        await scenario.advance(2_000);
      }
      t.true(scenario.machines.every((machine) => isStrictAt(machine, key)));
      deliverOnlyTo([], 'apply');
      t.is(await scenario.run(last, 'SET', key, 'v'), '+OK');
      restart([last], after);
      refuse('fate');
      await scenario.advance(3_000);
      t.true(scenario.machines.every((machine) => isStrictAt(machine, key)));
      deliverAll();
      await scenario.until('the end of strict mode', () => !isStrictAt(scenario.node(1), key));
      t.is(await answerOf(scenario, 'GET', key), 'v');
    },
  );

for (const [change, after] of ENDINGS)
  test.serial(`a rolling restart that ${change} ends if its last node is removed instead`, async (t) => {
    const scenario = await strictScenario({ nodes: 4, rows: [OUTER, PLAIN], isElastic: true });
    const [first, , , last] = scenario.machines;
    for (const machine of scenario.machines.slice(0, 3)) {
      restart([machine], after);
      await scenario.advance(2_000);
    }
    t.is(await answerOf(scenario, 'SET', 'k:0', 'v'), '+OK');
    last.crash('process');
    await scenario.advance(4_000);
    t.true(isStrictAt(first, 'k:0'));
    t.is(await scenario.run(first, 'CLUSTER', 'FORGET', last.id), '+OK');
    await scenario.until('the end of strict mode', () => !isStrictAt(first, 'k:0'));
    t.is(await scenario.run(first, 'GET', 'k:0'), 'v');
  });

test.serial('a prepared write is read after its keys get a plain prefix, and then another N', async (t) => {
  t.teardown(deliverAll);
  const scenario = await strictScenario({ nodes: 3, rows: [OUTER, PLAIN], isElastic: true });
  deliverOnlyTo([], 'apply');
  t.is(await scenario.run(scenario.node(1), 'SET', 'k:0', 'v'), '+OK');
  restart(scenario.machines, [row('k:', 3, false), OUTER, PLAIN]);
  refuse('fate');
  await scenario.advance(10_000);
  restart(scenario.machines, [row('k:', 2, false), OUTER, PLAIN]);
  t.is(await answerOf(scenario, 'GET', 'k:0'), 'v');
  await scenario.until('the end of strict mode', () => !isStrictAt(scenario.node(1), 'k:0'));
  t.is(await answerOf(scenario, 'GET', 'k:0'), 'v');
});

test.serial('a plain prefix stays plain while a rolling restart removes the strict one around it', async (t) => {
  const inner = row('k:', 3, false);
  const scenario = await strictScenario({ nodes: 3, rows: [inner, OUTER, PLAIN], isElastic: true });
  restart([scenario.node(1)], [inner, PLAIN]);
  await scenario.advance(2_000);
  t.false(scenario.machines.some((machine) => isStrictAt(machine, 'k:0')));
});

test.serial('the keys of a removed plain prefix become strict only once all nodes give them the same N', async (t) => {
  const after = [OUTER, row('', 1, false)];
  const scenario = await strictScenario({ nodes: 3, rows: [row('k:', 1, false), ...after], isElastic: true });
  const key = scenario.keyLedBy(scenario.node(3), 'k:');
  t.is(await scenario.run(scenario.node(1), 'SET', key, 'v'), '+OK');
  restart(scenario.machines.slice(0, 2), after);
  await scenario.advance(5_000);
  t.regex(await scenario.run(scenario.node(1), 'GET', key), /do not have N = 3/);
  restart([scenario.node(3)], after);
  t.is(await answerOf(scenario, 'GET', key), 'v');
});

test.serial('a search finds prepared writes after N is raised', async (t) => {
  t.teardown(deliverAll);
  const scenario = await strictScenario({ nodes: 3, rows: [row('k:', 1), PLAIN], isElastic: true });
  await scenario.run(scenario.node(1), 'FT.CREATE', 'idx', 'PREFIX', '1', 'k:', 'SCHEMA', 'state', 'TAG');
  deliverOnlyTo([], 'apply');
  const key = scenario.keyLedBy(scenario.node(3), 'k:');
  t.is(await scenario.run(scenario.node(1), 'HSET', key, 'state', 'new'), ':1');
  restart(scenario.machines, [row('k:', 3), PLAIN]);
  t.regex(await answerOf(scenario, 'FT.SEARCH', 'idx', '@state:{new}', 'NOCONTENT'), new RegExp(key));
});

test.serial('a write that only a minority has prepared stays aborted after N changes', async (t) => {
  t.teardown(deliverAll);
  const scenario = await strictScenario({ nodes: 3, rows: [row('', 3)], isElastic: true });
  const [key, leader, , third] = scenario.key();
  deliverOnlyTo([third], 'vote');
  scenario.command(leader, 'SET', key, 'aborted');
  await scenario.advance(100);
  for (const machine of [leader, third]) machine.crash('process');
  deliverAll();
  leader.start();
  await scenario.until('a start', () => leader.node !== undefined);
  await scenario.advance(3_000);
  t.is(await scenario.run(leader, 'EXISTS', key), ':0');
  restart(scenario.machines, [row('', 1)]);
  await settle(scenario);
  t.is(await answerOf(scenario, 'EXISTS', key), ':0');
});

test.serial('a reset ends the wait for a write whose former voters have lost their disks', async (t) => {
  t.teardown(deliverAll);
  const scenario = await strictScenario({ nodes: 3, rows: [row('k:', 3), PLAIN], isElastic: true });
  deliverOnlyTo([], 'apply');
  await scenario.run(scenario.node(1), 'SET', 'k:0', 'v');
  for (const machine of scenario.machines.slice(1)) {
    machine.crash('power');
    machine.replaceDisk(undefined);
  }
  restart(scenario.machines, [row('k:', 2), PLAIN]);
  await scenario.advance(10_000);
  t.regex(await scenario.run(scenario.node(1), 'GET', 'k:1'), /resolving prepared writes/);
  const { node } = scenario.node(1);
  t.is(node && (await scenario.waitFor(node.strict.reset())), undefined);
  t.is(await answerOf(scenario, 'SET', 'k:1', 'v'), '+OK');

  restart(scenario.machines, [row('k:', 2, false), PLAIN]);
  await scenario.until('the end of strict mode', () =>
    scenario.machines.every((each) => each.node?.strict.isOn === false),
  );
});

test.serial('a prepared write is dropped if its key was served under the new N without it', async (t) => {
  t.teardown(deliverAll);
  const scenario = await strictScenario({ nodes: 3, rows: [row('', 3)], isElastic: true });
  deliverOnlyTo([], 'apply');
  await scenario.run(scenario.node(1), 'SET', 'k', 'stale');
  restart(scenario.machines, [row('', 2)]);
  // Release 1.2.0 did not wait for such a write either.
  refuse('fate');
  await scenario.advance(3_000);
  const { node } = scenario.node(1);
  t.is(node && (await scenario.waitFor(node.strict.reset())), undefined);
  t.is(await answerOf(scenario, 'DEL', 'k'), ':0');
  deliverAll();
  await settle(scenario);
  t.is(await answerOf(scenario, 'EXISTS', 'k'), ':0');
});
