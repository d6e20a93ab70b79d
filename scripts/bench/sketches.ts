/** `npm run bench -- sketches`: the CPU time of an addition to Bloom filters and count-min sketches of two sizes. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import type { Redis } from 'ioredis';
import { integer, text, toggle } from '../harness/flags.js';
import { defineScript, EXIT_TARGET_MISSED, JSON_FLAG, progress, saveJson } from '../harness/script.js';
import { textTable } from '../harness/text-table.js';
import { workingTree } from './apps/targets.js';
import { inLanes, type Load } from './collections/loads.js';
import { measureRounds, prepareSeries, type Series } from './collections/series.js';

const KEY = 'key';
const MB = 1_000_000;
const ERROR_RATE = 0.01;
/** At that error rate, in the first layer of a filter that can grow. */
const BITS_PER_ITEM = 11.028;
const CHUNK_BYTES = 1024 * 1024;
const SKETCH_DEPTH = 5;
/** With the rounds that warm up every load, enough additions for each replica to have cached nearly every page. */
const LARGE_WARM_UP_PER_MB = 300;
const RATIO_MAX = 3;

const FLAGS = {
  nodes: integer('the size of each cluster', 1, 99).or(3),
  rounds: integer('rounds after the warm-up', 1, 99).or(5, 1),
  requests: integer('additions per round').or(10_000, 500),
  'large-mb': integer('the size of the large filter', 2, 500).or(100, 2),
  maxmemory: text('SIZE', "each node's maxmemory; the default holds the large filter").or('1gb'),
  json: JSON_FLAG,
  quick: toggle('smoke test: one short round, and a smaller filter'),
};

type Create = (client: Redis) => Promise<unknown>;

type Prepare = Load['prepare'];

/** The mean CPU time of all nodes for one addition. */
export interface AdditionCost {
  readonly load: string;
  readonly cpuUs: number;
}

function loadsOf(largeMb: number): [string, Prepare][] {
  return [
    ['SADD', adding((item) => ['SADD', KEY, item])],
    ['BF.ADD, 1 MB', adding((item) => ['BF.ADD', KEY, item], filterOf(1))],
    [
      `BF.ADD, ${largeMb} MB`,
      adding((item) => ['BF.ADD', KEY, item], filterOf(largeMb), largeMb * LARGE_WARM_UP_PER_MB),
    ],
    ['CMS.INCRBY, 2,000 × 5', adding((item) => ['CMS.INCRBY', KEY, item, 1], sketchOf(2_000))],
    ['CMS.INCRBY, 200,000 × 5', adding((item) => ['CMS.INCRBY', KEY, item, 1], sketchOf(200_000))],
  ];
}

function adding(commandFor: (item: string) => [string, ...(string | number)[]], create?: Create, warmUp = 0): Prepare {
  return async (clients) => {
    await create?.(clients[0]);
    let sent = 0;
    const run = (requests: number): Promise<void> =>
      inLanes(clients, requests, (client) => {
        const [name, ...args] = commandFor(`item:${sent++}`);
        return client.call(name, args);
      });
    await run(warmUp);
    return run;
  };
}

function filterOf(megabytes: number): Create {
  return async (client) => {
    const bytes = megabytes * MB;
    await client.call('BF.RESERVE', KEY, ERROR_RATE, Math.ceil((8 * bytes) / BITS_PER_ITEM) + megabytes * 100);
    for (let start = 0; start < bytes; start += CHUNK_BYTES) {
      const length = Math.min(CHUNK_BYTES, bytes - start);
      const mask = randomBytes(length);
      const chunk = Buffer.from(randomBytes(length).map((byte, at) => byte & mask[at]));
      await client.call('BF.LOADCHUNK', KEY, start + length + 1, chunk);
    }
    const size = Number(((await client.call('BF.INFO', KEY, 'SIZE')) as unknown[]).at(-1));
    assert(Math.abs(size / bytes - 1) < 0.01, `the filter has ${size} bytes`);
  };
}

function sketchOf(width: number): Create {
  return (client) => client.call('CMS.INITBYDIM', KEY, width, SKETCH_DEPTH);
}

/** A median would leave out the rounds in which the store compacts. */
function mean(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value, 0) / values.length;
}

function report(all: readonly Series[]): void {
  const [setUs, smallUs, largeUs] = all.map(({ cpuUs }) => mean(cpuUs));
  const rows = all.map(({ load, cpuUs, bytes }) => [
    load,
    mean(cpuUs).toFixed(0),
    (mean(cpuUs) / setUs).toFixed(2),
    mean(bytes).toFixed(0),
    cpuUs.map((us) => us.toFixed(0)).join(' '),
  ]);
  console.log(textTable(['per request', 'CPU µs of all nodes', '÷ SADD', 'loopback bytes', 'each round'], rows));
  const ratio = largeUs / smallUs;
  console.log(`The large filter takes ${ratio.toFixed(2)} times the CPU time of the small one (at most ${RATIO_MAX}).`);
  if (ratio > RATIO_MAX) process.exitCode = EXIT_TARGET_MISSED;
}

export const script = defineScript(FLAGS, async ({ nodes, rounds, requests, 'large-mb': largeMb, maxmemory, json }) => {
  const all: Series[] = [];
  for (const [name, prepare] of loadsOf(largeMb)) {
    progress(name);
    const load = [name, { requestsPerRound: requests, prepare }] as const;
    const [series] = await prepareSeries(workingTree(['--maxmemory', maxmemory]), nodes, [load]);
    await measureRounds([series], rounds);
    await series.stop();
    all.push(series);
  }
  report(all);
  saveJson(
    json,
    all.map(({ load, cpuUs }): AdditionCost => ({ load, cpuUs: mean(cpuUs) })),
  );
});
