import test from 'ava';
import { type Options, parseOptions } from '../../../../../scripts/bench/growth/options.js';
import { HELP } from '../../../../../scripts/harness/processes/command-line.js';

function optionsOf(...words: string[]): Options {
  const read = parseOptions(words);
  if (typeof read === 'string') throw new Error(read);
  return read;
}

test('the growth benchmark defaults to all axes on three nodes', (t) => {
  const { axes, others, nodes, nodeArgs } = optionsOf();
  t.deepEqual(
    axes.map(({ name }) => name),
    ['keys', 'values', 'connections', 'pipelines'],
  );
  t.deepEqual(others, ['idle', 'memory', 'restart', 'collections', 'subscribers']);
  t.is(nodes, 3);
  t.is(nodeArgs.join(' '), '--n 3 --r 2 --w 2 --durability buffer');
  t.is(optionsOf('--maxmemory', '100mb').nodeArgs.slice(-2).join(' '), '--maxmemory 100mb');
});

test('--most sets the maximum of a single axis', (t) => {
  const [axis] = optionsOf('--axis', 'keys', '--most', '5000000', '--nodes', '1').axes;
  t.is(axis?.steps.at(-1)?.keys, 5_000_000);
});

test('--quick runs only the first two steps of each axis', (t) => {
  t.deepEqual(
    optionsOf('--quick').axes.map(({ steps }) => steps.length),
    [2, 2, 2, 2],
  );
});

test('options select the commands, types and sizes of large collections', (t) => {
  t.deepEqual(optionsOf().sizes, [1_000, 100_000, 1_000_000]);
  t.like(optionsOf('--sizes', '1000,10000000', '--rows', 'dump,death', '--kinds', 'list'), {
    sizes: [1_000, 10_000_000],
    rows: ['dump', 'death'],
    kinds: ['list'],
  });
  t.regex(String(parseOptions(['--sizes', '1000,many'])), /^--sizes/);
  t.regex(String(parseOptions(['--rows', 'dump,fly'])), /^--rows: expected some of ping,/);
  t.regex(String(parseOptions(['--kinds', 'tree'])), /^--kinds/);
});

test('the growth benchmark reports invalid options', (t) => {
  t.regex(String(parseOptions(['--axis', 'height'])), /^--axis: expected some of keys,/);
  t.regex(String(parseOptions(['--most', '10'])), /^--most/);
  t.regex(String(parseOptions(['--axis', 'keys,values', '--most', '10'])), /^--most/);
  t.regex(String(parseOptions(['--nodes', '0'])), /^--nodes/);
  t.regex(String(parseOptions(['--seconds', 'x'])), /^--seconds/);
  t.regex(String(parseOptions(['--wrong'])), /--wrong/);
  t.is(parseOptions([HELP]), HELP);
});
