/** Command-line options of the application benchmark. */
import { parseArgs } from 'node:util';
import { HELP } from '../../harness/processes/command-line.js';
import type { RunPlan } from './application-run.js';
import { APPLICATIONS, type Application } from './applications.js';
import { INSTANCES } from './programs/life.js';

const NAMES = APPLICATIONS.map(({ name }) => name);
const IDLE_MS = 1000;
const MAXIMA = [
  ['backlog', 1_000_000],
  ['rounds', 100],
  ['stall-seconds', 3600],
] as const;

export const USAGE = `Usage: npm run bench -- apps [--only NAMES] [--nodes COUNTS] [--backlog N] [--rounds N] [--compare REV]…
                            [--option NAME=VALUE]… [--stall-seconds S] [--json FILE]
  --only NAMES         applications to run (${NAMES.join()})
  --nodes COUNTS       cluster sizes, each from 1 to ${INSTANCES} (3,5)
  --backlog N          jobs or requests in the backlog; the burst is a tenth of that (20000)
  --rounds N           runs per application, alternating between the servers; medians are shown (1)
  --compare REV        also run this git revision, or the built checkout in this directory; repeatable
  --option NAME=VALUE  an option for the working tree's nodes only, e.g. durability=buffer; repeatable
  --stall-seconds S    end a run that makes no progress for this long (60)
  --json FILE          also write the results of every round to a file`;

export interface Options {
  readonly applications: readonly Application[];
  readonly nodeCounts: readonly number[];
  readonly plan: RunPlan;
  readonly rounds: number;
  readonly baselines: readonly string[];
  readonly nodeArgs: readonly string[];
  readonly jsonPath: string | undefined;
}

/** Parses the command line. Returns an error message if it is invalid. */
export function parseOptions(argv: readonly string[]): Options | string {
  const values = parse(argv);
  if (typeof values === 'string') return values;
  const only = values.only.split(',');
  if (!only.every((name) => NAMES.includes(name))) return `--only: expected some of ${NAMES.join()}`;
  const nodeCounts = values.nodes.split(',');
  if (!nodeCounts.every((count) => isCount(count, INSTANCES))) return `--nodes: expected 1 to ${INSTANCES}`;
  for (const [name, max] of MAXIMA) if (!isCount(values[name], max)) return `--${name}: expected 1 to ${max}`;
  if (!values.option.every((option) => /^\w[\w-]*=/.test(option))) return '--option: expected NAME=VALUE';
  return {
    applications: APPLICATIONS.filter(({ name }) => only.includes(name)),
    nodeCounts: nodeCounts.map(Number),
    plan: { backlog: Number(values.backlog), idleMs: IDLE_MS, stallMs: Number(values['stall-seconds']) * 1000 },
    rounds: Number(values.rounds),
    baselines: values.compare,
    nodeArgs: values.option.flatMap((option) => `--${option}`.split(/=(.*)/s, 2)),
    jsonPath: values.json,
  };
}

function isCount(text: string, max: number): boolean {
  return /^[1-9]\d*$/.test(text) && Number(text) <= max;
}

function parse(argv: readonly string[]) {
  if (argv.includes(HELP)) return HELP;
  try {
    return parseArgs({
      args: [...argv],
      options: {
        only: { type: 'string', default: NAMES.join() },
        nodes: { type: 'string', default: '3,5' },
        backlog: { type: 'string', default: '20000' },
        rounds: { type: 'string', default: '1' },
        compare: { type: 'string', multiple: true, default: [] },
        option: { type: 'string', multiple: true, default: [] },
        'stall-seconds': { type: 'string', default: '60' },
        json: { type: 'string' },
      },
    }).values;
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
}
