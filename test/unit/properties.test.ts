import { globSync, readFileSync } from 'node:fs';
import test from 'ava';
import * as fc from 'fast-check';
import { SEED } from '../run-mode.js';

test('every property is awaited, so that its test cannot end before it', (t) => {
  // The linter's rule for floating promises overlooks a call inside `t.notThrows` or `t.notThrowsAsync`.
  const notAwaited = /(?<!await (t\.notThrowsAsync\(\s*)?)\bfc\s*\.(assert|sample)\b/g;
  const floating = globSync('test/**/*.ts', { exclude: ['test/node_modules'] }).flatMap((file) => {
    const text = readFileSync(file, 'utf8');
    return Array.from(text.matchAll(notAwaited), ({ index }) => `${file}:${text.slice(0, index).split('\n').length}`);
  });
  t.deepEqual(floating, []);
});

test('a property without a seed of its own uses the seed of the run', async (t) => {
  t.deepEqual(await fc.sample(fc.nat()), await fc.sample(fc.nat(), { seed: SEED }));
});
