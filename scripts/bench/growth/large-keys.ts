/** Measures commands on a large collection against `redis-server`, and their effect on other clients' latency. */

import { execFile } from 'node:child_process';
import { join } from 'node:path';
import type { NodeClient } from '../../../server/client/node-client.js';
import { Cluster, startRedis } from '../../harness/processes/launcher.js';
import { startAll } from '../../harness/processes/local-nodes.js';
import type { NodeProcess } from '../../harness/processes/node-process.js';
import { NODE_PROGRAM } from '../../harness/processes/node-start.js';
import type { RedisServer } from '../../harness/processes/redis-server.js';
import { infoField } from '../../harness/processes/send-command.js';
import { waitUntil } from '../../harness/processes/wait.js';
import { cpuMsOf, waitForIdle } from '../../harness/processes/wait-for-idle.js';
import { progress } from '../../harness/script.js';
import { textTable } from '../../harness/text-table.js';
import { portsLeaderLast } from '../throughput/replica-ports.js';
import { type BystanderLatency, beginBystanders, clientOf } from './bystanders.js';
import {
  KEY,
  KINDS,
  type KindName,
  LARGE_KEY_CASES,
  type LargeKeyCase,
  SMALL,
  SMALL_MEMBERS,
  TARGET,
  type Words,
} from './large-key-cases.js';
import { type MemoryRelease, memoryReleaseText, watchMemory } from './memory-release.js';
import type { Options } from './options.js';

const READY_MS = 300_000;
const FILL_ELEMENTS_IN_FLIGHT = 4_000;
const REPEATS = 21;
/** Time limit for repeats, in case the command turns out to be slow. */
const REPEATS_MS_MAX = 1_000;

export interface LargeKeyCost {
  readonly title: string;
  readonly kind: KindName;
  readonly elements: number;
  readonly firstMs: number;
  /** Median latency of the repeats, if the command is repeated. */
  readonly againMs: number | undefined;
  /** CPU time of all nodes during the first run, including the bystander load. */
  readonly cpuMs: number | undefined;
  readonly redisMs: number;
  readonly others: BystanderLatency;
  /** The error that the command got. */
  readonly fault: string | undefined;
  readonly memory: MemoryRelease | undefined;
}

interface Timed {
  readonly ms: number;
  readonly fault: string | undefined;
}

export async function measureLargeKeys(options: Options): Promise<LargeKeyCost[]> {
  const costs: LargeKeyCost[] = [];
  for (const size of options.sizes) {
    for (const kind of options.kinds) {
      const rows = LARGE_KEY_CASES.filter(
        ({ name, kinds, after }) =>
          options.rows.includes(name) && kinds.includes(kind) && (after !== 'death' || options.nodes >= 3),
      );
      if (rows.length === 0) continue;
      // Each key gets new servers, so that earlier cases cannot affect it.
      const [cluster, redis] = await Promise.all([Cluster.start(options.nodes, options.nodeArgs), startRedis()]);
      progress(`writing a ${kind} of ${size.toLocaleString('en-US')} elements`);
      await Promise.all([redis, cluster.nodes[0]].map(({ port }) => fill(port, kind, size)));
      for (const row of rows) {
        const cost = await measureRow(cluster, redis, row, kind, size);
        progress(`${row.title}: ${msText(cost.firstMs)} ms`);
        costs.push(cost);
      }
      redis.kill();
      await cluster.stop();
    }
  }
  return costs;
}

async function fill(port: number, kind: KindName, size: number): Promise<void> {
  const { batchSize, add } = KINDS[kind];
  const client = await clientOf(port);
  let next = 0;
  const worker = async (): Promise<void> => {
    while (next < size) {
      const numbers = Array.from({ length: Math.min(batchSize, size - next) }, () => next++);
      const reply = await client.call(...add(numbers));
      if (reply instanceof Error) throw new Error(`an addition was refused: ${reply.message}`);
    }
  };
  await Promise.all(Array.from({ length: FILL_ELEMENTS_IN_FLIGHT / batchSize }, worker));
  await client.call('SADD', SMALL, ...SMALL_MEMBERS);
  client.close();
}

async function measureRow(
  { nodes, dir }: Cluster,
  redis: RedisServer,
  row: LargeKeyCase,
  kind: KindName,
  size: number,
): Promise<LargeKeyCost> {
  const atRedis = await clientOf(redis.port);
  // Both servers get identical arguments, including any `DUMP` payload produced by Redis.
  const words = withOwnTarget(row, await row.words(size, (args) => atRedis.call(...args)));
  const redisFirst = await timed(atRedis, words);
  const redisMs = (await medianMs(atRedis, row, words)) ?? redisFirst.ms;
  await cleanUp(atRedis, row);

  await waitForIdle(nodes);
  if (row.after === 'restart') await restart(nodes);
  const dead = row.after === 'death' ? await killLeader(nodes) : undefined;
  const living = nodes.filter((node) => node !== dead);
  const client = await clientOf(living[0].port);
  const waitForRelease =
    row.frees === true ? await watchMemory((await portsLeaderLast(living[0].port, KEY)).at(-1) ?? 0) : undefined;
  const endBystanders = await beginBystanders(living.map(({ port }) => port));
  const beforeMs = cpuMsOf(living);
  const { ms: firstMs, fault } = await (row.exports === true ? timedExport(living[0], dir) : timed(client, words));
  const afterMs = cpuMsOf(living);
  const againMs = await medianMs(client, row, words);
  const others = await endBystanders();
  const memory = await waitForRelease?.();
  await cleanUp(client, row);
  if (dead !== undefined) {
    void dead.launch();
    await Promise.all(nodes.map((node) => node.ready(nodes.length - 1, READY_MS)));
  }
  const cpuMs = beforeMs === undefined || afterMs === undefined ? undefined : afterMs - beforeMs;
  return { title: row.title, kind, elements: size, firstMs, againMs, cpuMs, redisMs, others, fault, memory };
}

async function timed(client: NodeClient, words: Words): Promise<Timed> {
  const beganMs = performance.now();
  const reply = await client.call(...words);
  return { ms: performance.now() - beganMs, fault: reply instanceof Error ? reply.message : undefined };
}

/** Times `cartwheel export`, including process startup. */
function timedExport({ port }: NodeProcess, dir: string): Promise<Timed> {
  const beganMs = performance.now();
  const words = [NODE_PROGRAM, 'export', join(dir, 'exported.rdb'), '--port', `${port}`];
  return new Promise((resolve) => {
    execFile(process.execPath, words, (error) => resolve({ ms: performance.now() - beganMs, fault: error?.message }));
  });
}

async function medianMs(client: NodeClient, { repeats }: LargeKeyCase, words: Words): Promise<number | undefined> {
  if (repeats !== true) return undefined;
  const timesMs: number[] = [];
  const untilMs = performance.now() + REPEATS_MS_MAX;
  do timesMs.push((await timed(client, words)).ms);
  while (timesMs.length < REPEATS && performance.now() < untilMs);
  return timesMs.sort((a, b) => a - b)[Math.floor(timesMs.length / 2)];
}

async function cleanUp(client: NodeClient, row: LargeKeyCase): Promise<void> {
  if (row.undo !== undefined) await client.call(...withOwnTarget(row, row.undo));
  await client.call(...withOwnTarget(row, ['DEL', TARGET]));
  client.close();
}

/** Gives each case its own destination key, because overwriting a key that is still being cleaned up is slower. */
function withOwnTarget({ name }: LargeKeyCase, words: Words): Words {
  return words.map((word) => (word === TARGET ? `${TARGET}:${name}` : word));
}

async function restart(nodes: readonly NodeProcess[]): Promise<void> {
  await Promise.all(nodes.map((node) => node.stop(READY_MS, () => undefined)));
  await startAll(nodes, READY_MS);
}

/** Kills the key's leader and waits until the other nodes detect it. */
async function killLeader(nodes: readonly NodeProcess[]): Promise<NodeProcess> {
  const leaderPort = (await portsLeaderLast(nodes[0].port, KEY)).at(-1);
  const leader = nodes.find((node) => node.port === leaderPort);
  if (leader === undefined) throw new Error('no node leads the key');
  await leader.kill();
  for (const node of nodes.filter((other) => other !== leader)) {
    await waitUntil('the node failure is detected', READY_MS, async () => {
      const reachable = Number(await infoField(node.port, 'dynamo', 'nodes_reachable'));
      return reachable < nodes.length || 'not yet';
    });
  }
  return leader;
}

/** Formats the results, grouping all sizes of a command together. */
export function largeKeysTable(costs: readonly LargeKeyCost[]): string {
  const position = ({ title }: LargeKeyCost): number => LARGE_KEY_CASES.findIndex((row) => row.title === title);
  const ordered = costs.toSorted((a, b) => position(a) - position(b) || a.kind.localeCompare(b.kind));
  const rows = ordered.map(({ title, kind, elements, firstMs, againMs, cpuMs, redisMs, others, fault }) => [
    title,
    kind,
    elements.toLocaleString('en-US'),
    fault === undefined ? msText(firstMs) : 'FAILED',
    ...[againMs, cpuMs, redisMs, others.p99Ms, others.longestMs].map(msText),
    others.failed === 0 ? '' : `${others.failed}`,
  ]);
  const header = [
    'command',
    'of a',
    'elements',
    'ms',
    'again',
    'CPU ms',
    'Redis ms',
    'others p99',
    'longest',
    'failed',
  ];
  const errors = ordered.flatMap(({ title, kind, elements, fault }) =>
    fault === undefined ? [] : [`${title}, ${kind} of ${elements}: ${fault}`],
  );
  const memories = ordered.flatMap(({ title, kind, elements, memory }) =>
    memory === undefined ? [] : [`${title}, ${kind} of ${elements}: ${memoryReleaseText(memory)}`],
  );
  return [textTable(header, rows), ...memories, ...errors].join('\n');
}

function msText(ms: number | undefined): string {
  if (ms === undefined) return '';
  return ms > 0 && ms < 10 ? ms.toFixed(2) : Math.round(ms).toLocaleString('en-US');
}
