/** A command sees a large hash at one instant, however long it takes to load its rows. */
import test from 'ava';
import { Scenario } from '../fixtures/scenario.js';
import { TEST_TIMEOUT_MS } from '../fixtures/test-timeout.js';

const [SET, COPIED] = ['set', 'copied'].map((prefix) => Array.from({ length: 100 }, (_, at) => `${prefix}${at}`));
const TTL_MS = 500;
const COUNT_FIELDS = "return #redis.call('HKEYS', KEYS[1])";

test.serial('a script that fetches a hash sees all fields with one deadline or none', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin(undefined, 5, { smallElementsMax: 4, delayUs: 2_000 });
  const counts = new Set<number>();
  for (let earlyMs = 30; earlyMs >= 0; earlyMs -= 2) {
    const [key, ...primaries] = scenario.key();
    const [, second] = primaries;
    const reader = scenario.another(...primaries);
    const deadline = `${Math.round(scenario.nowMs) + TTL_MS}`;
    const setFields = (hash: string, names: string[]) =>
      ['HSETEX', hash, 'PXAT', deadline, 'FIELDS', `${names.length}`].concat(names.flatMap((name) => [name, '1']));
    // A copied field has its deadline in its row, and a field that a command has set also in a history.
    const source = scenario.keyLedBy(second, key);
    await scenario.pipeline(second, [setFields(source, COPIED), ['COPY', source, key], setFields(key, SET)]);
    await scenario.advance(Number(deadline) - earlyMs - scenario.nowMs);
    // The other keys keep the script from moving to the hash's leader.
    const keys = [key, scenario.keyLedBy(reader), scenario.keyLedBy(reader)];
    counts.add(Number((await scenario.run(reader, 'EVAL', COUNT_FIELDS, '3', ...keys)).slice(1)));
  }
  t.deepEqual([...counts], [SET.length + COPIED.length, 0]);
});
