import test from 'ava';
import { longTest } from '../../long-test.js';
import { byMode, sampledVariants } from '../../run-mode.js';
import type { Scenario } from '../fixtures/scenario.js';
import { TEST_TIMEOUT_MS } from '../fixtures/test-timeout.js';
import type { Machine } from '../world/machine.js';
import { Prng } from '../world/prng.js';
import { finishAndCheck, simulateStrict } from './strict.js';
import { StrictClients } from './strict-clients.js';
import { strictScenario } from './strict-setup.js';

const SEEDS = byMode(1, 4);
const DURATION_MS = 5_000;
const SECOND_MS = 1_000;

test.serial('strict keys behave as on one server, under all faults', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  let done = 0;
  for (let seed = 1; seed <= SEEDS; seed++) {
    const result = await simulateStrict({ seed, durationMs: DURATION_MS });
    t.deepEqual(result.violations, [], `seed ${seed}`);
    done += result.done;
  }
  t.true(done > 100 * SEEDS);
});

const MAINTENANCE: Readonly<Record<string, (scenario: Scenario) => Promise<void>>> = {
  'a node joins': async (scenario) => scenario.join(),
  'a node leaves': async (scenario) => scenario.leave(scenario.node(1)),
  async 'the nodes restart one by one'(scenario) {
    for (const machine of scenario.machines) {
      await scenario.waitFor(new Promise<void>((resolve) => machine.stop(resolve)));
      await scenario.advance(SECOND_MS / 5);
      machine.start();
      await scenario.until('the node', () => scenario.small.cluster.isFullyConnected());
      await scenario.advance(SECOND_MS / 2);
    }
  },
};

for (const [what, happens] of sampledVariants(Object.entries(MAINTENANCE), 3)) {
  longTest(`no strict request is refused while ${what}`, async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    const scenario = await strictScenario({ nodes: 4, isElastic: true, jitterUs: 1_000 });
    const clients = new StrictClients(scenario.small);
    clients.begin(new Prng(1));
    await happens(scenario);
    await scenario.advance(byMode(1, 3) * SECOND_MS);
    t.deepEqual(await finishAndCheck(scenario.small, clients), []);
    t.deepEqual([...clients.failures], []);
  });
}

const OUTAGES: Readonly<Record<string, (scenario: Scenario, leader: Machine) => void>> = {
  dead: (_scenario, leader) => leader.crash('power'),
  frozen: (_scenario, leader) => leader.freeze(10 * SECOND_MS * 1_000),
  'cut off': (scenario, leader) => scenario.cutOff(leader),
};

for (const [how, inject] of Object.entries(OUTAGES)) {
  test.serial(`a leader that is ${how} delays its strict keys by about a second, and no other keys`, async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    const scenario = await strictScenario({ nodes: 3 });
    const [affected, other] = [1, 2].map((at) => scenario.keyLedBy(scenario.node(at)));
    for (const key of [affected, other]) await scenario.run(scenario.node(3), 'set', key, '0');
    inject(scenario, scenario.node(1));
    const beganMs = scenario.nowMs;
    const waiting = scenario.command(scenario.node(3), 'incrby', affected, '1');
    for (let count = 1; waiting.answer === undefined; count++) {
      const sentMs = scenario.nowMs;
      t.is(await scenario.run(scenario.node(3), 'incrby', other, '1'), `${count}`);
      t.is(await scenario.run(scenario.node(3), 'get', other), `${count}`);
      t.true(scenario.nowMs - sentMs < 150, `${scenario.nowMs - sentMs} simulated ms`);
    }
    t.is(waiting.answer, '1');
    t.true(scenario.nowMs - beganMs < 1.6 * SECOND_MS, `${scenario.nowMs - beganMs} simulated ms`);
  });
}
