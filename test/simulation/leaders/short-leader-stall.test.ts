/**
 * Scripted scenarios: the leader of a key stalls too briefly to be considered down, and so receives forwarded updates
 * late.
 */
import test from 'ava';
import { Scenario } from '../fixtures/scenario.js';
import { TEST_TIMEOUT_MS } from '../fixtures/test-timeout.js';

/** Longer than a forwarded update may wait, but shorter than the failure detection timeout. */
const STALL_MS = 550;
const SECOND_MS = 1_000;

/** Starts a cluster with a key set to `a`. `other` is not a replica of that key. */
async function begin() {
  const scenario = await Scenario.begin();
  const [key, leader, second, third] = scenario.key();
  await scenario.run(leader, 'append', key, 'a');
  await scenario.advance(SECOND_MS);
  return { scenario, key, leader, second, third, other: scenario.another(leader, second, third) };
}

test.serial('no append is lost while the leader of the key stalls briefly', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const { scenario, key, leader, second, third, other } = await begin();
  leader.freeze(STALL_MS * 1_000);
  const late = [scenario.command(third, 'append', key, 'b'), scenario.command(other, 'append', key, 'c')];
  await scenario.advance(STALL_MS / 2);
  const inTime = [scenario.command(second, 'append', key, 'd'), scenario.command(other, 'append', key, 'e')];
  const requests = [...late, ...inTime];
  await scenario.until('all', () => requests.every(({ answer }) => answer !== undefined));
  t.deepEqual(requests.map(({ answer }) => answer).sort(), ['2', '3', '4', '5']);
  for (const value of await scenario.readEverywhere(key)) t.is([...(value ?? '')].sort().join(''), 'abcde');
});

test.serial('an update stays serialized with later ones if its leader stalls halfway through it', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const { scenario, key, leader, other } = await begin();
  const first = scenario.command(other, 'append', key, 'b');
  // The update has now reached the leader, which is reading from other replicas.
  await scenario.advance(1);
  leader.freeze(STALL_MS * 1_000);
  await scenario.advance(STALL_MS);
  const requests = [first];
  for (const letter of 'cdefg') {
    requests.push(scenario.command(leader, 'append', key, letter));
    await scenario.advance(0.5);
  }
  await scenario.until('all', () => requests.every(({ answer }) => answer !== undefined));
  t.deepEqual(requests.map(({ answer }) => answer).sort(), ['2', '3', '4', '5', '6', '7']);
  for (const value of await scenario.readEverywhere(key)) t.is([...(value ?? '')].sort().join(''), 'abcdefg');
});
