/** All nodes die while a command converts a hash by overwriting its fields with more than one message holds. */
import test from 'ava';
import { byMode } from '../../run-mode.js';
import { Scenario } from '../fixtures/scenario.js';
import { TEST_TIMEOUT_MS } from '../fixtures/test-timeout.js';
import { LOGGED, send } from '../sites/linked-sites.js';

const FIELDS = Array.from({ length: 40 }, (_, at) => `f${at}`);
const LONG = 'x'.repeat(200_000);
const STEP_MS = byMode(1, 0.25);

test.serial('an interrupted conversion leaves no overwritten field that returns after DEL', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  for (let ms = 0, isAnswered = false; !isAnswered; ms += STEP_MS) {
    const scenario = await Scenario.begin(LOGGED.keyspaces, 3, { smallElementsMax: 512 });
    await send(scenario, `hset k ${FIELDS.join(' 1 ')} 1`);
    await scenario.advance(1_000);
    const request = scenario.command(scenario.leaderOf('k'), 'hset', 'k', ...FIELDS.flatMap((field) => [field, LONG]));
    await scenario.advance(ms);
    isAnswered = request.answer !== undefined;
    for (const machine of scenario.machines) machine.crash('process');
    await scenario.small.open();
    await scenario.advance(8_000);
    for (const line of ['del k', 'hset k small 1', `hset k large ${LONG}`]) await send(scenario, line);
    t.is(await send(scenario, 'hlen k'), ':2', `after a crash at ${ms} ms`);
  }
});
