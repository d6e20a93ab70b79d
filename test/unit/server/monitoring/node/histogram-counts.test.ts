import test from 'ava';
import { buildHistogram } from '../../../../../server/monitoring/node/latency-recording.js';
import { LATENCY_US_MAX } from '../../../../../server/monitoring/node/limits.js';

test('the integer lookup finds the same bucket as the library', (t) => {
  const histogram = buildHistogram(32);
  const [own, library] = [histogram, Object.getPrototypeOf(histogram)].map((it) => it.countsArrayIndex.bind(histogram));
  t.not(Reflect.get(histogram, 'countsArrayIndex'), Object.getPrototypeOf(histogram).countsArrayIndex);
  const values = [LATENCY_US_MAX];
  for (let value = 0; value < LATENCY_US_MAX; value = Math.floor(value * 1.01) + 1) values.push(value);
  for (let power = 1; power < LATENCY_US_MAX; power *= 2) values.push(power - 1, power, power + 1);
  t.deepEqual(values.map(own), values.map(library));
});
