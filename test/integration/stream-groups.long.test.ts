/** A consumer group spread over all nodes, one of which dies while its consumers have pending entries. */

import test from 'ava';
import { Redis } from 'ioredis';
import { waitUntil } from '../../scripts/harness/processes/wait.js';
import { cluster } from './shared-cluster.js';

const TIMEOUT_MS = 120_000;
const STREAM = 'jobs';
const ENTRIES_BEFORE = 60;
const ENTRIES_AFTER = 150;
const CONSUMERS = ['a', 'b', 'c', 'd'];
/** Consumers on the node that is killed. They read entries but never acknowledge them. */
const IDLE_CONSUMERS = ['x', 'y'];
/** Minimum idle time before another consumer claims a pending entry. */
const IDLE_MS = 1_000;

type Entries = readonly (readonly [id: string, fields: readonly string[]])[];

test('each stream entry is acknowledged exactly once when a node with pending consumers dies', async (t) => {
  const clients: Redis[] = [];
  t.teardown(() => {
    for (const client of clients) client.disconnect();
  });
  const connect = (index: number): Redis => {
    const client = new Redis(cluster.node(index).port, { retryStrategy: () => null });
    client.on('error', () => undefined);
    clients.push(client);
    return client;
  };
  const writer = connect(1);
  await writer.xgroup('CREATE', STREAM, 'group', '$', 'MKSTREAM');

  /** Number of successful XACKs per entry ID. */
  const acknowledged = new Map<string, number>();
  /** IDs whose XACK failed with an unknown outcome. */
  const uncertain = new Set<string>();
  let isOver = false;
  const acknowledge = async (client: Redis, entries: Entries): Promise<void> => {
    for (const [id] of entries) {
      const count = await client.xack(STREAM, 'group', id).catch((error: unknown) => {
        uncertain.add(id);
        throw error;
      });
      acknowledged.set(id, (acknowledged.get(id) ?? 0) + count);
    }
  };
  const work = async (consumer: string, index: number): Promise<void> => {
    const client = connect(1 + (index % 2));
    while (!isOver) {
      try {
        const read = await client.xreadgroup(
          'GROUP',
          'group',
          consumer,
          'COUNT',
          5,
          'BLOCK',
          200,
          'STREAMS',
          STREAM,
          '>',
        );
        const [, entries = []] = (read?.[0] ?? []) as unknown as [string, Entries?];
        await acknowledge(client, entries);
        const [, idle] = (await client.xautoclaim(STREAM, 'group', consumer, IDLE_MS, '0')) as [string, Entries];
        await acknowledge(client, idle);
      } catch {
        // Other consumers will claim this consumer's pending entries.
        if (client.status === 'end') return;
      }
    }
  };

  const added: string[] = [];
  const add = async (count: number): Promise<void> => {
    for (let left = count; left > 0; left--) {
      await writer.xadd(STREAM, '*', 'n', `${left}`).then(
        (id) => added.push(id ?? ''),
        () => undefined,
      );
    }
  };
  await add(ENTRIES_BEFORE);
  for (const consumer of IDLE_CONSUMERS) {
    const read = await connect(0).xreadgroup('GROUP', 'group', consumer, 'COUNT', 20, 'STREAMS', STREAM, '>');
    const [, entries = []] = (read?.[0] ?? []) as unknown as [string, Entries?];
    t.is(entries.length, 20);
  }
  const workers = CONSUMERS.map(work);
  const adding = add(ENTRIES_AFTER);
  cluster.node(0).signal('SIGKILL');
  await adding;
  await waitUntil('all entries are acknowledged', TIMEOUT_MS, async () => {
    const missing = added.filter((id) => !acknowledged.has(id) && !uncertain.has(id));
    const [pending] = (await writer.xpending(STREAM, 'group')) as [number];
    return (missing.length === 0 && pending === 0) || `${missing.length} are missing, and ${pending} pending`;
  });
  isOver = true;
  await Promise.all(workers);
  t.true(added.length > ENTRIES_AFTER);
  const wrong = [...acknowledged].filter(([id, count]) => count !== 1 && !uncertain.has(id));
  t.deepEqual(wrong, []);
});
