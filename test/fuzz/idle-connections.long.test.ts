import test from 'ava';
import { Redis } from 'ioredis';
import { openFilesMax, openIdle } from '../../scripts/bench/growth/idle.js';
import { sendCommand } from '../../scripts/harness/processes/send-command.js';
import { waitUntil } from '../../scripts/harness/processes/wait.js';
import { TestCluster } from '../integration/processes.js';
import { Prng } from '../simulation/world/prng.js';
import { descriptorsOf, memoryOf } from './process-stats.js';
import { VerifyingClient } from './verifying-client.js';

const IDLE_WANTED = 10_000;
/** File descriptors reserved for uses other than the idle connections. */
const SPARE_DESCRIPTORS = 300;
const BATCH_SIZE = 100;
/** The verifying client and the client that polls `INFO`. */
const OTHER_CLIENTS = 2;
const BYTES_EACH_MAX = (200 * 1024 * 1024) / IDLE_WANTED;
const MB = 1024 * 1024;
const DEADLINE_MS = 120_000;

test('10,000 idle clients use less than 200 MiB, active clients are served, and maxclients is enforced', async (t) => {
  t.timeout(900_000);
  const wanted = Math.min(IDLE_WANTED, openFilesMax() - SPARE_DESCRIPTORS);
  if (wanted < IDLE_WANTED) t.log(`this machine lets a process open ${openFilesMax()} files: ${wanted} connections`);
  const cluster = await TestCluster.start({ nodeCount: 1, args: ['--maxclients', `${wanted + 1}`] });
  t.teardown(() => cluster.close());
  const { port, pid } = cluster.node(0);
  if (pid === undefined) return t.fail('the node is not running');
  const verifier = await VerifyingClient.open(port, new Prng(1), 'guard');
  const watched = verifier.run();
  const infoClient = new Redis(port, '127.0.0.1');
  t.teardown(() => infoClient.disconnect());
  // The kernel completes connections before a busy node accepts them, so poll `INFO`. The descriptor count is
  // unreliable, because the node also closes files and startup probe connections.
  const accepted = (idleCount: number): Promise<void> =>
    waitUntil(`${idleCount} connections are accepted`, DEADLINE_MS, async () => {
      const count = Number(/connected_clients:(\d+)/.exec(await infoClient.info('clients'))?.[1]);
      return count >= idleCount + OTHER_CLIENTS || `${count} clients`;
    });
  // Warm up first, to exclude one-time allocations from the measurement.
  const first = await openIdle(port, BATCH_SIZE);
  await accepted(BATCH_SIZE);
  const before = { memory: memoryOf(pid).rss, descriptors: descriptorsOf(pid) };
  const idle = [...first, ...(await openIdle(port, wanted - BATCH_SIZE - 1))];
  t.teardown(() => {
    for (const socket of idle) socket.destroy();
  });
  await accepted(idle.length);
  await waitUntil('a client beyond maxclients is rejected', DEADLINE_MS, () =>
    sendCommand(port, 'PING').then(
      () => 'it was served',
      ({ message }: Error) => message === 'ERR max number of clients reached' || message,
    ),
  );
  const rss = memoryOf(pid).rss - before.memory;
  const { answered } = verifier.report;
  t.log(`${wanted} idle connections take ${Math.round(rss / MB)} MiB, ${Math.round(rss / wanted)} bytes each`);
  t.true(rss < BYTES_EACH_MAX * wanted);
  await waitUntil(
    'the active client is served',
    DEADLINE_MS,
    () => verifier.report.answered > answered + 10 || 'no more answers',
  );
  for (const socket of idle) socket.destroy();
  await waitUntil('the descriptors are released', DEADLINE_MS, () => {
    const more = descriptorsOf(pid) - before.descriptors + BATCH_SIZE;
    return more < BATCH_SIZE || `${more} more than before`;
  });
  await waitUntil(
    'new clients are served',
    DEADLINE_MS,
    async () => (await sendCommand(port, 'PING')) === 'PONG' || 'no PONG',
  );
  verifier.stop();
  await watched;
  t.deepEqual(verifier.report.failures, []);
  t.log(`the slowest reply to the active client took ${Math.round(verifier.report.worstMs)} ms`);
});
