import test, { type ExecutionContext } from 'ava';
import { Audiences } from '../../../../cluster/services/pubsub/shards/audiences.js';
import { Registry } from '../../../../cluster/services/pubsub/shards/registry.js';
import { byMode, SEED } from '../../../run-mode.js';
import { stubMethod } from '../../fixtures/stub-method.js';
import { TEST_TIMEOUT_MS } from '../../fixtures/test-timeout.js';
import { EVENT_NAMES, type EventName, simulateShardChannels } from './run.js';

const MUTATION_SEEDS_MAX = 50;

for (const event of EVENT_NAMES) {
  test.serial(`shard channels deliver and count as promised during: ${event}`, async (t) => {
    for (let seed = SEED; seed < SEED + byMode(1, 30); seed++) {
      t.timeout(TEST_TIMEOUT_MS);
      const history = await simulateShardChannels(seed, event);
      t.deepEqual(history.violations().slice(0, 5), [], `TEST_SEED=${seed}`);
      t.true(history.required > 0);
    }
  });
}

const MUTATIONS: Readonly<Record<string, { event: EventName; plant(t: ExecutionContext): void }>> = {
  'a cache that ignores invalidations': {
    event: 'nothing',
    plant: (t) => stubMethod(t, Audiences.prototype, 'invalidate', () => undefined),
  },
  'a home that answers for nodes that have not registered there': {
    event: 'link loss',
    plant(t) {
      const { register } = Registry.prototype;
      const all = Array.from({ length: 64 }, (_, partition) => partition);
      stubMethod(t, Registry.prototype, 'register', function (this: Registry, from, request) {
        return register.call(this, from, { ...request, partitions: request.partitions && all });
      });
    },
  },
};

for (const [bug, { event, plant }] of Object.entries(MUTATIONS)) {
  test.serial(`the oracle of shard channels detects ${bug}`, async (t) => {
    plant(t);
    let violations: string[] = [];
    for (let seed = 1; seed <= MUTATION_SEEDS_MAX && violations.length === 0; seed++) {
      t.timeout(TEST_TIMEOUT_MS);
      violations = (await simulateShardChannels(seed, event)).violations();
    }
    t.true(violations.length > 0);
  });
}
