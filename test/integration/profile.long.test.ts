import { mkdtempSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import { parseOptions } from '../../scripts/bench/profile/plan.js';
import { ProfiledCluster } from '../../scripts/bench/profile/profiled-cluster.js';
import {
  type AllocationNode,
  allocationCosts,
  type CpuProfile,
  cpuCosts,
} from '../../scripts/bench/profile/self-costs.js';
import { runLoad } from '../../scripts/bench/throughput/load-run.js';
import { removeDir } from '../../scripts/harness/processes/remove-dir.js';
import { byMode } from '../run-mode.js';
import { LONG_TIMEOUTS } from './processes.js';

const REQUESTS = byMode(2500, 5000);

test('the profiler attributes the CPU time and allocations of a node under load to cost centres', async (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'cartwheel-test-'));
  const options = parseOptions(['--nodes', '1']);
  if (typeof options === 'string') throw new Error(options);
  const nodeArgs = [...options.nodeArgs, ...LONG_TIMEOUTS];
  const cluster = await ProfiledCluster.make(dir, { ...options, nodeArgs });
  t.teardown(() => {
    cluster.kill();
    removeDir(dir);
  });
  await cluster.start();
  const load = () => runLoad(cluster.port, options.load, 'SET', REQUESTS);
  const [cpuFile, allocationFile] = [join(dir, 'cpu'), join(dir, 'allocations')];
  await cluster.record('cpu', cpuFile, load);
  await cluster.record('allocations', allocationFile, load);
  await cluster.stop();
  const cpu = cpuCosts(JSON.parse(readFileSync(cpuFile, 'utf8')) as CpuProfile);
  const { head } = JSON.parse(readFileSync(allocationFile, 'utf8')) as { readonly head: AllocationNode };
  for (const costs of [cpu, allocationCosts(head)]) {
    const centres = new Set(costs.map(({ centre }) => centre));
    for (const centre of ['dispatch, commands', 'replica, cache']) t.true(centres.has(centre), centre);
  }
});
