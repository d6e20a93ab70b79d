/** Which experiments to run, read from the command line. */
import { parseArgs } from 'node:util';
import { HELP } from '../harness/processes/command-line.js';

export const EXPERIMENTS = ['figure5', 'table2', 'versions', 'quorums', 'frozen', 'sinfonia'] as const;
export type ExperimentName = (typeof EXPERIMENTS)[number];

export interface Plan {
  readonly names: readonly ExperimentName[];
  /** Measurement time for each configuration of an experiment. */
  readonly seconds: number;
  /** Requests per second, reads and writes combined. */
  readonly rate: number;
  /** Output directory for tables and charts. */
  readonly out: string;
}

export const USAGE = `Usage: npm run experiments -- NAME… [--seconds S] [--rate R] [--out FOLDER]
  figure5   buffered versus direct writes: p99.9 over time under bursts
  table2    ring-aware clients versus clients that use any node
  versions  how many versions reads see while several writers change the same keys
  quorums   N, R and W: (3,2,2), (3,1,3), (3,1,1) and (5,3,3)
  frozen    replicas that stall for 200 ms at random
  sinfonia  transactions that span more and more leaders, in a simulated cluster of thirty nodes
  all       all of these, in a few minutes
  --seconds S   how long each setting is measured (8)
  --rate R      requests per second, reads and writes combined (800)
  --out FOLDER  output directory for tables and charts (experiments)`;

/** Parses the command line. Returns an error message if it is invalid. */
export function readPlan(argv: readonly string[]): Plan | string {
  const parsed = parse(argv);
  if (typeof parsed === 'string') return parsed;
  const { values, positionals } = parsed;
  const known: readonly string[] = [...EXPERIMENTS, 'all'];
  if (positionals.length === 0) return `expected the name of an experiment: ${known.join(', ')}`;
  const unknownName = positionals.find((name) => !known.includes(name));
  if (unknownName !== undefined) return `there is no experiment '${unknownName}'`;
  const names = EXPERIMENTS.filter((name) => positionals.includes(name) || positionals.includes('all'));
  const seconds = Number(values.seconds);
  const rate = Number(values.rate);
  if (!(seconds >= 0.5 && seconds <= 86_400)) return '--seconds: expected 0.5 to 86400';
  if (!(rate >= 1 && rate <= 1_000_000)) return '--rate: expected 1 to 1000000';
  return { names, seconds, rate, out: values.out };
}

function parse(argv: readonly string[]) {
  if (argv.includes(HELP)) return HELP;
  try {
    return parseArgs({
      args: [...argv],
      allowPositionals: true,
      options: {
        seconds: { type: 'string', default: '8' },
        rate: { type: 'string', default: '800' },
        out: { type: 'string', default: 'experiments' },
      },
    });
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
}
