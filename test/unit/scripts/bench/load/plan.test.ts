import test from 'ava';
import { type Options, parseOptions } from '../../../../../scripts/bench/load/plan.js';
import { HELP } from '../../../../../scripts/harness/processes/command-line.js';

function optionsOf(...words: string[]): Options {
  const read = parseOptions(words);
  if (typeof read === 'string') throw new Error(read);
  return read;
}

test('--target takes a name and server addresses', (t) => {
  const { targets } = optionsOf('--target', 'ours=7001,10.0.0.2:7002', '--target', 'redis=6379');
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
  t.is(optionsOf('--target', 'a=1').traffic.rate, undefined);
  t.is(optionsOf('--target', 'a=1', '--rate', '5000').traffic.rate, 5000);
});

test('explicit load options override --quick', (t) => {
  const { traffic } = optionsOf('--compare', '--quick', '--seconds', '7');
  t.deepEqual([traffic.seconds, traffic.mix.keys], [7, 5000]);
});

test('the load generator reports invalid options', (t) => {
  t.regex(String(parseOptions([])), /either --target or --compare/);
  t.regex(String(parseOptions(['--compare', '--target', 'a=1'])), /either --target or --compare/);
  t.regex(String(parseOptions(['--target', 'a=x'])), /^--target: expected NAME=PORT/);
  t.regex(String(parseOptions(['--target', '../a=1'])), /^--target/);
  t.regex(String(parseOptions(['--target', 'a=1', '--target', 'a=2'])), /^--target: two of them are named 'a'/);
  t.regex(String(parseOptions(['--compare', '--rate', '0'])), /^--rate: expected 1 to/);
  t.regex(String(parseOptions(['--compare', '--value-bytes', '1.5'])), /^--value-bytes: expected 0 to/);
  t.regex(String(parseOptions(['--compare', '--arrivals', 'never'])), /^--arrivals/);
  t.regex(String(parseOptions(['--compare', '--commands', 'get,del'])), /^--commands/);
  t.regex(String(parseOptions(['--compare', '--only', 'none'])), /^--only/);
  t.is(parseOptions([HELP]), HELP);
});
