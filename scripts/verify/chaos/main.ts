/**
 * Runs clients against a cluster of real processes while nodes are killed, stopped, frozen, partitioned and wiped, then
 * checks the cluster's guarantees. `workload.ts` defines the clients, `schedule.ts` the faults, and `verdict.ts` the
 * invariants.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { exitIfHelp } from '../../harness/processes/command-line.js';
import { freePorts } from '../../harness/processes/ports.js';
import { ELASTIC } from './elastic.js';
import type { Mode } from './mode.js';
import { PAUSES } from './pauses.js';
import { reportOf } from './report.js';
import { ROLLING } from './rolling.js';
import { runChaos } from './run-chaos.js';
import { faultsMode } from './schedule.js';
import { SINGLE_LEADER } from './single-leader.js';
import { STRICT } from './strict.js';

const USAGE = `Usage:
  npm run chaos -- --minutes 5            five nodes, about five minutes in total
  npm run chaos -- --rolling              rolling outages, some longer than the tombstone grace period
  npm run chaos -- --pauses               brief stalls of several nodes; no read may be stale
  npm run chaos -- --elastic              nodes also join, leave and are replaced
  npm run chaos -- --leads                one fault at a time, with transfers, appends and locks
  npm run chaos -- --strict               strict keys under all faults must behave as on one server
  npm run chaos -- --minutes 5 --seed 7   the seed fixes faults and keys, but not their timing
  npm run chaos -- --nodes 7              3 to 16 nodes
  npm run chaos -- --keep-disks           wipes no disk
  npm run chaos -- --keep                 keeps data and logs, and prints their location

Exits with 1 if a guarantee was violated.`;
const MS_PER_MINUTE = 60_000;
const MODES = { elastic: ELASTIC, rolling: ROLLING, pauses: PAUSES, leads: SINGLE_LEADER, strict: STRICT };
const NODES_MIN = 3;
const NODES_MAX = 16;

function readPlan() {
  const { values } = parseArgs({
    options: {
      minutes: { type: 'string', default: '1' },
      seed: { type: 'string', default: '1' },
      nodes: { type: 'string', default: '5' },
      elastic: { type: 'boolean', default: false },
      rolling: { type: 'boolean', default: false },
      pauses: { type: 'boolean', default: false },
      leads: { type: 'boolean', default: false },
      strict: { type: 'boolean', default: false },
      'keep-disks': { type: 'boolean', default: false },
      keep: { type: 'boolean', default: false },
    },
  });
  return {
    durationMs: numberIn('minutes', values.minutes, 0.1, 10_000) * MS_PER_MINUTE,
    seed: Math.trunc(numberIn('seed', values.seed, 0, 2 ** 32 - 1)),
    nodeCount: Math.trunc(numberIn('nodes', values.nodes, NODES_MIN, NODES_MAX)),
    mode: modeOf(values, !values['keep-disks']),
    keep: values.keep,
  };
}

function modeOf(flags: Readonly<Record<keyof typeof MODES, boolean>>, wipesDisks: boolean): Mode {
  const [first, second] = Object.entries(MODES).filter(([name]) => flags[name as keyof typeof MODES]);
  if (first !== undefined && second !== undefined) {
    throw new RangeError(`--${first[0]} and --${second[0]} cannot be combined`);
  }
  return first?.[1] ?? faultsMode(wipesDisks);
}

function numberIn(name: string, text: string, low: number, high: number): number {
  const number = Number(text);
  if (text !== '' && number >= low && number <= high) return number;
  throw new RangeError(`--${name} must be a number from ${low} to ${high}, got '${text}'`);
}

async function main(): Promise<void> {
  const { keep, nodeCount, ...plan } = readPlan();
  const numbers = await freePorts(nodeCount * 2);
  const ports = Array.from({ length: nodeCount }, (_, at) => ({
    port: numbers[2 * at] ?? 0,
    peerPort: numbers[2 * at + 1] ?? 0,
  }));
  const dir = mkdtempSync(join(tmpdir(), 'cartwheel-chaos-'));
  try {
    console.log(`seed ${plan.seed}, nodes ${ports.map(({ port }) => port).join(' ')}`);
    const result = await runChaos({ ...plan, ports, dir, print: (line) => console.log(line) });
    console.log(`\n${reportOf(result).join('\n')}`);
    process.exitCode = result.violations.length === 0 ? 0 : 1;
  } finally {
    if (keep) console.log(`data and logs are in ${dir}`);
    else rmSync(dir, { recursive: true, force: true });
  }
}

await exitIfHelp(USAGE);
try {
  await main();
} catch (error) {
  if (!(error instanceof RangeError || (error instanceof TypeError && 'code' in error))) throw error;
  console.error(error.message);
  process.exitCode = 1;
}
