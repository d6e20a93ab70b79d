import test from 'ava';
import { FLAGS, optionsOf } from '../../../../../scripts/bench/load/plan.js';
import { readFlags } from '../../../../../scripts/harness/flags.js';

const read = (...words: string[]) => optionsOf(readFlags(FLAGS, words));

test('--target takes a name and server addresses', (t) => {
  const { targets } = read('--target', 'ours=7001,10.0.0.2:7002', '--target', 'redis=6379');
  t.deepEqual(targets, [
    {
      name: 'ours',
      addresses: [
        { host: '127.0.0.1', port: 7001 },
        { host: '10.0.0.2', port: 7002 },
      ],
    },
    { name: 'redis', addresses: [{ host: '127.0.0.1', port: 6379 }] },
  ]);
});

test('the load is closed-loop without --rate', (t) => {
  t.is(read('--target', 'a=1').traffic.rate, undefined);
  t.is(read('--target', 'a=1', '--rate', '5000').traffic.rate, 5000);
});

test('explicit load options override --quick', (t) => {
  const { traffic } = read('--compare', '--quick', '--seconds', '7');
  t.deepEqual([traffic.seconds, traffic.mix.keys], [7, 5000]);
});

test('the load generator reports invalid options', (t) => {
  t.throws(() => read(), { message: /either --target or --compare/ });
  t.throws(() => read('--compare', '--target', 'a=1'), { message: /either --target or --compare/ });
  t.throws(() => read('--target', 'a=x'), { message: /^--target: expected NAME=PORT/ });
  t.throws(() => read('--target', '../a=1'), { message: /^--target/ });
  t.throws(() => read('--target', 'a=1', '--target', 'a=2'), { message: /^--target: two of them are named 'a'/ });
  t.throws(() => read('--compare', '--rate', '0'), { message: /^--rate: expected 1 to/ });
  t.throws(() => read('--compare', '--value-bytes', '1.5'), { message: /^--value-bytes: expected 0 to/ });
  t.throws(() => read('--compare', '--arrivals', 'never'), { message: /^--arrivals/ });
  t.throws(() => read('--compare', '--commands', 'get,del'), { message: /^--commands/ });
  t.throws(() => read('--compare', '--only', 'none'), { message: /^--only/ });
});
