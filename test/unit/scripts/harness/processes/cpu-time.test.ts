import test from 'ava';
import { parseStat } from '../../../../../scripts/harness/processes/cpu-time.js';

test('parseStat reads CPU time when the process name contains parentheses and spaces', (t) => {
  const text = '77 (a) b (c) R 1 2 3 4 -1 4194304 99 0 0 0 150 25 0 0 20 0 1 0 4548548';
  t.is(parseStat(text), 1_750_000);
});

test('parseStat returns undefined for a truncated line', (t) => {
  t.is(parseStat('77 (a) R 1'), undefined);
});
