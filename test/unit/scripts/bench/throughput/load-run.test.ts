import test from 'ava';
import { randomKeys } from '../../../../../scripts/bench/throughput/load-run.js';

test('cluster clients use about as many keys as plain clients, spread over all slots', (t) => {
  t.is(randomKeys(100_000, false), 100_000);
  t.is(randomKeys(100_000, true) * 16_384, 114_688);
  t.is(randomKeys(1, true), 1);
});
