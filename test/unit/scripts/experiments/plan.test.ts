import test from 'ava';
import { mergedItems } from '../../../../scripts/experiments/cart.js';
import { EXPERIMENTS, FLAGS, namesOf } from '../../../../scripts/experiments/plan.js';
import { shares } from '../../../../scripts/experiments/versions.js';
import { readFlags } from '../../../../scripts/harness/flags.js';
import { SeededRandom } from '../../../../scripts/harness/seeded-random.js';

function plan(...words: string[]) {
  const values = readFlags(FLAGS, words);
  return { names: namesOf(values), seconds: values.seconds, rate: values.rate, out: values.out };
}

test('experiments run in a fixed order, and "all" selects every experiment', (t) => {
  t.deepEqual(plan('table2', 'figure5').names, ['figure5', 'table2']);
  t.deepEqual(plan('all').names, EXPERIMENTS);
  t.like(plan('frozen', '--seconds', '0.5', '--rate', '100', '--out', 'x'), {
    seconds: 0.5,
    rate: 100,
    out: 'x',
  });
});

test('invalid experiment options are reported', (t) => {
  t.throws(() => plan(), { message: /^expected the name of an experiment/ });
  t.throws(() => plan('figure4'), { message: /'figure4'/ });
  t.throws(() => plan('all', '--seconds', '0'), { message: /^--seconds: expected 0.5 to/ });
  t.throws(() => plan('all', '--rate', 'fast'), { message: /^--rate: expected 1 to/ });
  t.throws(() => plan('all', '--wrong'), { message: /--wrong/ });
});

test('the distribution of versions per read excludes reads that found none', (t) => {
  t.deepEqual(shares([100, 6, 3, 1, 0]), [60, 30, 10, 0]);
  t.deepEqual(shares([5, 0, 0, 0, 0]), [0, 0, 0, 0]);
});

test('versions of a cart are merged by the union of their items', (t) => {
  t.deepEqual([...mergedItems(['milk,eggs', 'milk,bread', ''])], ['milk', 'eggs', 'bread']);
});

test('SeededRandom is deterministic and stays below the bound', (t) => {
  const draw = () => {
    const random = new SeededRandom(7);
    return Array.from({ length: 1_000 }, () => random.below(10));
  };
  t.deepEqual(draw(), draw());
  t.deepEqual([...new Set(draw())].sort(), [0, 1, 2, 3, 4, 5, 6, 7, 8, 9]);
});
