import test from 'ava';
import { type Options, parseOptions } from '../../../../../scripts/bench/profile/plan.js';

function optionsOf(...words: string[]): Options {
  const read = parseOptions(words);
  if (typeof read === 'string') throw new Error(read);
  return read;
}

test('the profiler defaults to the first of three nodes under a SET load', (t) => {
  const { load, nodes, profiled, nodeArgs } = optionsOf();
  t.deepEqual([load.tests, load.pipeline, nodes, profiled], [['SET'], 1, 3, 0]);
  t.is(nodeArgs.join(' '), '--n 3 --r 2 --w 2 --durability buffer');
});

test('a mixed load sends SET and GET, and a single node uses a quorum of one', (t) => {
  const { load, nodeArgs } = optionsOf('--load', 'mixed', '--pipeline', '16', '--nodes', '1', '--durability', 'log');
  t.deepEqual(load.tests, ['SET', 'GET']);
  t.is(load.name, 'mixed-P16');
  t.is(nodeArgs.join(' '), '--n 1 --r 1 --w 1 --durability log');
});

test('the profiler reports invalid options', (t) => {
  t.regex(String(parseOptions(['--load', 'del'])), /^--load: expected set, get, mixed/);
  t.regex(String(parseOptions(['--node', '4'])), /^--node: expected 1 to 3/);
  t.regex(String(parseOptions(['--seconds', 'x'])), /^--seconds/);
});
