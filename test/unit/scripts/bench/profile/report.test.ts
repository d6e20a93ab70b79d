import test from 'ava';
import {
  asCpuTime,
  centreTable,
  functionTable,
  idleShare,
  threadTable,
} from '../../../../../scripts/bench/profile/report.js';
import type { SelfCost } from '../../../../../scripts/bench/profile/self-costs.js';
import { timesBetween } from '../../../../../scripts/bench/profile/threads.js';

function cost(functionName: string, centre: string, self: number): SelfCost {
  return { frame: { functionName, url: `file:///x/dist/cluster/${functionName}.js`, lineNumber: 4 }, centre, self };
}

const TIMES = [cost('put', 'coordinator put', 300), cost('merge', 'version vectors', 100), cost('none', 'idle', 600)];

test('percentages are relative to busy time, and idle time is reported separately', (t) => {
  const table = centreTable(
    { costs: TIMES, requests: 10 },
    { costs: [cost('put', 'coordinator put', 50)], requests: 5 },
  );
  const [, , first = '', second = '', last = ''] = table.split('\n');
  t.regex(first, /^coordinator put +75\.0 % +30\.00 +100\.0 % +10$/);
  t.regex(second, /^version vectors +25\.0 % +10\.00 +0\.0 % +0$/);
  t.regex(last, /^all +100\.0 % +40\.00 +100\.0 % +10$/);
  t.is(idleShare(TIMES), '60.0 %');
});

test("wall-clock time is scaled to the thread's CPU time", (t) => {
  const busy = asCpuTime(TIMES, 200).filter(({ centre }) => centre !== 'idle');
  t.deepEqual(
    busy.map(({ self }) => self),
    [150, 50],
  );
  t.deepEqual(asCpuTime(TIMES, undefined), TIMES);
});

test('the function table merges call sites and sorts by cost', (t) => {
  const costs = [...TIMES, cost('merge', 'coordinator get', 500)];
  const [, , first = '', second = '', ...rest] = functionTable({ costs, requests: 10 }, 'µs', 2).split('\n');
  t.regex(first, /^merge {2}cluster\/merge\.js:5 +66\.7 % +60\.00$/);
  t.regex(second, /^put /);
  t.deepEqual(rest, []);
});

test('the thread table shows CPU time used during the run and omits idle threads', (t) => {
  const before = new Map([
    ['main thread', 1000],
    ['asleep', 70],
  ]);
  const after = new Map([
    ['main thread', 3000],
    ['asleep', 70],
    ['new', 500],
  ]);
  const rows = threadTable(timesBetween(before, after), 100).split('\n').slice(2);
  t.deepEqual(
    rows.map((row) => row.split(/ {2,}/)),
    [
      ['main thread', '20.00'],
      ['new', '5.00'],
    ],
  );
});
