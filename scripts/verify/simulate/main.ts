/** Runs clusters in simulated time and checks their guarantees. */
import { replayCommand } from '../../../test/simulation/random/replay.js';
import type { SimulationOptions, SimulationResult } from '../../../test/simulation/random/simulation.js';
import { exitIfHelp } from '../../harness/processes/command-line.js';
import { runSeed } from './one-seed.js';
import { type Plan, readPlan } from './plan.js';
import { Tally } from './tally.js';
import { runAll } from './workers.js';

const USAGE = `Usage:
  npm run simulate -- --seed 7                   one run; add --trace to print every event
  npm run simulate -- --seeds 3000               3,000 runs from seed 1 (or --seed), on all cores
  npm run simulate -- --minutes 10 --nodes 5     longer and larger (by default the seed picks the size)
  npm run simulate -- --faults kill,stall --durability log   fixed instead of picked by the seed
  npm run simulate -- --faults join,leave,forget,replace,kill
  npm run simulate -- --only strict --seeds 100  strict keys under overlapping faults
  npm run simulate -- --only leads --seeds 100   transfers, appends, increments and locks, while nodes
                                                 join, leave and go down
  npm run simulate -- --only once --seeds 10000  short runs that check exactly-once effects around faults
  npm run simulate -- --only transactions        transactions under repeated faults; likewise 'collections'
  npm run simulate -- --only growth --seeds 100  collections grow on both sides of a network partition
  npm run simulate -- --only sketches            Bloom filters and count-min sketches merge
  npm run simulate -- --only server --seeds 2000 RESP clients of the whole server, under one fault at a time
  npm run simulate -- --only order --seeds 5000  a healthy cluster must behave as one Redis; --workload NAME
                                                 and --during nothing|join|claim|share|conversion|fault narrow
                                                 the runs
  npm run simulate -- --only search --seeds 3000 searches must agree with the pure evaluator, under faults too
  npm run simulate -- --nodes 100                ten minutes at about a dozen requests per second, while a
                                                 few nodes join, leave and crash

Exits with 1 if a run violates a guarantee, or if thousands of seeds never reach a write path or recovery path.`;
const LINES_SHOWN = 40;

async function runOne({ first, trace, options }: Plan): Promise<boolean> {
  const run: SimulationOptions = { ...options, seed: first };
  const result = await (trace ? runSeed({ ...run, print: (line) => console.log(line) }) : runInWorker(run));
  if (result.violations.length > 0) {
    report(result, run, trace);
    return false;
  }
  const seconds = Math.round(result.simulatedMs / 1000);
  console.log(`seed ${first}: no violation in ${seconds} simulated seconds (${result.events} events)`);
  console.log(`  ${result.summary}`);
  console.log(`  trace ${result.traceHash}`);
  return true;
}

async function runInWorker(run: SimulationOptions): Promise<SimulationResult> {
  const results: SimulationResult[] = [];
  await runAll([run], (result) => results.push(result), 1);
  const [result] = results;
  if (result === undefined) throw new Error('a run gave no result');
  return result;
}

async function runMany({ first, count, options }: Plan): Promise<boolean> {
  const tally = new Tally(count, options);
  await runAll(seeds(first, count, options), (result) => {
    tally.add(result);
    if (result.violations.length > 0) report(result, { ...options, seed: result.seed });
    if (process.stderr.isTTY) process.stderr.write(`\r${tally.bar()}`);
  });
  if (process.stderr.isTTY) process.stderr.write('\n');
  for (const line of tally.summary()) console.log(line);
  return tally.hasPassed;
}

function* seeds(first: number, count: number, options: Plan['options']): Generator<SimulationOptions> {
  for (let i = 0; i < count; i++) yield { ...options, seed: (first + i) % 2 ** 32 };
}

function report(result: SimulationResult, options: SimulationOptions, wasPrinted = false): void {
  console.log(`\nseed ${result.seed}: ${result.summary}`);
  for (const violation of result.violations) console.log(`  ${violation}`);
  // The violations of `order` carry their own history, and those of `search` are found at the end.
  if (!wasPrinted && options.only !== 'order' && options.only !== 'search')
    for (const line of result.recent.slice(-LINES_SHOWN)) console.log(`    ${line}`);
  console.log(`  replay: ${replayCommand(options)}`);
}

await exitIfHelp(USAGE);
try {
  const plan = readPlan();
  const hasPassed = await (plan.count === 1 ? runOne(plan) : runMany(plan));
  process.exitCode = hasPassed ? 0 : 1;
} catch (error) {
  if (!(error instanceof RangeError || (error instanceof TypeError && 'code' in error))) throw error;
  console.error(error.message);
  process.exitCode = 1;
}
