import { readdirSync, readFileSync } from 'node:fs';
import { getPriority } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import { waitUntil } from '../../scripts/harness/processes/wait.js';
import { STOP_MS, TestCluster } from './processes.js';

test.serial('on Linux, every thread of a node uses SCHED_BATCH', async (t) => {
  const cluster = await TestCluster.start({ nodeCount: 1 });
  t.teardown(() => cluster.close());
  const threads = `/proc/${cluster.node(0).pid}/task`;
  await waitUntil('every thread has SCHED_BATCH', STOP_MS, () => {
    const policies = readdirSync(threads).map((thread) => policyOf(join(threads, thread)));
    return policies.every((policy) => policy === '3') || `policies: ${policies.join()}`;
  });
  t.pass();
});

test.serial("on Linux, only RocksDB's background threads have a lower priority", async (t) => {
  const cluster = await TestCluster.start({ nodeCount: 1 });
  t.teardown(() => cluster.close());
  const pid = Number(cluster.node(0).pid);
  const lowered = readdirSync(`/proc/${pid}/task`)
    .filter((thread) => getPriority(Number(thread)) > getPriority(pid))
    .map((thread) => readFileSync(`/proc/${pid}/task/${thread}/comm`, 'latin1').trim());
  t.deepEqual([...new Set(lowered)].sort(), ['rocksdb:high', 'rocksdb:low']);
});

/** Returns a thread's scheduling policy (field `policy` in proc(5)). */
function policyOf(task: string): string | undefined {
  const stat = readFileSync(join(task, 'stat'), 'utf8');
  return stat.slice(stat.lastIndexOf(')')).split(' ')[39];
}
