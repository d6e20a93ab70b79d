import test from 'ava';
import { FLAGS, optionsOf } from '../../../../../scripts/bench/growth/options.js';
import { readFlags } from '../../../../../scripts/harness/flags.js';

const read = (...words: string[]) => optionsOf(readFlags(FLAGS, words));

test('the growth benchmark defaults to all axes on three nodes', (t) => {
  const { axes, others, nodes, nodeArgs } = read();
  t.deepEqual(
    axes.map(({ name }) => name),
    ['keys', 'values', 'connections', 'pipelines'],
  );
  t.deepEqual(others, ['idle', 'memory', 'restart', 'collections', 'subscribers']);
  t.is(nodes, 3);
  t.is(nodeArgs.join(' '), '--n 3 --r 2 --w 2 --durability buffer');
  t.is(read('--maxmemory', '100mb').nodeArgs.slice(-2).join(' '), '--maxmemory 100mb');
});

test('--most sets the maximum of a single axis', (t) => {
  const [axis] = read('--axis', 'keys', '--most', '5000000', '--nodes', '1').axes;
  t.is(axis?.steps.at(-1)?.keys, 5_000_000);
});

test('--quick runs only the first two steps of each axis', (t) => {
  t.deepEqual(
    read('--quick').axes.map(({ steps }) => steps.length),
    [2, 2, 2, 2],
  );
});

test('options select the commands, types and sizes of large collections', (t) => {
  t.deepEqual(read().sizes, [1_000, 100_000, 1_000_000]);
  t.like(read('--sizes', '1000,10000000', '--rows', 'dump,death', '--kinds', 'list'), {
    sizes: [1_000, 10_000_000],
    rows: ['dump', 'death'],
    kinds: ['list'],
  });
  t.throws(() => read('--sizes', '1000,many'), { message: /^--sizes/ });
  t.throws(() => read('--rows', 'dump,fly'), { message: /^--rows: expected one of ping,/ });
  t.throws(() => read('--kinds', 'tree'), { message: /^--kinds/ });
});

test('the growth benchmark reports invalid options', (t) => {
  t.throws(() => read('--axis', 'height'), { message: /^--axis: expected one of keys,/ });
  t.throws(() => read('--most', '10'), { message: /^--most/ });
  t.throws(() => read('--axis', 'keys,values', '--most', '10'), { message: /^--most/ });
  t.throws(() => read('--nodes', '0'), { message: /^--nodes/ });
  t.throws(() => read('--seconds', 'x'), { message: /^--seconds/ });
  t.throws(() => read('--wrong'), { message: /--wrong/ });
});
