import test from 'ava';
import { type Coverage, inAllRounds, passedFiles } from '../../../scripts/bench/passes/passed-files.js';

/** The calls of each function, by module. */
function node(modules: Readonly<Record<string, readonly number[]>>): Coverage {
  return {
    result: Object.entries(modules).map(([path, counts]) => ({
      url: `file:///x/${path}.js`,
      functions: counts.map((count, startOffset) => ({ ranges: [{ startOffset, count }] })),
    })),
  };
}

test('a file counts once, with its functions that run for the requests in any node', (t) => {
  const busy = [
    node({ 'dist/server/a': [100, 0, 30] }),
    node({ 'dist/server/a': [100, 3, 30], 'dist/cluster/b': [200] }),
  ];
  t.deepEqual(Object.fromEntries(passedFiles(busy, [], 100)), { 'server/a.ts': 2, 'cluster/b.ts': 1 });
});

test('what runs seldom, what runs when idle too, and packages do not count', (t) => {
  const busy = [node({ 'dist/cluster/seldom': [10], 'dist/cluster/timer': [500], 'node_modules/x/index': [100] })];
  t.is(passedFiles(busy, [node({ 'dist/cluster/timer': [490] })], 100).size, 0);
});

test('what runs in some rounds only does not count', (t) => {
  const rounds = [
    { a: 3, b: 1 },
    { a: 2, c: 1 },
  ].map((round) => new Map(Object.entries(round)));
  t.deepEqual(Object.fromEntries(inAllRounds(rounds)), { a: 2 });
});
