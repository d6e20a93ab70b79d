/** Changes the members or the leaders at a random point of the transition to strict mode. */
import test from 'ava';
import { byMode, SEED } from '../../run-mode.js';
import { Scenario } from '../fixtures/scenario.js';
import { ROW } from '../fixtures/small-cluster.js';
import { TEST_TIMEOUT_MS } from '../fixtures/test-timeout.js';
import type { Machine } from '../world/machine.js';
import { Prng } from '../world/prng.js';
import { awaitConvergence } from './strict.js';
import { deliverAll, refuse, restartWith } from './strict-setup.js';

const KEYS = Array.from({ length: 16 }, (_, index) => `key:${index}`);

const CHANGES: Record<string, (scenario: Scenario, machine: Machine) => unknown> = {
  'a node joins': (scenario) => scenario.join(),
  'a node leaves': (scenario, machine) => scenario.leave(machine),
  'a node hands over its leadership': (_scenario, machine) => void machine.drain(),
  'a node restarts': (scenario, machine) => restartWith(scenario, machine, true),
};

for (const [name, change] of Object.entries(CHANGES)) {
  test.serial(`keys become strict and keep their values if ${name} during the transition`, async (t) => {
    t.teardown(deliverAll);
    for (let seed = SEED; seed < SEED + byMode(3, 6); seed++) {
      t.timeout(TEST_TIMEOUT_MS);
      const random = new Prng(seed);
      const scenario = await Scenario.begin([ROW], random.between(4, 5), { isElastic: true, random: random.fork() });
      for (const key of KEYS) await scenario.run(scenario.node(1), 'set', key, key);
      await scenario.advance(2_000);
      for (const machine of scenario.machines) await restartWith(scenario, machine, true);
      const hasVoters = ({ node }: Machine) => Boolean(node?.strict.stats().groups);
      if (random.chance(0.75)) await scenario.until('the first voters', () => scenario.machines.some(hasVoters));
      else await scenario.advance(random.below(500));

      refuse('turning');
      await scenario.advance(random.below(200));
      await change(scenario, scenario.machines.find((machine) => !hasVoters(machine)) ?? scenario.node(2));
      await scenario.advance(random.below(5_000));
      deliverAll();

      t.deepEqual(await awaitConvergence(scenario.small), [], `TEST_SEED=${seed}`);
      const reader = random.pick(scenario.machines.filter(({ status }) => status === 'in'));
      for (const key of KEYS) t.is(await scenario.run(reader, 'get', key), key, `TEST_SEED=${seed}`);
    }
  });
}
