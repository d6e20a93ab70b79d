import test from 'ava';
import { cpuTimeUs } from '../../../../../scripts/harness/processes/cpu-time.js';

test('CPU times of several processes are summed if the OS reports them', (t) => {
  const one = cpuTimeUs([process.pid]);
  const twice = cpuTimeUs([process.pid, process.pid]);
  t.is(twice === undefined, one === undefined);
  t.true((twice ?? 0) >= 2 * (one ?? 0));
});

test('total CPU time is undefined if a process does not exist', (t) => {
  t.is(cpuTimeUs([process.pid, 0]), undefined);
});
