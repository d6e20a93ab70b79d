/** Loads one cluster, indexes it, and measures its queries. Every reply is checked. Needs Linux. */
import assert from 'node:assert/strict';
import { Redis } from 'ioredis';
import { cpuTimeUs } from '../../harness/processes/cpu-time.js';
import { infoField } from '../../harness/processes/send-command.js';
import { waitUntil } from '../../harness/processes/wait.js';
import { waitForIdle } from '../../harness/processes/wait-for-idle.js';
import type { Servers } from '../apps/application-run.js';
import { range } from '../apps/programs/life.js';
import { inLanes } from '../collections/loads.js';
import { median } from '../throughput/median.js';
import { definitionOf, fieldsOf, INDEX, PREFIX, type Product, QUERIES, type Questions } from './catalogue.js';

const LOADERS = 8;
const LOAD_PIPELINE = 50;
const SCAN_COUNT = 1_000;
const QUIET_SHARE = 0.05;
const QUIET_MS_MAX = 15_000;
const BUILD_MS_MAX = 600_000;
const POLL_MS = 20;
/** V8 optimizes the steps of a search only after some hundred. */
const WARM_UP_ROUNDS = 500;

export interface Timing {
  readonly medianMs: number;
  readonly slowestMs: number;
  /** Of all nodes, for one query. */
  readonly cpuMs: number;
}

export interface SearchRun {
  readonly nodes: number;
  readonly documents: number;
  /** From `FT.CREATE` until every replica has indexed every document. */
  readonly indexingMs: number;
  /** The sum over all nodes. */
  readonly indexBytes: number;
  readonly queries: Readonly<Record<string, Timing>>;
  /** What `tag, 1%` takes with `SCAN` and pipelined `HGET`. */
  readonly scanMs: number;
}

export async function measureSearch(
  servers: Servers,
  products: readonly Product[],
  rounds: number,
): Promise<SearchRun> {
  const { ports, pids } = servers;
  const clients = range(Math.max(LOADERS, ports.length)).map(
    (at) => new Redis(ports[at % ports.length], '127.0.0.1', { protocol: 2, retryStrategy: null }),
  );
  const quiet = (): Promise<boolean> =>
    waitForIdle(
      pids.map((pid) => ({ pid })),
      QUIET_SHARE,
      QUIET_MS_MAX,
    );
  try {
    await load(clients, products);
    await quiet();
    const indexingMs = await timed(() => index(clients[0], servers, products));
    await quiet();
    const indexBytes = await sumOf(ports, 'search_used_memory_indexes');
    await ask(clients, pids, products, QUERIES['one tag'], WARM_UP_ROUNDS);
    const queries: Record<string, Timing> = {};
    for (const [name, questions] of Object.entries(QUERIES))
      queries[name] = await ask(clients, pids, products, questions, rounds);
    const scanMs = await timed(() => scan(clients[0], products));
    return { nodes: ports.length, documents: products.length, indexingMs, indexBytes, queries, scanMs };
  } finally {
    for (const client of clients) client.disconnect();
  }
}

function load(clients: readonly Redis[], products: readonly Product[]): Promise<void> {
  return inLanes(clients, Math.ceil(products.length / LOAD_PIPELINE), (client, at) => {
    const part = products.slice(at * LOAD_PIPELINE, (at + 1) * LOAD_PIPELINE);
    return Promise.all(part.map((product) => client.call('HSET', product.key, ...fieldsOf(product))));
  });
}

async function index(client: Redis, { ports }: Servers, products: readonly Product[]): Promise<void> {
  await client.call('FT.CREATE', ...definitionOf(products[0].vector.length));
  await waitUntil(
    'every node has built the index',
    BUILD_MS_MAX,
    async () => (await sumOf(ports, 'search_indexing')) === 0 || 'not yet',
    POLL_MS,
  );
  assert.deepEqual(await client.call('FT.SEARCH', INDEX, '*', 'LIMIT', 0, 0), [products.length]);
}

/** One client asks at a time, through each node in turn. As many unmeasured queries come first. */
async function ask(
  clients: readonly Redis[],
  pids: readonly number[],
  products: readonly Product[],
  questions: Questions,
  rounds: number,
): Promise<Timing> {
  const usedUs = (): number => cpuTimeUs(pids) ?? assert.fail('the CPU time of a node is unknown');
  const asked = range(2 * rounds).map((round) => questions(products, round));
  const allMs: number[] = [];
  let startUs = 0;
  for (const [round, { args, total, first }] of asked.entries()) {
    if (round === rounds) startUs = usedUs();
    const startMs = performance.now();
    const reply = (await clients[round % clients.length].call('FT.SEARCH', INDEX, ...args)) as unknown[];
    if (round >= rounds) allMs.push(performance.now() - startMs);
    assert.equal(reply[0], total, `the total of ${args[0]}`);
    if (first !== undefined) assert.equal(reply[1], first, `the first hit of ${args[0]}`);
  }
  return { medianMs: median(allMs), slowestMs: Math.max(...allMs), cpuMs: (usedUs() - startUs) / rounds / 1000 };
}

async function scan(client: Redis, products: readonly Product[]): Promise<void> {
  let found = 0;
  for await (const keys of client.scanStream({ match: `${PREFIX}*`, count: SCAN_COUNT })) {
    const categories = await Promise.all((keys as string[]).map((key) => client.hget(key, 'category')));
    found += categories.filter((category) => category === 'k0').length;
  }
  assert.equal(found, QUERIES['tag, 1%'](products, 0).total);
}

async function sumOf(ports: readonly number[], field: string): Promise<number> {
  const values = await Promise.all(ports.map((port) => infoField(port, 'search', field)));
  return values.reduce((sum, value) => sum + Number(value), 0);
}

async function timed(run: () => Promise<void>): Promise<number> {
  const startMs = performance.now();
  await run();
  return performance.now() - startMs;
}
