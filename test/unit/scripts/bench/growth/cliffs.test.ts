import test from 'ava';
import { marksOf } from '../../../../../scripts/bench/growth/cliffs.js';

test("a ratio below half of the previous step's is marked as a cliff", (t) => {
  t.deepEqual(marksOf([0.5, 0.4, 0.19, 0.18]), ['', '', 'cliff', '']);
});

test('a drop to exactly half is not a cliff, even if repeated', (t) => {
  t.deepEqual(marksOf([0.8, 0.4, 0.2, 0.1]), ['', '', '', '']);
});

test('a failed step is marked, and the next step is compared with the last successful one', (t) => {
  t.deepEqual(marksOf([0.5, undefined, 0.1, 0.1]), ['', 'failed', 'cliff', '']);
  t.deepEqual(marksOf([undefined, 0.1]), ['failed', '']);
});
