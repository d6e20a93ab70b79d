import test from 'ava';
import { busyReason, othersUs } from '../../../../../scripts/docs/publish/other-processes.js';
import type { ProcessTimes } from '../../../../../scripts/harness/processes/cpu-time.js';

const SELF = 10;

function listing(...rows: [pid: number, parent: number, ownUs: number, exitedChildrenUs?: number][]): ProcessTimes[] {
  return rows.map(([pid, parent, ownUs, exitedChildrenUs = 0]) => ({ pid, parent, ownUs, exitedChildrenUs }));
}

test("the benchmark's own processes, their orphans and kernel threads do not make the machine busy", (t) => {
  const own = new Set<number>();
  const start = listing([1, 0, 0], [2, 0, 0], [3, 2, 0], [SELF, 1, 0]);
  const running = listing([1, 0, 0], [2, 0, 0], [3, 2, 50], [SELF, 1, 50], [11, SELF, 50], [12, 11, 50]);
  const orphaned = listing([1, 0, 0], [SELF, 1, 50, 50], [12, 1, 90]);
  const reaped = listing([1, 0, 0, 90], [SELF, 1, 50, 50]);
  t.is(othersUs(start, running, SELF, own), 0);
  t.is(othersUs(running, orphaned, SELF, own), 0);
  t.is(othersUs(orphaned, listing([1, 0, 0], [SELF, 1, 50, 50], [12, 1, 99]), SELF, own), 0);
  t.is(othersUs(orphaned, reaped, SELF, own), 0);
});

test('an orphan that starts and ends between two listings is not counted before it is reaped', (t) => {
  const before = listing([1, 0, 0], [SELF, 1, 0]);
  const zombie = { ...listing([12, 1, 90])[0], isZombie: true };
  t.is(othersUs(before, [...before, zombie], SELF, new Set()), 0);
});

test('other processes count once, even if they start or end between two listings', (t) => {
  const before = listing([1, 0, 0], [SELF, 1, 0], [20, 1, 0], [21, 20, 100]);
  const after = listing([1, 0, 0], [SELF, 1, 0], [20, 1, 1, 130], [22, 1, 5]);
  t.is(othersUs(before, after, SELF, new Set()), 36);
});

test('a process that ends does not hide the use of the others', (t) => {
  const before = listing([1, 0, 0], [SELF, 1, 0], [20, 1, 0], [21, 1, 1000]);
  const after = listing([1, 0, 0, 1000], [SELF, 1, 0], [20, 1, 7]);
  t.is(othersUs(before, after, SELF, new Set()), 7);
});

test('the machine is busy under a steady load of others, and after a single burst', (t) => {
  t.is(busyReason([0.02, 0.2, 0]), undefined);
  t.truthy(busyReason([0.2, 0.2]));
  t.truthy(busyReason([0.9, ...Array(100).fill(0)]));
});
