import { mkdtempSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import {
  type AllocationNode,
  allocationCosts,
  type CpuProfile,
  cpuCosts,
} from '../../scripts/bench/profile/self-costs.js';
import { removeDir } from '../../scripts/harness/processes/remove-dir.js';
import { runProgram } from './processes.js';

test('the profiler attributes the CPU time and allocations of a node under load to cost centres', async (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'cartwheel-test-'));
  t.teardown(() => removeDir(dir));
  const args = ['dist/scripts/bench/main.js', 'profile', '--quick', '--nodes', 1, '--out', dir];
  const { code, errorOutput } = await runProgram(process.execPath, args);
  t.is(code, 0, errorOutput);
  const [cpuFile, allocationFile] = ['cpu', 'heap'].map((kind) => join(dir, `set-node1.${kind}profile`));
  const cpu = cpuCosts(JSON.parse(readFileSync(cpuFile, 'utf8')) as CpuProfile);
  const { head } = JSON.parse(readFileSync(allocationFile, 'utf8')) as { readonly head: AllocationNode };
  for (const costs of [cpu, allocationCosts(head)]) {
    const centres = new Set(costs.map(({ centre }) => centre));
    for (const centre of ['dispatch, commands', 'replica, cache']) t.true(centres.has(centre), centre);
  }
});
