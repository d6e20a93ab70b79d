/**
 * Measures insert throughput and memory per element in a growing collection, compared with `redis-server`. The stream
 * is trimmed continuously, so only its history grows.
 */

import { type OnReply, RequestPipe, requestOf } from '../../harness/load/request-pipe.js';
import { Cluster, startRedis, waitForField } from '../../harness/processes/launcher.js';
import { sendCommand } from '../../harness/processes/send-command.js';
import { pause } from '../../harness/processes/wait.js';
import { waitForIdle } from '../../harness/processes/wait-for-idle.js';
import { progress } from '../../harness/script.js';
import { textTable } from '../../harness/text-table.js';
import { collectGarbage, withRecorder } from '../profile/recording.js';
import { processMemory } from '../throughput/memory.js';
import type { KindName } from './large-key-cases.js';
import type { Options } from './options.js';

const PRELOAD_WAIT_MS = 1_000;
const NODES = 3;
const CONNECTIONS = 50;
const FILL_CONNECTIONS = 4;
const FILL_IN_FLIGHT = 16;
const ADD_BATCH_SIZE = 100;
const MS_PER_SECOND = 1000;
/** With fewer elements, their memory use is lost in the noise. */
const MEMORY_ELEMENTS_MIN = 50_000;

interface Kind {
  /** Also used as the key. The key is never deleted, because its cleanup would disturb the next measurement. */
  readonly type: KindName;
  readonly name: string;
  /** Elements per request built by `add`. */
  readonly batchSize: number;
  readonly add: (from: number, to: number) => string;
}

const words = (from: number, to: number, of: (at: number) => readonly string[]): string[] =>
  Array.from({ length: to - from }, (_, at) => of(from + at)).flat();

const KINDS: readonly Kind[] = [
  {
    type: 'zset',
    name: 'sorted set',
    batchSize: ADD_BATCH_SIZE,
    add: (from, to) => requestOf('ZADD', 'zset', ...words(from, to, (at) => [`${at}`, `member:${at}`])),
  },
  {
    type: 'list',
    name: 'list',
    batchSize: ADD_BATCH_SIZE,
    add: (from, to) => requestOf('RPUSH', 'list', ...words(from, to, (at) => [`element:${at}`])),
  },
  {
    type: 'stream',
    name: 'stream, MAXLEN ~ 1000',
    batchSize: 1,
    add: (from) => requestOf('XADD', 'stream', 'MAXLEN', '~', '1000', '*', 'field', `value:${from}`),
  },
];

/** Results for one collection size. */
export interface GrownCollection {
  readonly kind: string;
  readonly elements: number;
  /** Inserts per second on the cluster and on Redis. */
  readonly cluster: number;
  readonly redis: number;
  /** RSS per element over the second half of the fill, on the largest node and on `redis-server`. */
  readonly clusterBytes: number;
  readonly redisBytes: number;
}

export async function measureCollections({ keys: max, seconds, kinds }: Options): Promise<GrownCollection[]> {
  const args = ['--durability', 'buffer', '--maxmemory', '2gb'];
  const [servers, redis] = await Promise.all([Cluster.start(NODES, args, { runtimeOf: withRecorder }), startRedis()]);
  const { nodes } = servers;
  const [first] = nodes;
  const bytes = async (): Promise<readonly number[]> => {
    for (const node of nodes) await collectGarbage(node);
    // A GC pause can be long enough for peers to mark the node as down.
    for (const node of nodes) await waitForField(node, 'dynamo', 'nodes_reachable', `${NODES}`);
    return [redis, ...nodes].map(({ pid }) => (pid === undefined ? 0 : (processMemory(pid)?.now ?? 0)));
  };
  const grown: GrownCollection[] = [];
  for (const kind of KINDS.filter(({ type }) => kinds.includes(type))) {
    let from = 0;
    const sizes = [ADD_BATCH_SIZE, Math.round(max / ADD_BATCH_SIZE), max].filter((size) => size >= ADD_BATCH_SIZE);
    for (const elements of new Set(sizes)) {
      progress(`${kind.name}: ${elements.toLocaleString('en-US')} elements`);
      const filled = async (begin: number, end: number): Promise<readonly number[]> => {
        for (const { port } of [redis, first]) await fill(port, kind, begin, end);
        // Build the score index, so that its memory is included.
        if (kind.type === 'zset') await sendCommand(first.port, 'ZRANGE', 'zset', '0', '0');
        // The next node in leader order preloads the collection 0.5 s after it stops growing.
        await pause(PRELOAD_WAIT_MS);
        await waitForIdle(nodes);
        return bytes();
      };
      // Measure only the second half, since the first includes the growth that any load causes.
      const half = Math.max(from, Math.floor(elements / 2));
      const [before, after] = [await filled(from, half), await filled(half, elements)];
      const [ofRedis = 0, ...ofNodes] = after.map((now, at) => (now - (before[at] ?? 0)) / (elements - half));
      // Elements added by the throughput measurement stay in the collection.
      const rates: number[] = [];
      // Warm up again, because the GC discarded compiled code.
      for (const { port } of [first, redis]) await additions(port, kind, elements, seconds);
      for (const { port } of [first, redis]) rates.push(await additions(port, kind, elements, seconds));
      const [cluster = 0, redisRate = 0] = rates;
      grown.push({
        kind: kind.name,
        elements,
        cluster,
        redis: redisRate,
        clusterBytes: Math.max(...ofNodes),
        redisBytes: ofRedis,
      });
      from = elements;
    }
  }
  redis.kill();
  await servers.stop();
  return grown;
}

export function collectionsTable(grown: readonly GrownCollection[]): string {
  const rows = grown.map(({ kind, elements, cluster, redis, clusterBytes, redisBytes }) => [
    kind,
    elements.toLocaleString('en-US'),
    Math.round(cluster).toLocaleString('en-US'),
    Math.round(redis).toLocaleString('en-US'),
    (cluster / redis).toFixed(2),
    ...[clusterBytes, redisBytes].map((bytes) =>
      elements < MEMORY_ELEMENTS_MIN ? '' : Math.round(bytes).toLocaleString('en-US'),
    ),
  ]);
  const header = [
    'collection',
    'elements',
    'inserts per second',
    'Redis',
    'ratio',
    'bytes per element per node',
    'Redis',
  ];
  return textTable(header, rows);
}

function fill(port: number, { batchSize, add }: Kind, from: number, to: number): Promise<unknown> {
  function* requests(): Generator<string, void> {
    for (let at = from; at < to; at += batchSize) yield add(at, Math.min(to, at + batchSize));
  }
  return send(port, FILL_CONNECTIONS, FILL_IN_FLIGHT, requests());
}

/** Measures single-element inserts per second. */
async function additions(port: number, { add }: Kind, from: number, seconds: number): Promise<number> {
  const endMs = performance.now() + seconds * MS_PER_SECOND;
  function* requests(): Generator<string, void> {
    for (let at = from; performance.now() < endMs; at++) yield add(at, at + 1);
  }
  return send(port, CONNECTIONS, 1, requests());
}

/** Sends all requests and returns replies per second. Rejects on the first error. */
async function send(port: number, pipes: number, inFlight: number, requests: Iterator<string, void>): Promise<number> {
  const beganMs = performance.now();
  let replies = 0;
  let pending = 0;
  const open: RequestPipe[] = [];
  await new Promise<void>((resolve, reject) => {
    const next = (pipe: RequestPipe): void => {
      const request = requests.next();
      if (request.done === true) {
        if (pending === 0) resolve();
        return;
      }
      pending++;
      pipe.send(request.value, 0);
      pipe.flush();
    };
    const onReply: OnReply = (pipe, _due, isError, reason) => {
      pending--;
      replies++;
      if (isError) reject(new Error(`an addition was refused: ${reason ?? 'the connection is gone'}`));
      else next(pipe);
    };
    const start = async (): Promise<void> => {
      while (open.length < pipes) open.push(await RequestPipe.connect(port, onReply));
      for (const pipe of open) for (let at = 0; at < inFlight; at++) next(pipe);
    };
    start().catch(reject);
  });
  const seconds = (performance.now() - beganMs) / MS_PER_SECOND;
  for (const pipe of open) pipe.close();
  return replies / seconds;
}
