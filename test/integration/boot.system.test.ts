import { readdirSync, readFileSync } from 'node:fs';
import { getPriority } from 'node:os';
import test from 'ava';
import { TestCluster } from './processes.js';

test.serial("on Linux, only RocksDB's background threads have a lower priority", async (t) => {
  const cluster = await TestCluster.start({ nodeCount: 1 });
  t.teardown(() => cluster.close());
  const pid = Number(cluster.node(0).pid);
  const lowered = readdirSync(`/proc/${pid}/task`)
    .filter((thread) => getPriority(Number(thread)) > getPriority(pid))
    .map((thread) => readFileSync(`/proc/${pid}/task/${thread}/comm`, 'latin1').trim());
  t.deepEqual([...new Set(lowered)].sort(), ['rocksdb:high', 'rocksdb:low']);
});
