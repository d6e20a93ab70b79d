/** Command-line options of the profiler. */
import { decimal, integer, oneOf, text, toggle, UsageError, type Values } from '../../harness/flags.js';
import { keysOf, MIB, PLAIN, type Test } from '../throughput/plan.js';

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

export const FLAGS = {
  load: oneOf(`${Object.keys(LOADS).join(', ')}; mixed is SET and GET`, Object.keys(LOADS)).or('set'),
  pipeline: integer('requests in flight on each of the 50 connections', 1, 1000).or(1),
  'value-bytes': integer('value size; large values use fewer keys, 48 MiB in total', 1, MIB).or(PLAIN.valueBytes),
  durability: text('D', 'passed to each node').or('buffer'),
  nodes: integer('cluster size; N=3, R=2, W=2 with three or more nodes', 1, 16).or(3),
  node: integer('the node to profile: 1 receives the client requests, the others are replicas').or(1),
  seconds: decimal('approximate duration of each of the two recordings', 0.5, 300).or(5, 1),
  'one-key': toggle('send all requests to one key'),
  out: text('FOLDER', 'directory for the recordings').or('profile'),
  quick: toggle('smoke test: one-second recordings after a short warm-up'),
};

export type Options = ReturnType<typeof optionsOf>;

export function optionsOf(values: Values<typeof FLAGS>) {
  const { pipeline, nodes, node, seconds, 'value-bytes': valueBytes } = values;
  if (node > nodes) throw new UsageError(`--node: expected 1 to ${nodes}`);
  const keys = values['one-key'] ? undefined : keysOf(valueBytes);
  const length = valueBytes === PLAIN.valueBytes ? '' : `-${valueBytes}B`;
  const name = `${values.load}${pipeline === 1 ? '' : `-P${pipeline}`}${length}${keys === undefined ? '-one-key' : ''}`;
  return {
    load: { ...PLAIN, name, tests: LOADS[values.load], pipeline, valueBytes, keys },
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
