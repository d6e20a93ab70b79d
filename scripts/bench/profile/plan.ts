/** What to profile, read from the command line. */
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
  --load L        what the clients send; mixed: both at once (set); mset, mget: ten keys each; exec: transactions of two SETs;
                  lpush, xadd: one list, one stream
  --pipeline P    requests that each of the 50 connections has under way, as redis-benchmark -P (1)
  --value-bytes B how long the values are, 1 to 1048576 (100); of long ones there are fewer keys, 48 MiB in all
  --durability D  as the node's option (buffer)
  --nodes N       how many nodes, 1 to 16; with three or more N=3, R=2, W=2 (3)
  --node K        whose profile: 1 is the node that the clients ask, the others are replicas (1)
  --seconds S     how long each of the two recordings takes, about (5)
  --one-key       all requests are for one key
  --out FOLDER    where the recordings are written (profile)
  --quick         one second each, after a short warm-up: shows only that it works`;

export interface Wishes {
  readonly load: Load;
  /** Options of the nodes. */
  readonly nodeArgs: readonly string[];
  readonly nodes: number;
  /** From 0. */
  readonly profiled: number;
  readonly seconds: number;
  readonly warmUpRequests: number;
  readonly folder: string;
}

/** Reads the command line; a text says what is wrong with it. */
export function readWishes(argv: readonly string[]): Wishes | string {
  const values = parse(argv);
  if (typeof values === 'string') return values;
  const tests = LOADS[values.load];
  if (tests === undefined) return `--load: expected ${Object.keys(LOADS).join(', ')}`;
  const [pipeline, nodes, node] = [values.pipeline, values.nodes, values.node].map(Number);
  const valueBytes = Number(values['value-bytes']);
  const seconds = Number(values.seconds ?? (values.quick ? 1 : 5));
  if (!isWhole(pipeline, 1, 1000)) return '--pipeline: expected 1 to 1000';
  if (!isWhole(nodes, 1, 16)) return '--nodes: expected 1 to 16';
  if (!isWhole(node, 1, nodes)) return `--node: expected 1 to ${nodes}`;
  if (!(seconds >= 0.5 && seconds <= 300)) return '--seconds: expected 0.5 to 300';
  if (!isWhole(valueBytes, 1, MIB)) return `--value-bytes: expected 1 to ${MIB}`;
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
    folder: values.out,
  };
}

/** Options of each of so many nodes: N=3, R=2, W=2 where there are as many, else one replica of each key. */
export function quorum(nodes: number): string[] {
  const [n, majority] = nodes >= QUORUM_NODES ? ['3', '2'] : ['1', '1'];
  return ['--n', n, '--r', majority, '--w', majority];
}

function isWhole(value: number | undefined, low: number, high: number): value is number {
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
