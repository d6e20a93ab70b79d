/** Command-line options of the profiler. */
import { parseArgs } from 'node:util';
import { HELP } from '../../harness/processes/command-line.js';
import { keysOf, type Load, MIB, PLAIN, type Test } from '../throughput/plan.js';

const LOADS: Readonly<Record<string, readonly Test[]>> = {
  set: ['SET'],
  get: ['GET'],
  mixed: ['SET', 'GET'],
  incr: ['INCR'],
  mset: ['MSET'],
  mget: ['MGET'],
  exec: ['EXEC'],
  lpush: ['LPUSH'],
  xadd: ['XADD'],
};
const WARM_UP_BYTES = 512 * MIB;
const QUORUM_NODES = 3;

export const USAGE = `Usage: npm run profile -- [--load set|get|mixed|incr|mset|mget|exec|lpush|xadd] [--pipeline P] [--value-bytes B] [--durability D] [--nodes N]
                         [--node K] [--seconds S] [--one-key] [--out FOLDER] [--quick]
  --load L        workload (set); mixed: SET and GET; mset, mget: ten keys each; exec: transactions of two SETs;
                  lpush, xadd: a single list or stream
  --pipeline P    in-flight requests on each of the 50 connections, as in redis-benchmark -P (1)
  --value-bytes B value size, 1 to 1048576 (100); large values use fewer keys, 48 MiB in total
  --durability D  passed to each node (buffer)
  --nodes N       cluster size, 1 to 16; with three or more N=3, R=2, W=2 (3)
  --node K        node to profile: 1 receives the client requests, the others are replicas (1)
  --seconds S     approximate duration of each of the two recordings (5)
  --one-key       send all requests to one key
  --out FOLDER    directory for the recordings (profile)
  --quick         smoke test: one-second recordings after a short warm-up`;

export interface Options {
  readonly load: Load;
  readonly nodeArgs: readonly string[];
  readonly nodes: number;
  /** Zero-based index of the node to profile. */
  readonly profiled: number;
  readonly seconds: number;
  readonly warmUpRequests: number;
  readonly dir: string;
}

/** Parses the command line. Returns an error message if it is invalid. */
export function parseOptions(argv: readonly string[]): Options | string {
  const values = parse(argv);
  if (typeof values === 'string') return values;
  const tests = LOADS[values.load];
  if (tests === undefined) return `--load: expected ${Object.keys(LOADS).join(', ')}`;
  const [pipeline, nodes, node] = [values.pipeline, values.nodes, values.node].map(Number);
  const valueBytes = Number(values['value-bytes']);
  const seconds = Number(values.seconds ?? (values.quick ? 1 : 5));
  if (!isIntegerIn(pipeline, 1, 1000)) return '--pipeline: expected 1 to 1000';
  if (!isIntegerIn(nodes, 1, 16)) return '--nodes: expected 1 to 16';
  if (!isIntegerIn(node, 1, nodes)) return `--node: expected 1 to ${nodes}`;
  if (!(seconds >= 0.5 && seconds <= 300)) return '--seconds: expected 0.5 to 300';
  if (!isIntegerIn(valueBytes, 1, MIB)) return `--value-bytes: expected 1 to ${MIB}`;
  const keys = values['one-key'] ? undefined : keysOf(valueBytes);
  const length = valueBytes === PLAIN.valueBytes ? '' : `-${valueBytes}B`;
  const name = `${values.load}${pipeline === 1 ? '' : `-P${pipeline}`}${length}${keys === undefined ? '-one-key' : ''}`;
  return {
    load: { ...PLAIN, name, tests, pipeline, valueBytes, keys },
    nodeArgs: [...quorum(nodes), '--durability', values.durability],
    nodes,
    profiled: node - 1,
    seconds,
    warmUpRequests: Math.min(values.quick ? 20_000 : 150_000, Math.max(200, Math.floor(WARM_UP_BYTES / valueBytes))),
    dir: values.out,
  };
}

/** Returns the quorum flags: N=3, R=2, W=2 for three or more nodes, and otherwise N=R=W=1. */
export function quorum(nodes: number): string[] {
  const [n, majority] = nodes >= QUORUM_NODES ? ['3', '2'] : ['1', '1'];
  return ['--n', n, '--r', majority, '--w', majority];
}

function isIntegerIn(value: number | undefined, low: number, high: number): value is number {
  return value !== undefined && Number.isInteger(value) && value >= low && value <= high;
}

function parse(argv: readonly string[]) {
  if (argv.includes(HELP)) return HELP;
  try {
    return parseArgs({
      args: [...argv],
      options: {
        load: { type: 'string', default: 'set' },
        pipeline: { type: 'string', default: '1' },
        'value-bytes': { type: 'string', default: String(PLAIN.valueBytes) },
        durability: { type: 'string', default: 'buffer' },
        nodes: { type: 'string', default: '3' },
        node: { type: 'string', default: '1' },
        seconds: { type: 'string' },
        'one-key': { type: 'boolean', default: false },
        out: { type: 'string', default: 'profile' },
        quick: { type: 'boolean', default: false },
      },
    }).values;
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
}
