/** Follows "Rotate the cluster secret" in security.md. */
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import test from 'ava';
import { connectedPeers, sendCommand } from '../../scripts/harness/processes/send-command.js';
import { waitUntil } from '../../scripts/harness/processes/wait.js';
import { dirOf, READY_MS, STOP_MS, TestCluster, temporaryDir, waitUntilCaughtUp } from './processes.js';

const [OLD, NEW] = ['the old cluster secret', 'the newer cluster secret'];
/** All in one partition, so that a cursor depends on their order. */
const KEYS = Array.from({ length: 60 }, (_, at) => `{scanned}${at}`).sort();
const WRITE_PERIOD_MS = 20;

async function scan(port: number, from: string, enough: number): Promise<{ cursor: string; keys: string[] }> {
  const found = { cursor: from, keys: [] as string[] };
  do {
    const [cursor, keys] = (await sendCommand(port, 'SCAN', found.cursor, 'MATCH', '{*', 'COUNT', '5')) as [
      string,
      string[],
    ];
    found.cursor = cursor;
    found.keys.push(...keys);
  } while (found.cursor !== '0' && found.keys.length < enough);
  return found;
}

test('a rotation of the cluster secret keeps writes, tokens and cursors, and locks out the old secret', async (t) => {
  const dir = temporaryDir();
  t.teardown(() => rmSync(dir, { recursive: true }));
  const fileOf = (index: number): string => join(dir, `${index}`);
  for (const index of [0, 1, 2]) writeFileSync(fileOf(index), OLD);
  const cluster = await TestCluster.start({
    args: ['--partitions', '16'],
    argsOf: (index) => ['--cluster-secret-file', fileOf(index)],
  });
  t.teardown(() => cluster.close());
  const { ports } = cluster;
  const logged = (index: number, text: string): Promise<void> =>
    waitUntil(
      text,
      READY_MS,
      async () => readFileSync(join(cluster.dir, `${ports[index]}.log`), 'utf8').includes(text) || 'not logged',
    );
  await sendCommand(ports[0], 'MSET', ...KEYS.flatMap((key) => [key, 'v']));
  const [token] = (await sendCommand(ports[0], 'GET', KEYS[0], 'CONTEXT')) as [string];
  const begun = await scan(ports[0], '0', KEYS.length / 2);
  t.not(begun.cursor, '0');
  const written: string[] = [];
  let isRotating = true;
  const load = t.notThrowsAsync(async () => {
    for (; isRotating; await pause(WRITE_PERIOD_MS)) {
      await sendCommand(ports[0], 'SET', `key:${written.length}`, 'v');
      written.push(`key:${written.length}`);
    }
  });

  for (const index of [0, 1, 2]) writeFileSync(fileOf(index), `${OLD}\n${NEW}\n`);
  for (const index of [0, 1, 2]) await logged(index, 'cluster secrets reloaded');
  // Restarts force handshakes between nodes that are at different steps. One node also loses its disk.
  for (const index of [1, 2]) {
    writeFileSync(fileOf(index), NEW);
    await cluster.node(index).stop(STOP_MS, () => undefined);
    if (index === 2) rmSync(dirOf(cluster.node(index)), { recursive: true });
    await cluster.revive(index);
    await waitUntilCaughtUp(ports);
  }
  writeFileSync(fileOf(0), NEW);
  isRotating = false;
  await load;

  for (const port of ports) {
    t.is(await sendCommand(port, 'EXISTS', ...written), written.length);
    const rest = await scan(port, begun.cursor, Number.POSITIVE_INFINITY);
    t.deepEqual([...begun.keys, ...rest.keys].sort(), KEYS);
    await t.notThrowsAsync(sendCommand(port, 'SET', KEYS[0], 'w', 'CONTEXT', token));
  }

  await cluster.node(2).kill();
  writeFileSync(fileOf(2), OLD);
  void cluster.node(2).launch();
  await cluster.node(2).ready(0, READY_MS);
  await logged(0, 'different cluster secrets');
  t.is(await connectedPeers(ports[2]), 0);
});
