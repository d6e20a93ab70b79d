/**
 * Lets clients write to a cluster of real processes while nodes are killed, stopped, frozen, cut off and emptied, and then
 * judges whether the promises were kept. `workload.ts` says what is written, `schedule.ts` what is done to the nodes,
 * `verdict.ts` what must hold at the end.
 *
 *   npm run chaos -- --minutes 5              five nodes, about five minutes in all
 *   npm run chaos -- --rolling                nodes go away one after the other, for longer than deletes are remembered too
 *   npm run chaos -- --pauses                 several nodes at once stand still for a moment; no read may go back in time
 *   npm run chaos -- --elastic                nodes join, leave and are replaced besides
 *   npm run chaos -- --leads                  one thing at a time, while clients move money, append and take locks
 *   npm run chaos -- --strict                 strict keys under all of that: locks, money, and the checks of one server
 *   npm run chaos -- --minutes 5 --seed 7     the faults and keys of that seed (their timing is the machine's)
 *   npm run chaos -- --keep                   keeps data and logs, and says where they are
 *
 * Exits with 1 when a promise was broken.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { freePorts } from '../../harness/processes/ports.js';
import { ELASTIC } from './elastic.js';
import { LEADS } from './leads.js';
import type { Mode } from './mode.js';
import { PAUSES } from './pauses.js';
import { reportOf } from './report.js';
import { ROLLING } from './rolling.js';
import { runChaos } from './run-chaos.js';
import { faultsMode } from './schedule.js';
import { STRICT } from './strict.js';

const MS_A_MINUTE = 60_000;
const MODES = { elastic: ELASTIC, rolling: ROLLING, pauses: PAUSES, leads: LEADS, strict: STRICT };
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
    durationMs: numberIn('minutes', values.minutes, 0.1, 10_000) * MS_A_MINUTE,
    seed: Math.trunc(numberIn('seed', values.seed, 0, 2 ** 32 - 1)),
    nodeCount: Math.trunc(numberIn('nodes', values.nodes, NODES_MIN, NODES_MAX)),
    mode: modeOf(values, !values['keep-disks']),
    keep: values.keep,
  };
}

function modeOf(asked: Readonly<Record<keyof typeof MODES, boolean>>, emptiesFolders: boolean): Mode {
  const [first, second] = Object.entries(MODES).filter(([name]) => asked[name as keyof typeof MODES]);
  if (first !== undefined && second !== undefined) {
    throw new RangeError(`--${first[0]} and --${second[0]} are runs of their own`);
  }
  return first?.[1] ?? faultsMode(emptiesFolders);
}

function numberIn(name: string, text: string, low: number, high: number): number {
  const number = Number(text);
  if (text !== '' && number >= low && number <= high) return number;
  throw new RangeError(`--${name} must be a number from ${low} to ${high}, and is '${text}'`);
}

async function main(): Promise<void> {
  const { keep, nodeCount, ...plan } = readPlan();
  const numbers = await freePorts(nodeCount * 2);
  const ports = Array.from({ length: nodeCount }, (_, at) => ({
    port: numbers[2 * at] ?? 0,
    peerPort: numbers[2 * at + 1] ?? 0,
  }));
  const folder = mkdtempSync(join(tmpdir(), 'cartwheel-chaos-'));
  try {
    console.log(`seed ${plan.seed}, nodes ${ports.map(({ port }) => port).join(' ')}`);
    const result = await runChaos({ ...plan, ports, folder, print: (line) => console.log(line) });
    console.log(`\n${reportOf(result).join('\n')}`);
    process.exitCode = result.violations.length === 0 ? 0 : 1;
  } finally {
    if (keep) console.log(`data and logs are in ${folder}`);
    else rmSync(folder, { recursive: true, force: true });
  }
}

try {
  await main();
} catch (error) {
  if (!(error instanceof RangeError || (error instanceof TypeError && 'code' in error))) throw error;
  console.error(error.message);
  process.exitCode = 1;
}
