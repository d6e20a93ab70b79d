import test from 'ava';
import { type Series, scaleTable } from '../../../../../scripts/bench/scale/report.js';

function series(system: string, size: number, ...cpuUs: number[]): Series {
  return { system, workload: 'GET, plain', size, cpuUs };
}

/** The cells of the header and of each row. */
function cellsOf(table: string): string[][] {
  const [header, , ...rows] = table.split('\n');
  return [header, ...rows].map((line) => line.split(/ {2,}/));
}

test('capacity is the number of nodes divided by the median CPU time per request', (t) => {
  t.deepEqual(cellsOf(scaleTable([series('new', 3, 90, 20, 30), series('new', 1, 12.5)], 'new')), [
    ['new', '1 node', '3 nodes'],
    ['GET, plain', '80,000 (12.5)', '100,000 (30.0)'],
  ]);
});

test('efficiency compares three nodes with the largest cluster', (t) => {
  const all = [series('new', 9, 40), series('new', 1, 10), series('new', 3, 30), series('new', 5, 35)];
  const lastColumn = cellsOf(scaleTable(all, 'new')).map((cells) => cells.at(-1));
  t.deepEqual(lastColumn, ['efficiency 3 to 9', '0.75']);
});

test('the ratio to a baseline divides CPU times of the same size, and is a dash without one', (t) => {
  const all = [series('old', 3, 60), series('new', 1, 10), series('new', 3, 30)];
  t.deepEqual(
    cellsOf(scaleTable(all, 'new', 'old')).map((cells) => cells.slice(3)),
    [
      ['CPU ÷ old on 1', 'CPU ÷ old on 3'],
      ['-', '0.50'],
    ],
  );
});
