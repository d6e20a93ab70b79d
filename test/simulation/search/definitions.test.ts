/** Index definitions under flushes, swaps, restarts, races and upgrades. */

import test from 'ava';
import { DROPPED_INDEXES_MAX } from '../../../cluster/replicated-config/limits.js';
import { DB_COUNT } from '../../../cluster/ring/address.js';
import { INDEX_NAME_BYTES_MAX, INDEXES_MAX } from '../../../server/search/limits.js';
import { INDEX_EXISTS } from '../../../server/search/registry/index-registry.js';
import { byMode, SEED } from '../../run-mode.js';
import { Scenario } from '../fixtures/scenario.js';
import type { Machine } from '../world/machine.js';
import { Prng } from '../world/prng.js';
import { create, expectEverywhere, fieldAt, nodeAt, registryAt } from './registries.js';

const NAMES = ['a', 'b', 'c'];
const RECONNECT_MS = 1_500;
const ALL_DATABASES = Array.from({ length: DB_COUNT }, (_, db) => db);

/** Resolves at the moment at which the server would accept clients. */
async function restart(scenario: Scenario, machine: Machine): Promise<void> {
  machine.start();
  await scenario.until('the node has opened', () => machine.node !== undefined);
  await scenario.waitFor(nodeAt(machine).whenUsersSynced());
}

for (let seed = SEED; seed < SEED + byMode(2, 40); seed++) {
  test(`every node has the indexes of one Redis, through flushes, swaps and restarts (seed ${seed})`, async (t) => {
    const [random, scenario] = [new Prng(seed), await Scenario.begin(undefined, 3)];
    const model = new Map<string, string>();
    let down: Machine | undefined;
    for (let step = 0; step < 80; step++) {
      const machine = random.pick(scenario.machines.filter((each) => each !== down));
      const [name, { databases }] = [random.pick(NAMES), nodeAt(machine)];
      const action = random.pick(['create', 'create', 'drop', 'flush', 'swap', 'fault'] as const);
      if (action === 'create') {
        t.is(await scenario.waitFor(create(machine, name, `f${step}`)), model.has(name) ? INDEX_EXISTS : 'OK');
        if (!model.has(name)) model.set(name, `f${step}`);
      } else if (action === 'drop') {
        t.is(await scenario.waitFor(registryAt(machine).drop(name)), undefined);
        model.delete(name);
      } else if (action === 'flush') {
        const db = random.pick([0, 1, 1, 2, 'all'] as const);
        await scenario.waitFor(databases.flush(db === 'all' ? ALL_DATABASES : [databases.stored(db)]));
        if (db === 0 || db === 'all') model.clear();
      } else if (action === 'swap') {
        await scenario.swap(machine, random.below(2), 2);
      } else if (down === undefined) {
        down = machine;
        down.crash('power');
        if (random.chance(0.3)) down.replaceDisk(undefined);
        await scenario.advance(RECONNECT_MS);
      } else {
        await restart(scenario, down);
        for (const each of NAMES) t.is(await fieldAt(scenario, down, each), model.get(each), `step ${step}`);
        down = undefined;
        await scenario.advance(RECONNECT_MS);
      }
      expectEverywhere(scenario, [...model].map((pair) => pair.join(':')).sort());
      const running = scenario.machines.filter((each) => each !== down);
      const [first, ...others] = running.map((each) =>
        registryAt(each)
          .list()
          .map(({ id, db }) => ({ id, db })),
      );
      for (const other of others) t.deepEqual(other, first);
      for (const { db } of first) t.is(db, nodeAt(running[0]).databases.stored(0));
    }
  });
}

test('a node that missed a flush and a swap revives no index, even after all nodes have restarted', async (t) => {
  const scenario = await Scenario.begin(undefined, 3);
  const [one, two, late] = scenario.machines;
  await scenario.waitFor(create(one, 'flushed'));
  late.crash('power');
  await scenario.advance(RECONNECT_MS);
  await scenario.waitFor(nodeAt(one).databases.flush([0]));
  await scenario.swap(one, 0, 1);
  for (const machine of [one, two]) machine.crash('power');
  await scenario.small.open();
  await t.notThrowsAsync(async () => expectEverywhere(scenario, []));
});

test('of concurrent creations one wins, and equal ones all succeed without a second build', async (t) => {
  const scenario = await Scenario.begin(undefined, 3);
  const { machines } = scenario;
  let changes = 0;
  for (const machine of machines) registryAt(machine).onChange(() => changes++);
  t.deepEqual(await scenario.waitFor(Promise.all(machines.map((each) => create(each, 'same')))), ['OK', 'OK', 'OK']);
  t.is(changes, machines.length);
  const replies = await scenario.waitFor(Promise.all(machines.map((each, at) => create(each, 'other', `f${at}`))));
  t.deepEqual([...replies].sort(), [INDEX_EXISTS, INDEX_EXISTS, 'OK']);
  expectEverywhere(scenario, [`other:f${replies.indexOf('OK')}`, 'same:f']);
});

test('a node that is cut off keeps its indexes, and neither drops them nor denies or creates others', async (t) => {
  const scenario = await Scenario.begin(undefined, 3);
  const [one, , alone] = scenario.machines;
  await scenario.waitFor(create(one, 'old'));
  scenario.cutOff(alone);
  t.is(await scenario.waitFor(create(one, 'new')), 'OK');
  t.deepEqual([await fieldAt(scenario, alone, 'old'), await fieldAt(scenario, alone, 'new')], ['f', 'Unavailable']);
  t.is(await create(alone, 'old'), INDEX_EXISTS, 'this needs no message');
  t.regex(await scenario.waitFor(create(alone, 'new', 'g')), /^Unavailable/);
  t.like(await scenario.waitFor(registryAt(alone).drop('old')), { code: 'Unavailable' });
  scenario.heal();
  let found: string | undefined;
  do found = await fieldAt(scenario, alone, 'new');
  while (found === 'Unavailable');
  t.is(found, 'f');
  expectEverywhere(scenario, ['new:f', 'old:f']);
});

test('a node that has stalled during a drop or a flush creates the index again', async (t) => {
  const scenario = await Scenario.begin(undefined, 3);
  const [one, , stalled] = scenario.machines;
  await scenario.waitFor(create(one, 'a'));
  for (const drop of [() => registryAt(one).drop('a'), () => nodeAt(one).databases.flush([0])]) {
    registryAt(stalled);
    stalled.freeze(60_000_000);
    await scenario.advance(3_000);
    await scenario.waitFor<unknown>(drop());
    stalled.thaw();
    t.is(await scenario.waitFor(create(stalled, 'a')), 'OK');
    await scenario.advance(5_000);
    expectEverywhere(scenario, ['a:f']);
  }
});

test('a node that has stalled asks for the indexes until it has got an answer', async (t) => {
  const scenario = await Scenario.begin(undefined, 3);
  const [one, , stalled] = scenario.machines;
  await scenario.waitFor(create(one, 'a'));
  const registry = registryAt(stalled);
  stalled.freeze(60_000_000);
  await scenario.advance(3_000);
  stalled.thaw();
  let syncs = 0;
  registry.sync = async () => (++syncs === 1 ? { code: 'Unavailable', reason: 'no answer' } : undefined);
  for (let finds = 0; finds < 3; finds++) t.is(await fieldAt(scenario, stalled, 'a'), 'f');
  t.is(syncs, 2);
});

test('a joining node gets the indexes without a request for them', async (t) => {
  const scenario = await Scenario.begin(undefined, 3, { isElastic: true });
  await scenario.waitFor(create(scenario.node(1), 'a'));
  scenario.join();
  await scenario.until('the node has joined', () => scenario.machines[3]?.node !== undefined);
  await scenario.advance(RECONNECT_MS);
  t.notThrows(() => expectEverywhere(scenario, ['a:f']));
});

test('no index is created until the upgrade is final', async (t) => {
  const scenario = await Scenario.begin(undefined, 3, { protocolVersionMax: 16 });
  t.is(
    await scenario.waitFor(create(scenario.node(1), 'a')),
    'Refused,indexes cannot be created until all nodes are upgraded',
  );
  t.is(await fieldAt(scenario, scenario.node(2), 'a'), undefined);
});

test('a stored definition that does not parse is ignored until it is replaced', async (t) => {
  const scenario = await Scenario.begin(undefined, 3);
  const [one, two] = scenario.machines;
  const { indexDefinitions } = nodeAt(one);
  registryAt(two);
  await scenario.waitFor(indexDefinitions.set('a', [Buffer.from('a'), Buffer.from('UNKNOWN')]));
  await scenario.waitFor(indexDefinitions.config.change(new Map([['b', Buffer.of(255)]])));
  expectEverywhere(scenario, []);
  t.is(await scenario.waitFor(create(two, 'a')), 'OK');
  expectEverywhere(scenario, ['a:f']);
});

test('the indexes, their names and the dropped ones are limited', async (t) => {
  const scenario = await Scenario.begin(undefined, 1);
  const machine = scenario.node(1);
  t.regex(await create(machine, 'n'.repeat(INDEX_NAME_BYTES_MAX + 1)), /^ERR the name of an index must not exceed/);
  const replies = await scenario.waitFor(
    Promise.all(Array.from({ length: INDEXES_MAX + 1 }, (_, at) => create(machine, `i${at}`))),
  );
  t.deepEqual(replies.slice(-2), ['OK', `ERR at most ${INDEXES_MAX} indexes can exist`]);
  const { config } = nodeAt(machine).indexDefinitions;
  const drops = Array.from({ length: 2 * DROPPED_INDEXES_MAX }, (_, at) => [`i${at}`, undefined] as const);
  await scenario.waitFor(config.change(new Map(drops)));
  t.is(config.state.versions.size, DROPPED_INDEXES_MAX);
});
