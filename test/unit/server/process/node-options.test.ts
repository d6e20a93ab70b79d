import test from 'ava';
import { completeConfig } from '../../../../server/config/config.js';
import { settingsOfNode } from '../../../../server/process/node-options.js';

test('without maxmemory no policy evicts keys, as in Redis', (t) => {
  const policyOf = (maxmemory: number) =>
    settingsOfNode(completeConfig({ maxmemory, maxmemoryPolicy: 'allkeys-lru' })).evictionPolicy;
  t.is(policyOf(0), 'noeviction');
  t.is(policyOf(1024 ** 3), 'allkeys-lru');
});
