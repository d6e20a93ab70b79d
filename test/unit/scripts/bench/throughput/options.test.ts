import test from 'ava';
import { type Options, parseOptions } from '../../../../../scripts/bench/throughput/options.js';
import { HELP } from '../../../../../scripts/harness/processes/command-line.js';

function optionsOf(...words: string[]): Options {
  const read = parseOptions(words);
  if (typeof read === 'string') throw new Error(read);
  return read;
}

test('without options all clusters and loads are measured three times', (t) => {
  const { contenders, loads, length, revision } = optionsOf();
  t.deepEqual(
    contenders.map(({ name }) => name),
    ['buffer3', 'log3', 'single'],
  );
  t.is(loads.length, 10);
  t.deepEqual(length, { rounds: 3, runSeconds: 3 });
  t.is(revision, undefined);
});

test('--quick runs one short round unless other options override it', (t) => {
  t.deepEqual(optionsOf('--quick').length, { rounds: 1, runSeconds: 1 });
  t.deepEqual(optionsOf('--quick', '--rounds', '5').length, { rounds: 5, runSeconds: 1 });
});

test('--loads queues expands to three loads, and --tests selects individual rows', (t) => {
  const rows = (...words: string[]) =>
    optionsOf(...words).loads.flatMap(({ name, tests }) => tests.map((one) => `${name} ${one}`));
  t.is(rows('--loads', 'queues').length, 17);
  t.deepEqual(rows('--loads', 'queues', '--tests', 'add'), ['bull add', '{bull} add']);
  t.deepEqual(rows('--loads', '{bull},scripts', '--tests', 'delayed,EVAL'), ['scripts EVAL', '{bull} delayed']);
  t.regex(String(parseOptions(['--loads', 'plain', '--tests', 'add'])), /^--tests: expected some of SET,GET$/);
});

test('--compare passes the revision through unchanged', (t) => {
  t.is(optionsOf('--compare', 'HEAD~3').revision, 'HEAD~3');
});

test('the throughput benchmark reports invalid options', (t) => {
  t.regex(String(parseOptions(['--only', 'nobody'])), /^--only: expected some of buffer3,/);
  t.regex(String(parseOptions(['--loads', 'none'])), /^--loads: expected some of plain,/);
  t.regex(String(parseOptions(['--loads', 'plain,--cluster'])), /^--loads: expected some of plain,/);
  t.regex(String(parseOptions(['--rounds', '0'])), /^--rounds/);
  t.regex(String(parseOptions(['--wrong'])), /--wrong/);
  t.is(parseOptions([HELP]), HELP);
});
