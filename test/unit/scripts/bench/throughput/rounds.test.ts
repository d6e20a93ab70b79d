import test from 'ava';
import { rotated } from '../../../../../scripts/bench/throughput/rounds.js';

test('the order of the servers rotates with each round', (t) => {
  const rounds = [0, 1, 2, 3].map((round) => rotated(['a', 'b', 'c'], round).join(''));
  t.deepEqual(rounds, ['abc', 'bca', 'cab', 'abc']);
});
