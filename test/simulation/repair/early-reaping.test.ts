/** Memory storage reaps tombstones early and may lose nothing. An eviction policy with room to spare does the same. */
import test from 'ava';
import { byMode } from '../../run-mode.js';
import { call } from '../fixtures/connection.js';
import { Scenario } from '../fixtures/scenario.js';
import { LOGGED, nodeOf, restartAll } from '../sites/linked-sites.js';
import { Prng } from '../world/prng.js';

const KEYS = 6;
const STEPS = 300;

/** Runs a command through a random node, alone or in a transaction. */
async function runAnywhere(cluster: Scenario, random: Prng, words: readonly string[]): Promise<string> {
  const machine = random.pick(cluster.machines);
  if (random.chance(0.6)) return cluster.run(machine, ...words);
  let reply = '';
  const request = cluster.transact(machine, [words[1]], async (within) => {
    reply = await call(within, ...words);
  });
  await cluster.until('a transaction', () => request.answer !== undefined);
  return reply;
}

for (let seed = 1; seed <= byMode(1, 4); seed++) {
  test.serial(`a recreated large set has none of its deleted members, with seed ${seed}`, async (t) => {
    const random = new Prng(seed);
    const cluster = await Scenario.begin(LOGGED.keyspaces, 5, { smallElementsMax: 2 });
    await restartAll(cluster, (machine) => {
      machine.options = { ...machine.options, evictionPolicy: 'allkeys-lru' };
    });
    const sets = Array.from({ length: KEYS }, (_, at) => ({ key: `set${at}`, members: new Set<string>() }));
    for (let step = 0; step < STEPS; step++) {
      const { key, members } = random.pick(sets);
      const run = (name: string, ...args: string[]) => runAnywhere(cluster, random, [name, key, ...args]);
      const names = Array.from({ length: random.between(1, 4) }, () => `m${random.below(20)}`);
      if (random.chance(0.3)) {
        await (random.chance(0.5) ? run('del') : run('pexpire', '1'));
        await cluster.advance(random.pick([5, 2_000]));
        if (random.chance(0.5)) {
          await run('set', 'text');
          await run('del');
        }
        members.clear();
      } else if (random.chance(0.75)) {
        await run('sadd', ...names);
        for (const name of names) members.add(name);
      } else {
        await run('srem', ...names);
        for (const name of names) members.delete(name);
      }
      const found = (await run('smembers')).match(/m\d+/g) ?? [];
      t.deepEqual(found.toSorted(), [...members].sort(), `${key} in step ${step}`);
      await cluster.advance(random.below(300));
    }
    for (const { key } of sets) await cluster.run(cluster.node(1), 'del', key);
    await cluster.until('all tombstones to be reaped', () => nodeOf(cluster).replica.space.bytes === 0);
  });
}
