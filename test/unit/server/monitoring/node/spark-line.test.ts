import test from 'ava';
import { sparkLine } from '../../../../../server/monitoring/node/spark-line.js';

const sample = (value: number, label: string) => ({ value, label });

test("the sparkline matches Redis's output", (t) => {
  const samples = [sample(2, '7s'), sample(50, '6s'), sample(100, '5s'), sample(60, '0s')];
  t.deepEqual(sparkLine(samples, 80).split('\n'), ['  # ', '  |o', ' #||', '_|||', '    ', '7650', 'ssss', '']);
});

test('a single sample is drawn on the baseline', (t) => {
  t.is(sparkLine([sample(20, '0s')], 80), ' \n \n \n_\n \n0\ns\n');
});

test('a long series wraps into another strip with the same scale', (t) => {
  const samples = [sample(0, 'a'), sample(12, 'bb'), sample(6, 'c')];
  t.is(sparkLine(samples, 2), ' #\n |\n |\n_|\n  \nab\n b\n\n \n_\n|\n|\n \nc\n');
});
