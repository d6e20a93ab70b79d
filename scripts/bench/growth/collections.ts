/**
 * What one more element costs in a collection that grows, beside `redis-server`, and how much memory its elements take. A stream is trimmed
 * all along, so that only what it has seen grows.
 */
import { join } from 'node:path';
import { ask } from '../../harness/processes/ask.js';
import { localNodes, startAll } from '../../harness/processes/local-nodes.js';
import { NodeProcess } from '../../harness/processes/node-process.js';
import { freePorts } from '../../harness/processes/ports.js';
import { RedisServer } from '../../harness/processes/redis-server.js';
import { pause, waitUntil } from '../../harness/processes/wait.js';
import { type Answered, RequestPipe, requestOf } from '../background/request-pipe.js';
import { collectGarbage, recorderFlags } from '../profile/recording.js';
import type { Progress } from '../throughput/contest.js';
import { processMemory } from '../throughput/memory.js';
import { textTable } from '../throughput/text-table.js';
import type { KindName } from './long-key-rows.js';
import { becomeIdle } from './settling.js';
import type { Wishes } from './wishes.js';

const READY_MS = 60_000;
const OPENED_AHEAD_MS = 1_000;
const NODES = 3;
const CONNECTIONS = 50;
const FILL_CONNECTIONS = 4;
const FILL_IN_FLIGHT = 16;
const ADDED_AT_ONCE = 100;
const MS_A_SECOND = 1000;
/** Fewer elements can't be told from what a process takes by chance. */
const WEIGHED_MIN = 50_000;

interface Kind {
  /** Also its key. It is not deleted: the next one would be measured beside its sweep. */
  readonly type: KindName;
  readonly name: string;
  /** How many elements one request adds, and that request. */
  readonly atOnce: number;
  readonly add: (from: number, to: number) => string;
}

const words = (from: number, to: number, of: (at: number) => readonly string[]): string[] =>
  Array.from({ length: to - from }, (_, at) => of(from + at)).flat();

const KINDS: readonly Kind[] = [
  {
    type: 'zset',
    name: 'sorted set',
    atOnce: ADDED_AT_ONCE,
    add: (from, to) => requestOf('ZADD', 'zset', ...words(from, to, (at) => [`${at}`, `member:${at}`])),
  },
  {
    type: 'list',
    name: 'list',
    atOnce: ADDED_AT_ONCE,
    add: (from, to) => requestOf('RPUSH', 'list', ...words(from, to, (at) => [`element:${at}`])),
  },
  {
    type: 'stream',
    name: 'stream, MAXLEN ~ 1000',
    atOnce: 1,
    add: (from) => requestOf('XADD', 'stream', 'MAXLEN', '~', '1000', '*', 'field', `value:${from}`),
  },
];

/** One size of a collection. */
export interface GrownCollection {
  readonly kind: string;
  readonly elements: number;
  /** Additions a second, by the name of who took them. */
  readonly cluster: number;
  readonly redis: number;
  /** Resident bytes for each element of the second half: of the node that takes most, and of `redis-server`. */
  readonly clusterBytes: number;
  readonly redisBytes: number;
}

export async function measureCollections(
  folder: string,
  { keys: most, runSeconds: seconds, kinds }: Wishes,
  progress: Progress,
): Promise<GrownCollection[]> {
  const ports = await freePorts(2 * NODES + 1);
  const [redisPort = 0, ...others] = ports;
  const own = Array.from({ length: NODES }, (_, at) => ({ port: others[at] ?? 0, peerPort: others[NODES + at] ?? 0 }));
  const recorder = (port: number): string => join(folder, `recorder-${port}`);
  const nodes = localNodes(join(folder, 'collections'), own, ['--durability', 'buffer', '--maxmemory', '2gb']).map(
    (node) => new NodeProcess({ ...node.start, runtimeFlags: recorderFlags(recorder(node.port)) }),
  );
  const redis = RedisServer.launch(redisPort, folder);
  const stop = (): void => {
    redis.kill();
    for (const node of nodes) node.signal('SIGKILL');
  };
  process.once('exit', stop);
  await Promise.all([redis.ready(READY_MS), startAll(nodes, READY_MS)]);
  const [first] = nodes;
  if (first === undefined) throw new Error('there is a node');
  const bytes = async (): Promise<readonly number[]> => {
    for (const { port } of nodes) await collectGarbage(recorder(port));
    // That can take so long that the others take a node for dead.
    for (const { port } of nodes) {
      const all = `nodes_reachable:${NODES}`;
      await waitUntil('all nodes reach each other', READY_MS, async () => {
        const text = String(await ask(port, 'INFO', 'dynamo'));
        return text.includes(all) || 'not yet';
      });
    }
    return [redis, ...nodes].map(({ pid }) => (pid === undefined ? 0 : (processMemory(pid)?.now ?? 0)));
  };
  const grown: GrownCollection[] = [];
  for (const kind of KINDS.filter(({ type }) => kinds.includes(type))) {
    let from = 0;
    const sizes = [ADDED_AT_ONCE, Math.round(most / ADDED_AT_ONCE), most].filter((size) => size >= ADDED_AT_ONCE);
    for (const elements of new Set(sizes)) {
      progress(`${kind.name}: ${elements.toLocaleString('en-US')} elements`);
      const filled = async (begin: number, end: number): Promise<readonly number[]> => {
        for (const { port } of [redis, first]) await fill(port, kind, begin, end);
        // Its order by score counts too.
        if (kind.type === 'zset') await ask(first.port, 'ZRANGE', 'zset', '0', '0');
        // The next lead opens it half a second after it has stopped growing.
        await pause(OPENED_AHEAD_MS);
        await becomeIdle(nodes);
        return bytes();
      };
      // The second half is weighed. With the first one a process grows as under any load.
      const half = Math.max(from, Math.floor(elements / 2));
      const [before, after] = [await filled(from, half), await filled(half, elements)];
      const [ofRedis = 0, ...ofNodes] = after.map((now, at) => (now - (before[at] ?? 0)) / (elements - half));
      // What is added to measure counts as there afterwards.
      const rates: number[] = [];
      // Collecting garbage has also dropped compiled code.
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
  stop();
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
      elements < WEIGHED_MIN ? '' : Math.round(bytes).toLocaleString('en-US'),
    ),
  ]);
  const header = ['collection', 'elements', 'additions a second', 'Redis', 'ratio', 'bytes each in a node', 'Redis'];
  return textTable(header, rows);
}

function fill(port: number, { atOnce, add }: Kind, from: number, to: number): Promise<unknown> {
  function* requests(): Generator<string, void> {
    for (let at = from; at < to; at += atOnce) yield add(at, Math.min(to, at + atOnce));
  }
  return send(port, FILL_CONNECTIONS, FILL_IN_FLIGHT, requests());
}

/** How many elements a second are added one by one. */
async function additions(port: number, { add }: Kind, from: number, seconds: number): Promise<number> {
  const endMs = performance.now() + seconds * MS_A_SECOND;
  function* requests(): Generator<string, void> {
    for (let at = from; performance.now() < endMs; at++) yield add(at, at + 1);
  }
  return send(port, CONNECTIONS, 1, requests());
}

/** Sends all requests, and returns how many were answered a second. Rejects if one is refused. */
async function send(port: number, pipes: number, inFlight: number, requests: Iterator<string, void>): Promise<number> {
  const beganMs = performance.now();
  let answers = 0;
  let underWay = 0;
  const open: RequestPipe[] = [];
  await new Promise<void>((resolve, reject) => {
    const next = (pipe: RequestPipe): void => {
      const request = requests.next();
      if (request.done === true) {
        if (underWay === 0) resolve();
        return;
      }
      underWay++;
      pipe.send(request.value, 0);
      pipe.flush();
    };
    const answered: Answered = (pipe, _due, isError, reason) => {
      underWay--;
      answers++;
      if (isError) reject(new Error(`an addition was refused: ${reason ?? 'the connection is gone'}`));
      else next(pipe);
    };
    const start = async (): Promise<void> => {
      while (open.length < pipes) open.push(await RequestPipe.connect(port, answered));
      for (const pipe of open) for (let at = 0; at < inFlight; at++) next(pipe);
    };
    start().catch(reject);
  });
  const seconds = (performance.now() - beganMs) / MS_A_SECOND;
  for (const pipe of open) pipe.close();
  return answers / seconds;
}
