import test from 'ava';
import { FLAGS, optionsOf } from '../../../../../scripts/bench/profile/plan.js';
import { readFlags } from '../../../../../scripts/harness/flags.js';

const read = (...words: string[]) => optionsOf(readFlags(FLAGS, words));

test('the profiler defaults to the first of three nodes under a SET load', (t) => {
  const { load, nodes, profiled, nodeArgs } = read();
  t.deepEqual([load.tests, load.pipeline, nodes, profiled], [['SET'], 1, 3, 0]);
  t.is(nodeArgs.join(' '), '--n 3 --r 2 --w 2 --durability buffer');
});

test('a mixed load sends SET and GET, and a single node uses a quorum of one', (t) => {
  const { load, nodeArgs } = read('--load', 'mixed', '--pipeline', '16', '--nodes', '1', '--durability', 'log');
  t.deepEqual(load.tests, ['SET', 'GET']);
  t.is(load.name, 'mixed-P16');
  t.is(nodeArgs.join(' '), '--n 1 --r 1 --w 1 --durability log');
});

test('the profiler reports invalid options', (t) => {
  t.throws(() => read('--load', 'del'), { message: /^--load: expected one of set,get,mixed/ });
  t.throws(() => read('--node', '4'), { message: /^--node: expected 1 to 3/ });
  t.throws(() => read('--seconds', 'x'), { message: /^--seconds/ });
});
