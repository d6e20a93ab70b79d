import { readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import test from 'ava';
import { NODE_PROGRAM } from '../../../scripts/harness/processes/node-start.js';

const folder = dirname(NODE_PROGRAM);
const program = readdirSync(folder)
  .filter((name) => name.endsWith('.js'))
  .map((name) => readFileSync(join(folder, name), 'utf8'))
  .join('');

test('a start of a node reads no comments of ours', (t) => {
  t.notRegex(program, /HOT PATH/);
});

test('a start of a node loads nothing for histogram logs, which it never writes', (t) => {
  t.regex(program, /getValueAtPercentile/);
  t.notRegex(program, /HistogramLogWriter/);
});

test('the bundle contains XXH3 but not the other algorithms of hash-wasm', (t) => {
  t.true(program.includes('createXXHash3'));
  t.false(program.includes('createSHA256'));
});
