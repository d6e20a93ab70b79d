/**
 * Sends random commands to a cluster and to redis-server, and compares every reply.
 *
 * ```
 * npm run compare -- --minutes 30         all kinds, with seeds counting up from 1 (or --seed)
 * npm run compare -- --kind in-turn       one command at a time, round-robin over three nodes, N=R=W=3
 * npm run compare -- --kind pipelines/3   each sequence as one pipeline to one node, in RESP3
 * npm run compare -- --kind one-by-one/2 --seed 7 --path 12:3:1   replays a reported failure
 * ```
 *
 * A mismatch is shrunk to the shortest sequence that reproduces it. Exits with 1 on any mismatch.
 */
import { compareOneByOne, comparePipelines, type RandomRuns } from '../../../test/commands/compare-random.js';
import { Comparison } from '../../../test/commands/comparison.js';
import { RedisProcess } from '../../../test/commands/redis-process.js';
import { TestCluster } from '../../../test/integration/processes.js';
import { type Kind, nameOf, type Plan, readPlan } from './plan.js';

const MS_PER_MINUTE = 60_000;
/** Long timeouts keep a slow machine from causing false mismatches. With N = R = W, every node gives the same reply. */
const LONG_TIMEOUTS = ['--request-timeout-ms', '10000', '--peer-timeout-ms', '8000'];
const NODE_ARGS = ['--n', '3', '--r', '3', '--w', '3', ...LONG_TIMEOUTS, '--login-delay-max-ms', '0'];

interface Targets {
  readonly one: Comparison;
  readonly roundRobin: Comparison;
}

function run({ one, roundRobin }: Targets, { sendMode, resp }: Kind, options: Omit<RandomRuns, 'resp'>): Promise<void> {
  if (sendMode === 'pipelines') return comparePipelines(one, { ...options, resp });
  return compareOneByOne(sendMode === 'in-turn' ? roundRobin : one, { ...options, resp });
}

/** Returns the number of runs that found a mismatch. */
async function compareAll(targets: Targets, { minutes, seed: first, path, kinds, runs }: Plan): Promise<number> {
  const endMs = performance.now() + minutes * MS_PER_MINUTE;
  let differed = 0;
  let sequences = 0;
  for (let seed = first; seed === first || (path === undefined && performance.now() < endMs); seed++) {
    for (const kind of kinds) {
      try {
        await run(targets, kind, { runs, seed, ...(path !== undefined && { path }) });
      } catch (error) {
        differed++;
        const { message } = error instanceof Error ? error : new Error(String(error));
        console.log(`\n${nameOf(kind)}, seed ${seed}:\n${message}\n`);
      }
      sequences += path === undefined ? runs : 1;
    }
    process.stderr.write(`\rseeds ${first} to ${seed}: ${sequences} sequences, ${differed} differ `);
  }
  process.stderr.write('\n');
  return differed;
}

async function main(plan: Plan): Promise<void> {
  const redis = await RedisProcess.start();
  try {
    const cluster = await TestCluster.start({ args: NODE_ARGS });
    try {
      const [first = 0, ...others] = cluster.ports;
      const targets = {
        one: new Comparison(redis.port, first),
        roundRobin: new Comparison(redis.port, first, ...others),
      };
      process.exitCode = (await compareAll(targets, plan)) === 0 ? 0 : 1;
    } finally {
      await cluster.close();
    }
  } finally {
    await redis.stop();
  }
}

try {
  await main(readPlan());
} catch (error) {
  if (!(error instanceof RangeError || (error instanceof TypeError && 'code' in error))) throw error;
  console.error(error.message);
  process.exitCode = 1;
}
