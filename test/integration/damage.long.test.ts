/** A corrupt or full disk must never cause a wrong or lost value, and the cause must be logged. */
import assert from 'node:assert';
import { type ChildProcess, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { Redis } from 'ioredis';
import type { NodeProcess } from '../../scripts/harness/processes/node-process.js';
import { NODE_PROGRAM, nodeFlags } from '../../scripts/harness/processes/node-start.js';
import { removeDir } from '../../scripts/harness/processes/remove-dir.js';
import { sendCommand } from '../../scripts/harness/processes/send-command.js';
import { waitUntil } from '../../scripts/harness/processes/wait.js';
import { sampledVariants } from '../run-mode.js';
import { LONG_TIMEOUTS, portPairs, READY_MS, runProgram, STOP_MS, TestCluster, temporaryDir } from './processes.js';

const REPAIR_MS = 240_000;
/** Enough that the flipped values share no table block with the node's metadata, without which it refuses to start. */
const KEYS = 300;
/** Values are random, so they are stored uncompressed. Short ones go to the journal, long ones to value files. */
const SHORT_BYTES = 300;
const LONG_BYTES = 3_000;

function storeDir(cluster: TestCluster, node: NodeProcess): string {
  return join(cluster.dir, `${node.port}`, 'store');
}

async function stop(node: NodeProcess): Promise<void> {
  const end = await node.stop(STOP_MS, () => undefined);
  assert(end?.code === 0, node.logTail());
}

for (const { what, damage } of [
  { what: 'CURRENT is', damage: (dir: string) => writeFileSync(join(dir, 'CURRENT'), 'nonsense\n') },
  { what: 'MANIFEST is', damage: (dir: string) => flipAll(dir, /^MANIFEST/) },
]) {
  test.serial(`a node whose ${what} corrupt prints a one-line error and exits with code 1`, async (t) => {
    const cluster = await TestCluster.start({ nodeCount: 1 });
    t.teardown(() => cluster.close());
    const node = cluster.node(0);
    await sendCommand(node.port, 'SET', 'k', 'v');
    await stop(node);
    damage(storeDir(cluster, node));
    const args = ['--port', node.port, '--dir', join(cluster.dir, `${node.port}`)];
    const { code, output, errorOutput } = await runProgram(process.execPath, [...nodeFlags(), NODE_PROGRAM, ...args]);
    t.is(code, 1);
    t.regex(errorOutput, /^cartwheel: the data folder .* can't be opened: Corruption: .*\n$/);
    t.notRegex(output + errorOutput, / at /);
  });
}

function flipAll(dir: string, name: RegExp): void {
  for (const file of readdirSync(dir).filter((found) => name.test(found))) {
    const path = join(dir, file);
    writeFileSync(
      path,
      readFileSync(path).map((byte) => byte ^ 0x55),
    );
  }
}

/** Flips one bit in each of `values` found in the matching files. Returns the number of flips. */
function flipValues(dir: string, name: RegExp, values: readonly string[]): number {
  let flipped = 0;
  for (const file of readdirSync(dir).filter((found) => name.test(found))) {
    const bytes = readFileSync(join(dir, file));
    for (const value of values) {
      const at = bytes.indexOf(value.slice(100, 200));
      if (at < 0) continue;
      bytes.writeUInt8(bytes.readUInt8(at) ^ 0x01, at);
      flipped++;
    }
    writeFileSync(join(dir, file), bytes);
  }
  return flipped;
}

// Corruption of RocksDB's log is covered by `test/unit/cluster/storage/journal/damaged-log.test.ts`.
for (const { where, below, name, valueBytes } of sampledVariants(
  [
    { where: 'tables', below: '.', name: /\.sst$/, valueBytes: SHORT_BYTES },
    { where: 'journal', below: 'journal', name: /\.journal$/, valueBytes: SHORT_BYTES },
    { where: 'value files', below: 'values', name: /\.values$/, valueBytes: LONG_BYTES },
  ],
  2,
)) {
  test.serial(`after bit flips in the ${where} of one node, every node still returns the correct values`, async (t) => {
    const cluster = await TestCluster.start({
      args: ['--enable-debug-command', 'local', '--exchange-period-ms', '500'],
    });
    t.teardown(() => cluster.close());
    const node = cluster.node(0);
    const values = Array.from({ length: KEYS }, () => randomBytes(valueBytes).toString('base64'));
    const writer = new Redis(node.port, '127.0.0.1');
    await Promise.all(values.map((value, at) => writer.set(`key:${at}`, value)));
    writer.disconnect();
    const dir = join(storeDir(cluster, node), below);
    // A clean shutdown flushes everything to SST files.
    if (where === 'tables') await stop(node);
    else await node.kill();
    t.true(flipValues(dir, name, values.slice(0, 20)) > 0);
    await cluster.revive(0);
    for (const port of cluster.ports) {
      const reader = new Redis(port, '127.0.0.1');
      t.teardown(() => reader.disconnect());
      for (const [at, value] of values.entries()) t.is(await reader.get(`key:${at}`), value, `key:${at} at ${port}`);
    }
    if (where === 'tables') {
      const log = (): string => readFileSync(node.start.logPath, 'utf8');
      await waitUntil('the corruption is logged', REPAIR_MS, () => /damaged|Corruption/.test(log()) || node.logTail());
      return;
    }
    // The corrupt rows are repaired from the other replicas.
    const keys = values.map((_, at) => `key:${at}`);
    await waitUntil('all replicas are equal', REPAIR_MS, async () => {
      const digests = await Promise.all(
        cluster.ports.map((port) => sendCommand(port, 'DEBUG', 'DIGEST-VALUE', ...keys)),
      );
      return digests.every((some) => String(some) === String(digests[0])) || 'they differ';
    });
  });
}

const FILE_BLOCKS_MAX = 4096;
const BLOCK_BYTES = 512;

for (const { what, valueBlocks } of sampledVariants(
  [
    { what: 'journal', valueBlocks: 3 },
    { what: 'value file', valueBlocks: 40 },
  ],
  2,
)) {
  test.serial(
    `a node whose ${what} cannot grow logs the error, keeps serving reads, and recovers without data loss`,
    async (t) => {
      const dir = temporaryDir();
      const [{ port } = { port: 0 }] = await portPairs(1);
      let child: ChildProcess | undefined;
      t.teardown(() => {
        child?.kill('SIGKILL');
        removeDir(dir);
      });
      const start = async (limit: string): Promise<void> => {
        const command = [
          process.execPath,
          ...nodeFlags(),
          NODE_PROGRAM,
          '--port',
          `${port}`,
          '--dir',
          join(dir, 'data'),
          ...LONG_TIMEOUTS,
        ];
        const logged = ['--logfile', join(dir, 'log')];
        child = spawn('sh', ['-c', `ulimit -S -f ${limit}; exec "$@"`, 'sh', ...command, ...logged], {
          stdio: 'ignore',
        });
        await waitUntil(
          'the node answers',
          READY_MS,
          async () => (await sendCommand(port, 'PING')) === 'PONG' || 'another answer',
        );
      };
      await start(String(FILE_BLOCKS_MAX));
      const acknowledged: string[] = [];
      const value = 'x'.repeat(BLOCK_BYTES * valueBlocks);
      let failures = 0;
      const set = async (key: string): Promise<boolean> => {
        try {
          await sendCommand(port, 'SET', key, value + key);
          acknowledged.push(key);
          return true;
        } catch (error) {
          t.regex(String(error), /IOERR/);
          failures++;
          return false;
        }
      };
      for (let at = 0; at < (2 * FILE_BLOCKS_MAX) / valueBlocks && failures === 0; at++) await set(`early:${at}`);
      t.true(failures > 0, 'the limit was reached');
      t.is(await sendCommand(port, 'GET', 'early:0'), `${value}early:0`);
      // Simulates freeing disk space.
      const prlimit = await runProgram('prlimit', ['--pid', child?.pid ?? 0, '--fsize=unlimited']);
      t.is(prlimit.code, 0, prlimit.errorOutput);
      await waitUntil('writes succeed again', READY_MS, async () => (await set('again')) || 'not yet');
      for (let at = 0; at < 20; at++) await set(`late:${at}`);
      t.regex(readFileSync(join(dir, 'log'), 'utf8'), /the store could not write.*|File too large/);
      child?.kill('SIGKILL');
      await waitUntil('the node exits', READY_MS, () => child?.signalCode !== null || 'it runs');
      await start('unlimited');
      for (const key of acknowledged) t.is(await sendCommand(port, 'GET', key), value + key, key);
    },
  );
}
