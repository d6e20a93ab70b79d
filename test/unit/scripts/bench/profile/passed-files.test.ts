import test from 'ava';
import { type Coverage, inAllRounds, passedFiles } from '../../../../../scripts/bench/profile/passed-files.js';

/** Builds the coverage report of one node from the call counts of each module's functions. */
function node(modules: Readonly<Record<string, readonly number[]>>): Coverage {
  return {
    result: Object.entries(modules).map(([path, counts]) => ({
      url: `file:///x/${path}.js`,
      functions: counts.map((count, startOffset) => ({ ranges: [{ startOffset, count }] })),
    })),
  };
}

test('a file is listed once, with the number of its functions that serve requests on any node', (t) => {
  const busy = [
    node({ 'dist/server/a': [100, 0, 30] }),
    node({ 'dist/server/a': [100, 3, 30], 'dist/cluster/b': [200] }),
  ];
  t.deepEqual(Object.fromEntries(passedFiles(busy, [], 100)), { 'server/a.ts': 2, 'cluster/b.ts': 1 });
});

test('rarely called functions, background work and dependencies are excluded', (t) => {
  const busy = [node({ 'dist/cluster/seldom': [10], 'dist/cluster/timer': [500], 'node_modules/x/index': [100] })];
  t.is(passedFiles(busy, [node({ 'dist/cluster/timer': [490] })], 100).size, 0);
});

test('code that runs in only some rounds is excluded', (t) => {
  const rounds = [
    { a: 3, b: 1 },
    { a: 2, c: 1 },
  ].map((round) => new Map(Object.entries(round)));
  t.deepEqual(Object.fromEntries(inAllRounds(rounds)), { a: 2 });
});
