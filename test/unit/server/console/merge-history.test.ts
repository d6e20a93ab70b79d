import test from 'ava';
import { mergeHistory } from '../../../../server/console/merge-history.js';
import type { HistoryReport } from '../../../../server/monitoring/cluster/report-fields.js';

const STEP_MS = 10_000;

/** Builds a report in which every series has the constant `value`. */
function report(steps: readonly number[], value: number, ids: readonly string[], silent: string[] = []): HistoryReport {
  const series = steps.map(() => value);
  const capacity = {
    memoryMaxBytes: 9,
    isBounded: false,
    evicts: false,
    diskFreeBytes: 9,
    memoryFullInS: null,
    diskFullInS: null,
  };
  return {
    ...{ stepMs: STEP_MS, timesMs: steps.map((step) => step * STEP_MS), commands: [], marks: [], silent },
    ...{ perSecond: series, p50Us: series, p99Us: series, p999Us: series },
    ...{ availabilityErrorsPerSecond: series, clientErrorsPerSecond: series },
    nodes: ids.map((id) => ({ id, memoryBytes: series, diskUsedBytes: series, ...capacity })),
  };
}

test('newer samples are appended and replace overlapping ones', (t) => {
  const joined = mergeHistory(report([1, 2, 3], 1, ['a']), report([3, 4], 2, ['a']));
  t.deepEqual(joined.timesMs, [10_000, 20_000, 30_000, 40_000]);
  t.deepEqual(joined.p999Us, [1, 1, 2, 2]);
  t.deepEqual(joined.availabilityErrorsPerSecond, [1, 1, 2, 2]);
  t.deepEqual(joined.clientErrorsPerSecond, [1, 1, 2, 2]);
  t.deepEqual(mergeHistory(joined, report([], 0, ['a'])), joined);
});

test('samples older than an hour are dropped', (t) => {
  t.deepEqual(mergeHistory(report([1, 2], 1, []), report([361], 2, [])).perSecond, [1, 2]);
});

test('a new node has no earlier samples, a down node keeps its samples, and a departed node is dropped', (t) => {
  const { nodes } = mergeHistory(report([1], 1, ['dead', 'left']), report([2], 2, ['new'], ['dead']));
  t.deepEqual(
    nodes.map(({ id, memoryBytes }) => [id, ...memoryBytes]),
    [
      ['new', null, 2],
      ['dead', 1, null],
    ],
  );
});
