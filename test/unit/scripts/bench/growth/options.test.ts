import test from 'ava';
import { type Options, parseOptions } from '../../../../../scripts/bench/growth/options.js';
import { HELP } from '../../../../../scripts/harness/processes/command-line.js';

function wishes(...words: string[]): Options {
  const read = parseOptions(words);
  if (typeof read === 'string') throw new Error(read);
  return read;
}

test('without options everything grows, in a cluster of three', (t) => {
  const { axes, others, nodes, nodeArgs } = wishes();
  t.deepEqual(
    axes.map(({ name }) => name),
    ['keys', 'values', 'connections', 'pipelines'],
  );
  t.deepEqual(others, ['idle', 'memory', 'restart', 'collections', 'subscribers']);
  t.is(nodes, 3);
  t.is(nodeArgs.join(' '), '--n 3 --r 2 --w 2 --durability buffer');
  t.is(wishes('--maxmemory', '100mb').nodeArgs.slice(-2).join(' '), '--maxmemory 100mb');
});

test('a single axis goes as far as is asked for', (t) => {
  const [axis] = wishes('--axis', 'keys', '--most', '5000000', '--nodes', '1').axes;
  t.is(axis?.steps.at(-1)?.keys, 5_000_000);
});

test('--quick does the first steps only', (t) => {
  t.deepEqual(
    wishes('--quick').axes.map(({ steps }) => steps.length),
    [2, 2, 2, 2],
  );
});

test('the commands, types and sizes of long keys can be chosen', (t) => {
  t.deepEqual(wishes().sizes, [1_000, 100_000, 1_000_000]);
  t.like(wishes('--sizes', '1000,10000000', '--rows', 'dump,death', '--kinds', 'list'), {
    sizes: [1_000, 10_000_000],
    rows: ['dump', 'death'],
    kinds: ['list'],
  });
  t.regex(String(parseOptions(['--sizes', '1000,many'])), /^--sizes/);
  t.regex(String(parseOptions(['--rows', 'dump,fly'])), /^--rows: expected some of ping,/);
  t.regex(String(parseOptions(['--kinds', 'tree'])), /^--kinds/);
});

test('what can not be measured is said', (t) => {
  t.regex(String(parseOptions(['--axis', 'height'])), /^--axis: expected some of keys,/);
  t.regex(String(parseOptions(['--most', '10'])), /^--most/);
  t.regex(String(parseOptions(['--axis', 'keys,values', '--most', '10'])), /^--most/);
  t.regex(String(parseOptions(['--nodes', '0'])), /^--nodes/);
  t.regex(String(parseOptions(['--seconds', 'x'])), /^--seconds/);
  t.regex(String(parseOptions(['--wrong'])), /--wrong/);
  t.is(parseOptions([HELP]), HELP);
});
