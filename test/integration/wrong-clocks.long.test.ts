/**
 * Moves node clocks forward or back while clients write. Every write must be accepted immediately, and reads must
 * return the last one.
 */
import test, { type ExecutionContext } from 'ava';
import { sendCommand } from '../../scripts/harness/processes/send-command.js';
import { waitUntil } from '../../scripts/harness/processes/wait.js';
import { byMode } from '../run-mode.js';
import { READY_MS, TestCluster } from './processes.js';

const TEN_MINUTES_MS = 600_000;
const TEN_YEARS_MS = 315_576_000_000;
const DEBUG_ARGS = ['--enable-debug-command', 'yes'];

async function startCluster(t: ExecutionContext, nodeCount = 3, args: readonly string[] = []): Promise<TestCluster> {
  const cluster = await TestCluster.start({ nodeCount, args: [...DEBUG_ARGS, ...args] });
  t.teardown(() => cluster.close());
  return cluster;
}

function setClock(port: number, aheadMs: number): Promise<unknown> {
  return sendCommand(port, 'DEBUG', 'CLOCK-AHEAD', String(aheadMs));
}

/** Writes every key through each node, and reads it through all nodes after each write. */
async function assertWritesVisible(t: ExecutionContext, ports: readonly number[], name: string): Promise<void> {
  for (const [round, writer] of ports.entries()) {
    for (let k = 0; k < byMode(4, 10); k++) {
      const [key, value] = [`shared:${k}`, `${name} ${round}`];
      t.is(await sendCommand(writer, 'SET', key, value), 'OK');
      for (const reader of ports) t.is(await sendCommand(reader, 'GET', key), value, `${key} through ${reader}`);
    }
  }
}

async function untilClockStatus(port: number, verdict: string): Promise<void> {
  await waitUntil(`the clock is ${verdict}`, READY_MS, async () => {
    const info = String(await sendCommand(port, 'INFO', 'server'));
    return info.includes(`\nclock:${verdict}\r`) || (/clock:\w+/.exec(info)?.[0] ?? info);
  });
}

test.serial('writes stay ordered when all clocks are set back ten minutes, one node at a time', async (t) => {
  const cluster = await startCluster(t);
  const { ports } = cluster;
  await assertWritesVisible(t, ports, 'before');
  for (const port of ports) {
    await setClock(port, -TEN_MINUTES_MS);
    await assertWritesVisible(t, ports, `since ${port}`);
  }
  for (const port of ports) await untilClockStatus(port, 'right');
  const [first = 0, second = 0, third = 0] = ports;
  t.is(await sendCommand(first, 'FLUSHALL'), 'OK');
  for (const port of ports) t.is(await sendCommand(port, 'GET', 'shared:1'), null);
  t.is(await sendCommand(second, 'SET', 'shared:1', 'since the flush'), 'OK');
  await Promise.all(cluster.nodes.map((node) => node.kill()));
  await Promise.all(cluster.nodes.map((_, index) => cluster.revive(index)));
  t.is(await sendCommand(third, 'GET', 'shared:1'), 'since the flush');
  t.is(await sendCommand(third, 'GET', 'shared:2'), null);
  await assertWritesVisible(t, ports, 'after a restart with clocks that are right');
});

for (const aheadMs of byMode([TEN_YEARS_MS], [TEN_MINUTES_MS, TEN_YEARS_MS, -TEN_MINUTES_MS, -TEN_YEARS_MS])) {
  test(`writes and TTLs stay correct when one clock is off by ${aheadMs / 60_000} minutes and later corrected`, async (t) => {
    const cluster = await startCluster(t);
    const { ports } = cluster;
    const [wrong = 0, other = 0] = ports;
    t.is(await sendCommand(other, 'SET', 'lasting', 'v', 'EX', '1000'), 'OK');
    await setClock(wrong, aheadMs);
    await assertWritesVisible(t, ports, 'while it is wrong');
    t.is(await sendCommand(wrong, 'GET', 'lasting'), 'v');
    t.is(await sendCommand(wrong, 'SET', 'short', 'v', 'EX', '1000'), 'OK');
    for (const port of ports) t.true(Number(await sendCommand(port, 'TTL', 'short')) > 800);
    await untilClockStatus(wrong, 'wrong');
    await cluster.nodes[0]?.kill();
    await cluster.revive(0);
    await assertWritesVisible(t, ports, 'after a restart with the right clock');
    t.is(await sendCommand(wrong, 'GET', 'lasting'), 'v');
  });
}

test('a single node serves writes and reads after its clock is set back, and after a restart', async (t) => {
  const cluster = await startCluster(t, 1, ['--n', '1', '--r', '1', '--w', '1']);
  const [port = 0] = cluster.ports;
  await assertWritesVisible(t, [port], 'before');
  await setClock(port, -TEN_YEARS_MS);
  await assertWritesVisible(t, [port], 'since');
  t.is(await sendCommand(port, 'FLUSHALL'), 'OK');
  await assertWritesVisible(t, [port], 'since the flush');
  await cluster.nodes[0]?.kill();
  await cluster.revive(0);
  t.is(await sendCommand(port, 'GET', 'shared:3'), 'since the flush 0');
  await assertWritesVisible(t, [port], 'after the restart');
});
