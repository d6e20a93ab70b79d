import test from 'ava';
import { HostResolver, type LookupResult } from '../../../../cluster/wire/host-resolver.js';
import { LOOKUP_FALLBACK_MS, LOOKUP_TIMEOUT_MS } from '../../../../cluster/wire/limits.js';
import { FakeWorld } from './fake-world.js';

function setUp() {
  const world = new FakeWorld();
  const lookups: ((result: LookupResult) => void)[] = [];
  const results: string[] = [];
  const resolver = new HostResolver(world.node().timers, (_host, callback) => lookups.push(callback));
  const dial = (host = 'a.test'): void =>
    resolver.resolve(host, (result) => results.push(Array.isArray(result) ? result[0].address : result.message));
  return { world, lookups, results, dial };
}

const answer = (address: string): LookupResult => [{ address, family: 4 }];
const failure = (code: string): LookupResult => Object.assign(new Error(code), { code });

test('a lookup that does not return fails each dial in time, is not repeated, and blocks no other name', (t) => {
  const { world, lookups, results, dial } = setUp();
  for (let attempt = 0; attempt < 10; attempt++) {
    dial();
    world.advance(LOOKUP_TIMEOUT_MS);
    t.deepEqual(results.splice(0), [`no DNS answer for a.test within ${LOOKUP_TIMEOUT_MS} ms`]);
  }
  t.is(lookups.length, 1);
  dial('b.test');
  lookups[1](answer('b'));
  lookups[0](answer('late'));
  dial();
  world.advance(LOOKUP_FALLBACK_MS);
  t.deepEqual(results, ['b', 'late']);
});

test('the last answer serves while DNS is slow or failing, until the name changes or is deleted', (t) => {
  const { world, lookups, results, dial } = setUp();
  const steps: [delayMs: number, result: LookupResult, expected: string][] = [
    [5000, answer('first'), 'first'],
    [0, answer('second'), 'second'],
    [5000, answer('third'), 'second'],
    [0, failure('EAI_AGAIN'), 'third'],
    [0, failure('ENOTFOUND'), 'ENOTFOUND'],
    [5000, failure('EAI_AGAIN'), 'EAI_AGAIN'],
  ];
  for (const [index, [delayMs, result, expected]] of steps.entries()) {
    dial();
    dial();
    world.advance(delayMs);
    lookups[index](result);
    world.advance(LOOKUP_TIMEOUT_MS);
    t.deepEqual(results.splice(0), [expected, expected]);
  }
});
