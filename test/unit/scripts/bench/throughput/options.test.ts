import test from 'ava';
import { FLAGS, optionsOf } from '../../../../../scripts/bench/throughput/options.js';
import { readFlags } from '../../../../../scripts/harness/flags.js';

const read = (...words: string[]) => optionsOf(readFlags(FLAGS, words));

test('without options all clusters and loads are measured three times', (t) => {
  const { contenders, loads, length, compare } = read();
  t.deepEqual(
    contenders.map(({ name }) => name),
    ['buffer3', 'log3', 'single'],
  );
  t.is(loads.length, 10);
  t.deepEqual(length, { rounds: 3, runSeconds: 3 });
  t.is(compare, undefined);
});

test('--quick runs one short round unless other options override it', (t) => {
  t.deepEqual(read('--quick').length, { rounds: 1, runSeconds: 1 });
  t.deepEqual(read('--quick', '--rounds', '5').length, { rounds: 5, runSeconds: 1 });
});

test('--loads queues expands to three loads, and --tests selects individual rows', (t) => {
  const rows = (...words: string[]) =>
    read(...words).loads.flatMap(({ name, tests }) => tests.map((one) => `${name} ${one}`));
  t.is(rows('--loads', 'queues').length, 17);
  t.deepEqual(rows('--loads', 'queues', '--tests', 'add'), ['bull add', '{bull} add']);
  t.deepEqual(rows('--loads', '{bull},scripts', '--tests', 'delayed,EVAL'), ['scripts EVAL', '{bull} delayed']);
  t.throws(() => read('--loads', 'plain', '--tests', 'add'), { message: /^--tests: expected some of SET,GET$/ });
});

test('--compare passes the revision through unchanged', (t) => {
  t.is(read('--compare', 'HEAD~3').compare, 'HEAD~3');
});

test('the throughput benchmark reports invalid options', (t) => {
  t.throws(() => read('--only', 'absent'), { message: /^--only: expected one of buffer3,/ });
  t.throws(() => read('--loads', 'none'), { message: /^--loads: expected some of plain,/ });
  t.throws(() => read('--loads', 'plain,--cluster'), { message: /^--loads: expected some of plain,/ });
  t.throws(() => read('--rounds', '0'), { message: /^--rounds/ });
  t.throws(() => read('--wrong'), { message: /--wrong/ });
});
