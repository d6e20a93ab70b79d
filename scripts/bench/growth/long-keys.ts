/** What commands cost on a key with many elements, beside `redis-server`, and how long other clients wait meanwhile. */
import { execFile } from 'node:child_process';
import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { NodeClient } from '../../../server/client/node-client.js';
import { infoField } from '../../harness/processes/ask.js';
import { localNodes, startAll } from '../../harness/processes/local-nodes.js';
import type { NodeProcess } from '../../harness/processes/node-process.js';
import { NODE_PROGRAM } from '../../harness/processes/node-start.js';
import { freePorts } from '../../harness/processes/ports.js';
import { RedisServer } from '../../harness/processes/redis-server.js';
import { waitUntil } from '../../harness/processes/wait.js';
import type { Progress } from '../throughput/contest.js';
import { leadLast } from '../throughput/lead-last.js';
import { textTable } from '../throughput/text-table.js';
import { beginBystanders, clientOf, type Waits } from './bystanders.js';
import {
  KEY,
  KINDS,
  type KindName,
  LONG_KEY_ROWS,
  type LongKeyRow,
  SMALL,
  SMALL_MEMBERS,
  TARGET,
  type Words,
} from './long-key-rows.js';
import { type MemoryBack, memoryBackText, watchMemory } from './memory-back.js';
import { becomeIdle, cpuMsOf } from './settling.js';
import type { Wishes } from './wishes.js';

const READY_MS = 300_000;
const FILL_ELEMENTS_UNDER_WAY = 4_000;
const REPEATS = 21;
/** A command that turns out to be slow is not waited for twenty times. */
const REPEATS_MS_MAX = 1_000;

export interface LongKeyCost {
  readonly title: string;
  readonly kind: KindName;
  readonly elements: number;
  readonly firstMs: number;
  /** The median, of a command that is repeated. */
  readonly againMs: number | undefined;
  /** Of all nodes together during the first time, with what the other clients cost. */
  readonly cpuMs: number | undefined;
  readonly redisMs: number;
  readonly others: Waits;
  /** The error that the command got. */
  readonly fault: string | undefined;
  readonly memory: MemoryBack | undefined;
}

interface Timed {
  readonly ms: number;
  readonly fault: string | undefined;
}

interface Servers {
  readonly nodes: readonly NodeProcess[];
  readonly redis: RedisServer;
  readonly folder: string;
}

export async function measureLongKeys(folder: string, wishes: Wishes, progress: Progress): Promise<LongKeyCost[]> {
  const costs: LongKeyCost[] = [];
  for (const size of wishes.sizes) {
    for (const kind of wishes.kinds) {
      const rows = LONG_KEY_ROWS.filter(
        ({ name, kinds, after }) =>
          wishes.rows.includes(name) && kinds.includes(kind) && (after !== 'death' || wishes.nodes >= 3),
      );
      if (rows.length === 0) continue;
      await withServers(folder, wishes, async (servers) => {
        progress(`writing a ${kind} of ${size.toLocaleString('en-US')} elements`);
        await Promise.all([servers.redis, servers.nodes[0]].map(({ port }) => fill(port, kind, size)));
        for (const row of rows) {
          const cost = await measureRow(servers, row, kind, size);
          progress(`${row.title}: ${msText(cost.firstMs)} ms`);
          costs.push(cost);
        }
      });
    }
  }
  return costs;
}

/** Each key has new servers, so none pays for what another has left. */
async function withServers(folder: string, wishes: Wishes, use: (servers: Servers) => Promise<void>): Promise<void> {
  const [redisPort = 0, ...free] = await freePorts(2 * wishes.nodes + 1);
  const ports = Array.from({ length: wishes.nodes }, (_, at) => ({ port: free[2 * at], peerPort: free[2 * at + 1] }));
  const own = join(folder, 'long-keys');
  const nodes = localNodes(own, ports, wishes.nodeArgs);
  // The next one would load what this one has saved.
  mkdirSync(own, { recursive: true });
  const redis = RedisServer.launch(redisPort, own);
  const stop = (): void => {
    redis.kill();
    for (const node of nodes) node.signal('SIGKILL');
  };
  process.once('exit', stop);
  await Promise.all([redis.ready(READY_MS), startAll(nodes, READY_MS)]);
  await use({ nodes, redis, folder: own });
  redis.kill();
  await Promise.all(nodes.map((node) => node.kill()));
  process.off('exit', stop);
  rmSync(own, { recursive: true, force: true });
}

async function fill(port: number, kind: KindName, size: number): Promise<void> {
  const { atOnce, add } = KINDS[kind];
  const client = await clientOf(port);
  let next = 0;
  const line = async (): Promise<void> => {
    while (next < size) {
      const numbers = Array.from({ length: Math.min(atOnce, size - next) }, () => next++);
      const reply = await client.ask(...add(numbers));
      if (reply instanceof Error) throw new Error(`an addition was refused: ${reply.message}`);
    }
  };
  await Promise.all(Array.from({ length: FILL_ELEMENTS_UNDER_WAY / atOnce }, line));
  await client.ask('SADD', SMALL, ...SMALL_MEMBERS);
  client.close();
}

async function measureRow(
  { nodes, redis, folder }: Servers,
  row: LongKeyRow,
  kind: KindName,
  size: number,
): Promise<LongKeyCost> {
  const atRedis = await clientOf(redis.port);
  // Both servers get the same words, also the payload that Redis has made.
  const words = withOwnTarget(row, await row.words(size, (asked) => atRedis.ask(...asked)));
  const redisFirst = await timed(atRedis, words);
  const redisMs = (await medianMs(atRedis, row, words)) ?? redisFirst.ms;
  await tidy(atRedis, row);

  await becomeIdle(nodes);
  if (row.after === 'restart') await restart(nodes);
  const dead = row.after === 'death' ? await killLead(nodes) : undefined;
  const living = nodes.filter((node) => node !== dead);
  const client = await clientOf(living[0].port);
  const memoryBack =
    row.frees === true ? await watchMemory((await leadLast(living[0].port, KEY)).at(-1) ?? 0) : undefined;
  const endBystanders = await beginBystanders(living.map(({ port }) => port));
  const beforeMs = cpuMsOf(living);
  const { ms: firstMs, fault } = await (row.exports === true ? timedExport(living[0], folder) : timed(client, words));
  const afterMs = cpuMsOf(living);
  const againMs = await medianMs(client, row, words);
  const others = await endBystanders();
  const memory = await memoryBack?.();
  await tidy(client, row);
  if (dead !== undefined) {
    void dead.launch();
    await Promise.all(nodes.map((node) => node.ready(nodes.length - 1, READY_MS)));
  }
  const cpuMs = beforeMs === undefined || afterMs === undefined ? undefined : afterMs - beforeMs;
  return { title: row.title, kind, elements: size, firstMs, againMs, cpuMs, redisMs, others, fault, memory };
}

async function timed(client: NodeClient, words: Words): Promise<Timed> {
  const beganMs = performance.now();
  const reply = await client.ask(...words);
  return { ms: performance.now() - beganMs, fault: reply instanceof Error ? reply.message : undefined };
}

/** With the start of the program. */
function timedExport({ port }: NodeProcess, folder: string): Promise<Timed> {
  const beganMs = performance.now();
  const words = [NODE_PROGRAM, 'export', join(folder, 'exported.rdb'), '--port', `${port}`];
  return new Promise((resolve) => {
    execFile(process.execPath, words, (error) => resolve({ ms: performance.now() - beganMs, fault: error?.message }));
  });
}

async function medianMs(client: NodeClient, { repeats }: LongKeyRow, words: Words): Promise<number | undefined> {
  if (repeats !== true) return undefined;
  const timesMs: number[] = [];
  const untilMs = performance.now() + REPEATS_MS_MAX;
  do timesMs.push((await timed(client, words)).ms);
  while (timesMs.length < REPEATS && performance.now() < untilMs);
  return timesMs.sort((a, b) => a - b)[Math.floor(timesMs.length / 2)];
}

async function tidy(client: NodeClient, row: LongKeyRow): Promise<void> {
  if (row.undo !== undefined) await client.ask(...withOwnTarget(row, row.undo));
  await client.ask(...withOwnTarget(row, ['DEL', TARGET]));
  client.close();
}

/** A row does not write over what the row before has left to be swept, which takes longer. */
function withOwnTarget({ name }: LongKeyRow, words: Words): Words {
  return words.map((word) => (word === TARGET ? `${TARGET}:${name}` : word));
}

async function restart(nodes: readonly NodeProcess[]): Promise<void> {
  await Promise.all(nodes.map((node) => node.stop(READY_MS, () => undefined)));
  await startAll(nodes, READY_MS);
}

/** Kills the node that leads the key, and waits until the others have noticed. */
async function killLead(nodes: readonly NodeProcess[]): Promise<NodeProcess> {
  const leadPort = (await leadLast(nodes[0].port, KEY)).at(-1);
  const lead = nodes.find((node) => node.port === leadPort);
  if (lead === undefined) throw new Error('no node leads the key');
  await lead.kill();
  for (const node of nodes.filter((other) => other !== lead)) {
    await waitUntil('the death is noticed', READY_MS, async () => {
      const reachable = Number(await infoField(node.port, 'dynamo', 'nodes_reachable'));
      return reachable < nodes.length || 'not yet';
    });
  }
  return lead;
}

/** The sizes of one command stand below each other. */
export function longKeysTable(costs: readonly LongKeyCost[]): string {
  const place = ({ title }: LongKeyCost): number => LONG_KEY_ROWS.findIndex((row) => row.title === title);
  const ordered = costs.toSorted((a, b) => place(a) - place(b) || a.kind.localeCompare(b.kind));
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
  const faults = ordered.flatMap(({ title, kind, elements, fault }) =>
    fault === undefined ? [] : [`${title}, ${kind} of ${elements}: ${fault}`],
  );
  const memories = ordered.flatMap(({ title, kind, elements, memory }) =>
    memory === undefined ? [] : [`${title}, ${kind} of ${elements}: ${memoryBackText(memory)}`],
  );
  return [textTable(header, rows), ...memories, ...faults].join('\n');
}

function msText(ms: number | undefined): string {
  if (ms === undefined) return '';
  return ms > 0 && ms < 10 ? ms.toFixed(2) : Math.round(ms).toLocaleString('en-US');
}
