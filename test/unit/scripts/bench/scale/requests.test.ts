import test from 'ava';
import { requestsOf, type SlotRange } from '../../../../../scripts/bench/scale/requests.js';

const RANGES: readonly SlotRange[] = [
  [0, 99, ['127.0.0.1', 1]],
  [100, 9999, ['127.0.0.1', 2]],
  [10_000, 16_383, ['127.0.0.1', 1]],
];

test('aware clients send each key to one master, and plain clients send it to any node', (t) => {
  const [first, second, third] = [1, 2, 3].map((port) => requestsOf('GET', 'aware', port, RANGES));
  t.true(first.length > 0 && second.length > first.length);
  t.deepEqual(third, []);
  t.is([...first, ...second].sort().join(), requestsOf('GET', 'plain', 3, RANGES).sort().join());
});
