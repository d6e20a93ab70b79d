import test from 'ava';
import { Redis } from 'ioredis';
import { openFilesMax, openIdle } from '../../scripts/bench/growth/idle.js';
import { sendCommand } from '../../scripts/harness/processes/send-command.js';
import { waitUntil } from '../../scripts/harness/processes/wait.js';
import { TestCluster } from '../integration/processes.js';
import { Prng } from '../simulation/prng.js';
import { Guard } from './guard.js';
import { descriptorsOf, memoryOf } from './vitals.js';

const IDLE_WANTED = 10_000;
/** What this process and the node have open beside the connections. */
const SPARE_DESCRIPTORS = 300;
const AT_ONCE = 100;
/** The guard, and the client that asks for `INFO`. */
const OTHER_CLIENTS = 2;
const BYTES_EACH_MAX = (200 * 1024 * 1024) / IDLE_WANTED;
const MB = 1024 * 1024;
const DEADLINE_MS = 120_000;

test('ten thousand idle clients take less than 200 MiB, others are served, and one too many is told so', async (t) => {
  t.timeout(900_000);
  const wanted = Math.min(IDLE_WANTED, openFilesMax() - SPARE_DESCRIPTORS);
  if (wanted < IDLE_WANTED) t.log(`this machine lets a process open ${openFilesMax()} files: ${wanted} connections`);
  const cluster = await TestCluster.start({ nodeCount: 1, args: ['--maxclients', `${wanted + 1}`] });
  t.teardown(() => cluster.close());
  const { port, pid } = cluster.node(0);
  if (pid === undefined) return t.fail('the node is not running');
  const guard = await Guard.open(port, new Prng(1), 'guard');
  const watched = guard.run();
  const asker = new Redis(port, '127.0.0.1');
  t.teardown(() => asker.disconnect());
  // The system connects them; a node with much to do accepts them later. Its descriptors do not tell when: it also
  // closes files, and connections of those that waited for its start.
  const accepted = (idleCount: number): Promise<void> =>
    waitUntil(`${idleCount} are accepted`, DEADLINE_MS, async () => {
      const count = Number(/connected_clients:(\d+)/.exec(await asker.info('clients'))?.[1]);
      return count >= idleCount + OTHER_CLIENTS || `${count} clients`;
    });
  // What a node allocates once for its first clients is not theirs.
  const first = await openIdle(port, AT_ONCE);
  await accepted(AT_ONCE);
  const before = { memory: memoryOf(pid).rss, descriptors: descriptorsOf(pid) };
  const idle = [...first, ...(await openIdle(port, wanted - AT_ONCE - 1))];
  t.teardown(() => {
    for (const socket of idle) socket.destroy();
  });
  await accepted(idle.length);
  await waitUntil('one too many is told so', DEADLINE_MS, () =>
    sendCommand(port, 'PING').then(
      () => 'it was served',
      ({ message }: Error) => message === 'ERR max number of clients reached' || message,
    ),
  );
  const rss = memoryOf(pid).rss - before.memory;
  const { answered } = guard.report;
  t.log(`${wanted} idle connections take ${Math.round(rss / MB)} MiB, ${Math.round(rss / wanted)} bytes each`);
  t.true(rss < BYTES_EACH_MAX * wanted);
  await waitUntil('others are served', DEADLINE_MS, () => guard.report.answered > answered + 10 || 'no more answers');
  for (const socket of idle) socket.destroy();
  await waitUntil('the descriptors are given back', DEADLINE_MS, () => {
    const more = descriptorsOf(pid) - before.descriptors + AT_ONCE;
    return more < AT_ONCE || `${more} more than before`;
  });
  await waitUntil(
    'new ones are served',
    DEADLINE_MS,
    async () => (await sendCommand(port, 'PING')) === 'PONG' || 'no PONG',
  );
  guard.stop();
  await watched;
  t.deepEqual(guard.report.faults, []);
  t.log(`the slowest answer beside them came after ${Math.round(guard.report.worstMs)} ms`);
});
