import test, { type ExecutionContext } from 'ava';
import { Redis } from 'ioredis';
import { infoField } from '../../scripts/harness/processes/send-command.js';
import { byMode } from '../run-mode.js';
import { TestCluster } from './processes.js';

const VALUE = Buffer.alloc(1024 * 1024, 'v');
const CLIENTS = 30;
const WRITES_EACH = byMode(1, 4);
/** Far less than the clients have in flight. No write may be rejected because of that. */
const SMALL_MEMORY = ['--maxmemory', '8mb'];
/** This tests backpressure, not the speed of the machine. */
const LONG_TIMEOUT = ['--request-timeout-ms', '60000'];

async function writeAll(t: ExecutionContext, cluster: TestCluster): Promise<void> {
  const [port = 0] = cluster.ports;
  const clients = Array.from({ length: CLIENTS }, () => new Redis({ port, maxRetriesPerRequest: 0 }));
  t.teardown(() => {
    for (const client of clients) client.disconnect();
  });
  const writes = clients.flatMap((client, clientIndex) =>
    Array.from({ length: WRITES_EACH }, (_, index) => client.set(`large:${clientIndex}:${index}`, VALUE)),
  );
  const outcomes = await Promise.allSettled(writes);
  const errors = outcomes.flatMap((outcome) => (outcome.status === 'rejected' ? [String(outcome.reason)] : []));
  t.deepEqual([...new Set(errors)], []);
  t.is(await infoField(port, 'dynamo', 'waiting_writes_refused'), '0');
  const [first] = clients;
  const read = await first?.getBuffer('large:0:0');
  t.true(read?.equals(VALUE));
}

test.serial('a cluster queues concurrent writes that together exceed maxmemory, and rejects none', async (t) => {
  t.timeout(180_000);
  const cluster = await TestCluster.start({ args: [...SMALL_MEMORY, ...LONG_TIMEOUT] });
  t.teardown(() => cluster.close());
  await writeAll(t, cluster);
});

test.serial('a single node queues concurrent writes that together exceed maxmemory, and rejects none', async (t) => {
  t.timeout(180_000);
  const cluster = await TestCluster.start({
    nodeCount: 1,
    args: [...SMALL_MEMORY, ...LONG_TIMEOUT, '--n', '1', '--r', '1', '--w', '1'],
  });
  t.teardown(() => cluster.close());
  await writeAll(t, cluster);
});
