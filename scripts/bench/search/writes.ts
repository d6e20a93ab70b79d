/** Measures what an index of a tag and a number adds to the CPU time of `HSET`. */
import assert from 'node:assert/strict';
import { range } from '../apps/programs/life.js';
import type { Target } from '../apps/targets.js';
import { inLanes, type Load } from '../collections/loads.js';
import { measureRounds, prepareSeries } from '../collections/series.js';
import { median } from '../throughput/median.js';

const KEYS = 10_000;
const TAGS = 100;
const PIPELINES = [1, 16];
const REQUESTS_PER_ROUND = 20_000;
const SCHEMA = ['tag', 'TAG', 'number', 'NUMERIC'];

export interface WriteRun {
  readonly nodes: number;
  readonly pipeline: number;
  /** The median CPU time of all nodes for one `HSET`. */
  readonly plainUs: number;
  readonly indexedUs: number;
}

/** Two clusters, of which one has the index, get the same loads in alternating rounds. */
export async function measureWrites(target: Target, nodes: number, rounds: number): Promise<WriteRun[]> {
  const loadsOf = (isIndexed: boolean): [string, Load][] =>
    PIPELINES.map((pipeline) => [`${pipeline}`, writing(pipeline, isIndexed)]);
  const plain = await prepareSeries(target, nodes, loadsOf(false));
  const indexed = await prepareSeries(target, nodes, loadsOf(true));
  await measureRounds(
    plain.flatMap((series, at) => [series, indexed[at]]),
    rounds,
  );
  await Promise.all([plain[0].stop(), indexed[0].stop()]);
  return PIPELINES.map((pipeline, at) => ({
    nodes,
    pipeline,
    plainUs: median(plain[at].cpuUs),
    indexedUs: median(indexed[at].cpuUs),
  }));
}

/** Every write changes the tag and the number. A search ends the round, so that no indexing is left out. */
function writing(pipeline: number, isIndexed: boolean): Load {
  const name = `p${pipeline}`;
  return {
    requestsPerRound: REQUESTS_PER_ROUND,
    async prepare(clients) {
      if (isIndexed) await clients[0].call('FT.CREATE', name, 'PREFIX', 1, `${name}:`, 'SCHEMA', ...SCHEMA);
      let sent = 0;
      return async (requests) => {
        await inLanes(clients, requests / pipeline, (client) => {
          const commands = range(pipeline).map(() => {
            const tag = `t${(sent + Math.floor(sent / KEYS)) % TAGS}`;
            return ['hset', `${name}:${sent % KEYS}`, 'tag', tag, 'number', sent++];
          });
          return client.pipeline(commands).exec().then(throwFirstError);
        });
        if (!isIndexed) return;
        const reply = await clients[0].call('FT.SEARCH', name, `@number:[${sent - KEYS} +inf]`, 'LIMIT', 0, 0);
        assert.equal(totalOf(reply), KEYS);
      };
    },
  };
}

function throwFirstError(results: [Error | null, unknown][] | null): void {
  for (const [error] of results ?? []) if (error) throw error;
}

/** ioredis flattens the map of RESP3. */
function totalOf(reply: unknown): unknown {
  const items = reply as unknown[];
  return items[items.indexOf('total_results') + 1];
}
