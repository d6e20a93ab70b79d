import test from 'ava';
import * as fc from 'fast-check';
import { type CommonRun, commonLength, commonRuns } from '../../../../../server/commands/strings/common-subsequence.js';

/** Small alphabets produce long common subsequences. The longer strings need several machine words per table row. */
const texts = fc.oneof(
  fc.string({ unit: fc.constantFrom('a', 'b', 'c'), maxLength: 100, size: 'max' }),
  fc.string({ unit: fc.constantFrom('a', 'b'), maxLength: 40, size: 'max' }),
  fc.string({ maxLength: 20 }),
);

/** `table[i][j]` is the LCS length of the first i characters of `a` and the first j characters of `b`. */
function tableOf(a: string, b: string): number[][] {
  const table = [new Array<number>(b.length + 1).fill(0)];
  for (let i = 1; i <= a.length; i++) {
    const above = table[i - 1] ?? [];
    const row = [0];
    for (let j = 1; j <= b.length; j++) {
      const longest = Math.max(above[j] ?? 0, row[j - 1] ?? 0);
      row.push(a[i - 1] === b[j - 1] ? (above[j - 1] ?? 0) + 1 : longest);
    }
    table.push(row);
  }
  return table;
}

/** Backtracks through the table as Redis does: up if that cell is greater, otherwise left. */
function pathOf(a: string, b: string): (readonly [number, number])[] {
  const table = tableOf(a, b);
  const path: (readonly [number, number])[] = [];
  let [i, j] = [a.length, b.length];
  while (i > 0 && j > 0) {
    if (a[i - 1] === b[j - 1]) path.push([--i, --j]);
    else if ((table[i - 1]?.[j] ?? 0) > (table[i]?.[j - 1] ?? 0)) i--;
    else j--;
  }
  return path;
}

function positionsOf(runs: readonly CommonRun[]): (readonly [number, number])[] {
  return runs.flatMap(({ aStart, bStart, length }) =>
    Array.from({ length }, (_, index) => [aStart + length - 1 - index, bStart + length - 1 - index] as const),
  );
}

test('the LCS length and matches agree with the classic dynamic programming table', async (t) => {
  await fc.assert(
    fc.property(texts, texts, (a, b) => {
      const [left, right] = [Buffer.from(a, 'latin1'), Buffer.from(b, 'latin1')];
      const path = pathOf(a, b);
      t.is(commonLength(left, right), path.length);
      t.deepEqual(positionsOf(commonRuns(left, right)), path);
    }),
    { numRuns: 500 },
  );
});

test('matches that are adjacent in both strings merge into one run', (t) => {
  const runs = commonRuns(Buffer.from('ohmytext'), Buffer.from('mynewtext'));
  t.deepEqual(runs, [
    { aStart: 4, bStart: 5, length: 4 },
    { aStart: 2, bStart: 0, length: 2 },
  ]);
});

test('the LCS with an empty string is empty', (t) => {
  t.deepEqual(commonRuns(Buffer.alloc(0), Buffer.from('a')), []);
  t.is(commonLength(Buffer.from('a'), Buffer.alloc(0)), 0);
});
