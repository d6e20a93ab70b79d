/** Command-line options of the growth benchmark. */
import { parseArgs } from 'node:util';
import { HELP } from '../../harness/processes/command-line.js';
import { quorum } from '../profile/plan.js';
import { AXIS_NAMES, type Axis, type AxisName, axisUpTo, DEFAULT_MAX } from './axes.js';
import { KIND_NAMES, type KindName, ROW_NAMES } from './large-key-cases.js';

export const USAGE = `Usage: npm run growth -- [--axis NAMES] [--most N] [--nodes N] [--durability D] [--seconds S] [--maxmemory M]
                        [--keys N] [--sizes NS] [--rows NAMES] [--kinds NAMES] [--json FILE] [--quick]
  --axis NAMES    any of ${AXIS_NAMES.join()}; idle: memory per idle connection; memory: bytes per key;
                  restart: shutdown and startup time; collections: commands on large keys;
                  subscribers: memory per subscriber and fan-out time (all)
  --most N        upper limit of a single axis, e.g. --axis keys --most 5000000
  --nodes N       cluster size, 1 to 16 (3); N=3, R=2, W=2 with three or more nodes, otherwise N=1
  --durability D  passed to each node (buffer)
  --maxmemory M   passed to each node (the node's default)
  --seconds S     approximate duration of each run (2)
  --keys N        key count for memory and restart, and element count for --rows add (1000000)
  --sizes NS      for collections: element counts of the large key (1000,100000,1000000)
  --rows NAMES    for collections: any of ${ROW_NAMES.join()} (all)
  --kinds NAMES   for collections: any of ${KIND_NAMES.join()} (all)
  --json FILE     also write the results to a file
  --quick         smoke test: short runs of the first steps`;

export const OTHER_NAMES = ['idle', 'memory', 'restart', 'collections', 'subscribers'] as const;
export type OtherName = (typeof OTHER_NAMES)[number];

export interface Options {
  readonly axes: readonly Axis[];
  readonly others: readonly OtherName[];
  readonly nodes: number;
  readonly durability: string;
  readonly nodeArgs: readonly string[];
  readonly runSeconds: number;
  readonly keys: number;
  /** Element counts, cases and collection types for the large-key benchmark. */
  readonly sizes: readonly number[];
  readonly rows: readonly string[];
  readonly kinds: readonly KindName[];
  readonly idleConnections: number;
  readonly jsonPath: string | undefined;
}

const QUICK_STEPS = 2;
const IDLE_CONNECTIONS = 10_000;
const QUICK_IDLE_CONNECTIONS = 500;
const QUICK_KEYS = 5_000;
const KEYS = 1_000_000;
const SIZES = [1_000, 100_000, 1_000_000];

/** Parses the command line. Returns an error message if it is invalid. */
export function parseOptions(argv: readonly string[]): Options | string {
  const values = parse(argv);
  if (typeof values === 'string') return values;
  const { quick } = values;
  const known: readonly string[] = [...AXIS_NAMES, ...OTHER_NAMES];
  const names = values.axis?.split(',') ?? known;
  if (!names.every((name) => known.includes(name))) return `--axis: expected some of ${known.join()}`;
  const [nodes, seconds, keys] = [
    Number(values.nodes),
    Number(values.seconds ?? (quick ? 0.2 : 2)),
    Number(values.keys ?? (quick ? QUICK_KEYS : KEYS)),
  ];
  if (!isIntegerIn(nodes, 1, 16)) return '--nodes: expected 1 to 16';
  if (!(seconds >= 0.1 && seconds <= 60)) return '--seconds: expected 0.1 to 60';
  if (!isIntegerIn(keys, 1_000, 100_000_000)) return '--keys: expected 1000 to 100000000';
  const axisNames = AXIS_NAMES.filter((name) => names.includes(name));
  const max = values.most === undefined ? undefined : Number(values.most);
  if (max !== undefined && (axisNames.length !== 1 || !isIntegerIn(max, 1, 100_000_000))) {
    return '--most: expected a whole number, for a single axis';
  }
  const largeKeys = parseLargeKeyOptions(values);
  if (typeof largeKeys === 'string') return largeKeys;
  return {
    ...largeKeys,
    axes: axisNames.map((name) => (quick ? quickAxis(name) : axisUpTo(name, max ?? DEFAULT_MAX[name]))),
    others: OTHER_NAMES.filter((name) => names.includes(name)),
    nodes,
    durability: values.durability,
    nodeArgs: [
      ...quorum(nodes),
      ...['--durability', values.durability],
      ...(values.maxmemory === undefined ? [] : ['--maxmemory', values.maxmemory]),
    ],
    runSeconds: seconds,
    keys,
    idleConnections: quick ? QUICK_IDLE_CONNECTIONS : IDLE_CONNECTIONS,
    jsonPath: values.json,
  };
}

function parseLargeKeyOptions(
  values: Exclude<ReturnType<typeof parse>, string>,
): Pick<Options, 'sizes' | 'rows' | 'kinds'> | string {
  const sizes = values.sizes?.split(',').map(Number) ?? (values.quick ? SIZES.slice(0, 1) : SIZES);
  if (!sizes.every((size) => isIntegerIn(size, 1_000, 100_000_000))) return '--sizes: expected 1000 to 100000000 each';
  const rows = values.rows?.split(',') ?? ROW_NAMES;
  if (!rows.every((name) => ROW_NAMES.includes(name))) return `--rows: expected some of ${ROW_NAMES.join()}`;
  const named = new Set(values.kinds?.split(',') ?? KIND_NAMES);
  const kinds = KIND_NAMES.filter((name) => named.has(name));
  return kinds.length < named.size ? `--kinds: expected some of ${KIND_NAMES.join()}` : { sizes, rows, kinds };
}

function quickAxis(name: AxisName): Axis {
  const axis = axisUpTo(name, DEFAULT_MAX[name]);
  return { ...axis, steps: axis.steps.slice(0, QUICK_STEPS) };
}

function isIntegerIn(value: number, min: number, max: number): boolean {
  return Number.isInteger(value) && value >= min && value <= max;
}

function parse(argv: readonly string[]) {
  if (argv.includes(HELP)) return HELP;
  try {
    return parseArgs({
      args: [...argv],
      options: {
        axis: { type: 'string' },
        most: { type: 'string' },
        nodes: { type: 'string', default: '3' },
        durability: { type: 'string', default: 'buffer' },
        maxmemory: { type: 'string' },
        seconds: { type: 'string' },
        keys: { type: 'string' },
        sizes: { type: 'string' },
        rows: { type: 'string' },
        kinds: { type: 'string' },
        json: { type: 'string' },
        quick: { type: 'boolean', default: false },
      },
    }).values;
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
}
