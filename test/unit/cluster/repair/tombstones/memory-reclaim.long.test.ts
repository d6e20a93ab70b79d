import test, { type ExecutionContext } from 'ava';
import { waitUntil } from '../../../../../scripts/harness/processes/wait.js';
import { LiveServer, type RawClient } from '../../../server/commands/live-server.js';

const ELEMENTS = 12_000;
const BATCH_SIZE = 500;
/** Only guards against hangs. */
const DEADLINE_MS = 120_000;

async function started(t: ExecutionContext, given = {}): Promise<{ cluster: LiveServer[]; client: RawClient }> {
  const cluster = await LiveServer.startCluster(3, given);
  t.teardown(() => Promise.all(cluster.map((live) => live.stop())).then(() => undefined));
  return { cluster, client: await cluster[0].connect() };
}

async function fillHash(client: RawClient): Promise<void> {
  for (let from = 0; from < ELEMENTS; from += BATCH_SIZE) {
    await client.ask(`HSET hash ${Array.from({ length: BATCH_SIZE }, (_, at) => `f${from + at} v`).join(' ')}`);
  }
}

test.serial('each replica frees a deleted hash, also if a small one has replaced it', async (t) => {
  const { cluster, client } = await started(t);
  await fillHash(client);
  t.is(await client.ask('UNLINK hash'), ':1\r\n');
  t.is(await client.ask('HSET hash f1 new'), ':1\r\n');
  for (const { server } of cluster) {
    const { replica } = server.node;
    await waitUntil('the rows leave memory', DEADLINE_MS, () => replica.stats().entries < 10 || 'still in memory');
  }
  t.is(await client.ask('HGETALL hash'), '*2\r\n$2\r\nf1\r\n$3\r\nnew\r\n');
});

test.serial('after the grace period, no replica retains popped list elements', async (t) => {
  const { cluster, client } = await started(t, { tombstoneGraceMs: 2_000, hintWindowMs: 1_000, clockDriftMaxMs: 500 });
  // Too large to be packed into a shared row.
  const value = 'x'.repeat(2_000);
  const left = 20;
  for (let i = 0; i < 1_000; i++) {
    await client.ask(`RPUSH queue ${i}${value}`);
    if (i >= left) t.regex(await client.ask('LPOP queue'), new RegExp(`\n${i - left}x`));
  }
  for (const { server } of cluster) {
    const { space } = server.node.replica;
    const isSmall = (): true | string => space.bytes < 1.2 * left * value.length + 2_000 || `${space.bytes} bytes`;
    await waitUntil('the popped elements are reaped', DEADLINE_MS, isSmall);
  }
  t.is(await client.ask('LLEN queue'), `:${left}\r\n`);
});
