import test from 'ava';
import { randomKeys } from '../../../../../scripts/bench/throughput/load-run.js';

test('clients that know the cluster are given as many keys as others, over all slots', (t) => {
  t.is(randomKeys(100_000, false), 100_000);
  t.is(randomKeys(100_000, true) * 16_384, 114_688);
  t.is(randomKeys(1, true), 1);
});
