import { readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import test from 'ava';
import { NODE_PROGRAM } from '../../../scripts/harness/processes/node-start.js';

const dir = dirname(NODE_PROGRAM);
const program = readdirSync(dir)
  .filter((name) => name.endsWith('.js'))
  .map((name) => readFileSync(join(dir, name), 'utf8'))
  .join('');

test('the server bundle contains no source comments', (t) => {
  t.notRegex(program, /HOT PATH/);
});

test('the server bundle excludes the unused histogram log writer', (t) => {
  t.regex(program, /getValueAtPercentile/);
  t.notRegex(program, /HistogramLogWriter/);
});

test('the bundle contains XXH3 but not the other algorithms of hash-wasm', (t) => {
  t.true(program.includes('createXXHash3'));
  t.false(program.includes('createSHA256'));
});
