/** Holds far more data than memory, reads a stream through a leader crash, and backs everything up. */

import { execFile } from 'node:child_process';
import { statSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { Redis } from 'ioredis';
import { whenReady } from '../../harness/processes/launcher.js';
import type { NodeProcess } from '../../harness/processes/node-process.js';
import { NODE_PROGRAM } from '../../harness/processes/node-start.js';
import { pause } from '../../harness/processes/wait.js';
import { MAXMEMORY_MB, residentMb, SizedCluster } from './cluster.js';

/** One and a half times the formula of the sizing guide. */
const ALLOWED_MB = Math.round(1.5 * (1.725 * MAXMEMORY_MB + 200));
const READ_COUNT = 100;
const WRITE_BYTES_IN_FLIGHT = 1_000_000;
const RETRY_MS = 100;

export interface LargeData {
  readonly keys: number;
  readonly collectionMb: number;
  readonly elementBytes: number;
  /** Whether the backup is then restored into a new cluster. */
  readonly restores: boolean;
}

export interface LargeDataResult {
  readonly keys: number;
  readonly collectionMb: number;
  /** Whether nothing was missed. */
  readonly isComplete: boolean;
  /** The highest RSS of any node. */
  readonly peakMb: number;
  readonly allowedMb: number;
}

type Entries = [stream: string, entries: [id: string, fields: string[]][]][] | null;

export async function runLargeData({
  keys,
  collectionMb,
  elementBytes,
  restores,
}: LargeData): Promise<LargeDataResult> {
  const cluster = await SizedCluster.start();
  const count = Math.ceil((collectionMb * 1e6) / elementBytes);
  let peakMb = 0;
  let sinceMs = performance.now();
  const report = (what: string, nodes = cluster.nodes): void => {
    const peaks = nodes.map((node) => residentMb(node, 'VmHWM'));
    peakMb = Math.max(peakMb, ...peaks);
    console.log(`${what}: ${Math.round((performance.now() - sinceMs) / 1000)} s, peak RSS ${peaks.join(', ')} MB`);
    sinceMs = performance.now();
  };
  await cluster.fillKeys(0, keys);
  report(`${keys} keys`);
  await fillCollections(cluster, count, elementBytes);
  report(`a stream, a list and a hash of ${count} elements of ${elementBytes} bytes`);

  const leader = await leaderOf(cluster, 'stream');
  const client = cluster.connect(cluster.nodes.find((node) => node !== leader) ?? leader);
  await client.xgroup('CREATE', 'stream', 'readers', '0');
  const seen = new Set<string>();
  await readGroup(client, seen, count / 3);
  const reading = readGroup(client, seen, (2 * count) / 3);
  report('a third of the stream read');
  await leader.kill();
  await reading;
  void leader.launch();
  await whenReady(leader);
  await readGroup(client, seen, count);
  report(`${seen.size} of ${count} entries read, while the leader was killed and returned`);

  const file = join(cluster.dir, 'backup.rdb');
  await runTool('backup', file, cluster.nodes[0]);
  report(`backup of ${Math.round(statSync(file).size / 1e6)} MB`);
  await Promise.all(cluster.nodes.map((node) => node.kill()));
  let isComplete = seen.size === count;
  if (restores) {
    const restored = await SizedCluster.start();
    await runTool('restore', file, restored.nodes[0]);
    const check = restored.connect(restored.nodes[1]);
    const sizes = await Promise.all([check.xlen('stream'), check.llen('list'), check.hlen('hash')]);
    isComplete &&= sizes.every((size) => size === count) && (await check.dbsize()) === keys + sizes.length;
    report(`restore into a new cluster, ${isComplete ? 'complete' : 'INCOMPLETE'}`, restored.nodes);
    await restored.stop();
  }
  await cluster.stop();
  console.log(`highest RSS ${peakMb} MB, allowed ${ALLOWED_MB} MB`);
  return { keys, collectionMb, isComplete, peakMb, allowedMb: ALLOWED_MB };
}

async function fillCollections(cluster: SizedCluster, count: number, elementBytes: number): Promise<void> {
  const value = 'x'.repeat(elementBytes);
  const commands = [
    (at: number) => ['xadd', 'stream', '*', `${at}`, value],
    () => ['rpush', 'list', value],
    (at: number) => ['hset', 'hash', `${at}`, value],
  ];
  const step = Math.ceil(WRITE_BYTES_IN_FLIGHT / commands.length / elementBytes);
  const fill = async (commandOf: (at: number) => string[], index: number): Promise<void> => {
    const client = cluster.connect(cluster.nodes[index]);
    for (let from = 0; from < count; from += step) {
      const batch = Array.from({ length: Math.min(step, count - from) }, (_, at) => commandOf(from + at));
      for (const [error] of (await client.pipeline(batch).exec()) ?? []) if (error !== null) throw error;
    }
  };
  await Promise.all(commands.map(fill));
}

/**
 * Reads and acknowledges entries until `until` are seen, or none is left. After an error it reads its pending ones
 * first.
 */
async function readGroup(client: Redis, seen: Set<string>, until: number): Promise<void> {
  for (let from = '>'; seen.size < until;) {
    try {
      const reply = (await client.xreadgroup(
        'GROUP',
        'readers',
        'one',
        'COUNT',
        READ_COUNT,
        'STREAMS',
        'stream',
        from,
      )) as Entries;
      const entries = reply?.[0][1] ?? [];
      if (entries.length === 0 && from === '>') return;
      for (const [, [number]] of entries) seen.add(number);
      if (entries.length === 0) from = '>';
      else await client.xack('stream', 'readers', ...entries.map(([id]) => id));
    } catch (error) {
      console.log(`the consumer retries after: ${error}`);
      from = '0';
      await pause(RETRY_MS);
    }
  }
}

async function leaderOf(cluster: SizedCluster, key: string): Promise<NodeProcess> {
  const owners = JSON.stringify(await cluster.connect(cluster.nodes[0]).call('DYNAMO', 'OWNERS', key));
  const positionOf = ({ port }: NodeProcess): number => owners.indexOf(`:${port}`);
  if (cluster.nodes.some((node) => positionOf(node) < 0)) throw new Error(`unexpected owners: ${owners}`);
  return cluster.nodes.toSorted((a, b) => positionOf(a) - positionOf(b))[0];
}

async function runTool(tool: string, file: string, { port }: NodeProcess): Promise<void> {
  await promisify(execFile)(process.execPath, [NODE_PROGRAM, tool, file, '--port', `${port}`]);
}
