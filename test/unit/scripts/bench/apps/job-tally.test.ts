import test from 'ava';
import { JobTally, NO_FAULTS } from '../../../../../scripts/bench/apps/programs/job-tally.js';

test('the tally of jobs finds lost, repeated and early jobs, and allows for those that workers hold', (t) => {
  const check = (order: number[], takenBefore = 0) => {
    const tally = new JobTally(1);
    tally.create('high', 3);
    tally.create('low', 2);
    for (const id of order) tally.record(id);
    return tally.isComplete && tally.takeFaults(takenBefore);
  };
  t.deepEqual(check([0, 1, 3, 4, 2]), NO_FAULTS);
  t.deepEqual(check([3, 0, 1, 2, 4], 1), NO_FAULTS);
  t.deepEqual(check([0, 3, 1, 2, 4]), { repeated: 0, outOfPriority: 1 });
  t.deepEqual(check([0, 1, 2, 2, 3, 4]), { repeated: 1, outOfPriority: 0 });
  t.false(check([0, 1, 2, 3, 3]));
});
