/** Command-line options of the growth benchmark. */
import { decimal, integer, someOf, text, toggle, UsageError, type Values } from '../../harness/flags.js';
import { JSON_FLAG } from '../../harness/script.js';
import { quorum } from '../profile/plan.js';
import { AXIS_NAMES, type Axis, type AxisName, axisUpTo, DEFAULT_MAX } from './axes.js';
import { KIND_NAMES, ROW_NAMES } from './large-key-cases.js';

const OTHER_NAMES = ['idle', 'memory', 'restart', 'collections', 'subscribers'] as const;
export type OtherName = (typeof OTHER_NAMES)[number];

const QUICK_STEPS = 2;
const IDLE_CONNECTIONS = 10_000;
const QUICK_IDLE_CONNECTIONS = 500;
const SIZES = [1_000, 100_000, 1_000_000];

export const FLAGS = {
  axis: someOf('what grows', [...AXIS_NAMES, ...OTHER_NAMES]),
  most: integer('upper limit of a single axis, as in --axis keys --most 5000000', 1, 100_000_000),
  nodes: integer('cluster size; N=3, R=2, W=2 with three or more nodes, otherwise N=1', 1, 16).or(3),
  durability: text('D', 'passed to each node').or('buffer'),
  maxmemory: text('M', 'passed to each node'),
  seconds: decimal('approximate duration of each run', 0.1, 60).or(2, 0.2),
  keys: integer('keys for memory and restart, and elements for --rows add', 1000, 100_000_000).or(1_000_000, 5000),
  sizes: integer('for collections: elements of the large key', 1000, 100_000_000).list().or(SIZES, [SIZES[0]]),
  rows: someOf('for collections: operations', ROW_NAMES),
  kinds: someOf('for collections: types', KIND_NAMES),
  json: JSON_FLAG,
  quick: toggle('smoke test: short runs of the first steps'),
};

export type Options = ReturnType<typeof optionsOf>;

export function optionsOf(values: Values<typeof FLAGS>) {
  const { quick, axis: names, most: max, nodes } = values;
  const axisNames = AXIS_NAMES.filter((name) => names.includes(name));
  if (max !== undefined && axisNames.length !== 1) throw new UsageError('--most: expected a single axis');
  return {
    ...values,
    axes: axisNames.map((name) => (quick ? quickAxis(name) : axisUpTo(name, max ?? DEFAULT_MAX[name]))),
    others: OTHER_NAMES.filter((name) => names.includes(name)),
    nodeArgs: [
      ...quorum(nodes),
      ...['--durability', values.durability],
      ...(values.maxmemory === undefined ? [] : ['--maxmemory', values.maxmemory]),
    ],
    idleConnections: quick ? QUICK_IDLE_CONNECTIONS : IDLE_CONNECTIONS,
  };
}

function quickAxis(name: AxisName): Axis {
  const axis = axisUpTo(name, DEFAULT_MAX[name]);
  return { ...axis, steps: axis.steps.slice(0, QUICK_STEPS) };
}
