/** The command-line options of the benchmark of linked sites. */
import { parseArgs } from 'node:util';
import { HELP } from '../../harness/processes/command-line.js';
import { NODE_PROGRAM, UNBUNDLED_PROGRAM } from '../../harness/processes/node-start.js';
import type { SiteLaunch } from '../../harness/processes/remote-site.js';

const NAMES = ['cpu', 'cpu-pipelined', 'visibility', 'catch-up', 'seeding', 'lag'] as const;
export type MeasurementName = (typeof NAMES)[number];

export interface Options {
  readonly only: readonly MeasurementName[];
  readonly launch: SiteLaunch;
  readonly keys: number;
  readonly rounds: number;
  readonly seconds: number;
  readonly cutSeconds: number;
  /** SETs per second. Calibrated if undefined. */
  readonly rate: number | undefined;
  readonly pipelinedRate: number | undefined;
}

export const USAGE = `Usage: npm run bench:sites -- [OPTIONS]
  --only A,B          some of ${NAMES.join(', ')}
  --nodes 1|3         nodes per site (1)
  --keys N            keys to seed, and the key range of the load (1000000)
  --rounds N          rounds of the CPU and visibility measurements (6)
  --seconds N         length of a round; the warm-up takes two (4)
  --cut-seconds N     how long the link is cut before the catch-up (60)
  --rate N            SETs per second (calibrated to leave half a core idle); cpu and catch-up use half
  --pipelined-rate N  the same for cpu-pipelined
  --node-flag=FLAG    a Node.js flag for all nodes, such as --cpu-prof; may be repeated
  --unbundled         run the unbundled server, whose profiles have readable names
Exits with 1 unless all targets are met.`;

/** Parses the command line. Returns an error message if it is invalid. */
export function parseOptions(argv: readonly string[]): Options | string {
  const values = parse(argv);
  if (typeof values === 'string') return values;
  const wanted = new Set(values.only?.split(',') ?? NAMES);
  const only = NAMES.filter((name) => wanted.has(name));
  if (only.length < wanted.size) return `--only: expected some of ${NAMES.join(', ')}`;
  if (values.nodes !== '1' && values.nodes !== '3') return '--nodes: expected 1 or 3';
  for (const name of ['keys', 'rounds', 'seconds', 'cut-seconds', 'rate', 'pipelined-rate'] as const) {
    if (!/^[1-9]\d*$/.test(values[name] ?? '1')) return `--${name}: expected a positive integer`;
  }
  const program = values.unbundled ? UNBUNDLED_PROGRAM : NODE_PROGRAM;
  return {
    only,
    launch: { nodeCount: Number(values.nodes), args: [], program, runtimeFlags: values['node-flag'] ?? [] },
    keys: Number(values.keys),
    rounds: Number(values.rounds),
    seconds: Number(values.seconds),
    cutSeconds: Number(values['cut-seconds']),
    rate: Number(values.rate) || undefined,
    pipelinedRate: Number(values['pipelined-rate']) || undefined,
  };
}

function parse(argv: readonly string[]) {
  if (argv.includes(HELP)) return HELP;
  try {
    return parseArgs({
      args: [...argv],
      options: {
        only: { type: 'string' },
        nodes: { type: 'string', default: '1' },
        keys: { type: 'string', default: '1000000' },
        rounds: { type: 'string', default: '6' },
        seconds: { type: 'string', default: '4' },
        'cut-seconds': { type: 'string', default: '60' },
        rate: { type: 'string' },
        'pipelined-rate': { type: 'string' },
        'node-flag': { type: 'string', multiple: true },
        unbundled: { type: 'boolean', default: false },
      },
    }).values;
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
}
