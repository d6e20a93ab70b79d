import * as fc from 'fast-check';
import { claim } from '../../../../cluster/ring/claim.js';
import { replaceNode } from '../../../../cluster/ring/replace-node.js';
import type { NodeId, RingNode } from '../../../../cluster/ring/ring.js';
import { type NodeShape, nodeNamed } from './claims.js';

/** A membership change. `which` is a node index, modulo the node count. */
export type Change =
  | { readonly kind: 'join'; readonly shape: NodeShape }
  | { readonly kind: 'leave'; readonly which: number }
  | { readonly kind: 'replace'; readonly which: number; readonly shape: NodeShape };

/** Topologies: each host is in one zone (`shapes`), or a single machine simulates several zones (`oneMachine`). */
const shapes: fc.Arbitrary<NodeShape> = fc
  .record({
    zone: fc.integer({ min: 0, max: 3 }),
    host: fc.integer({ min: 0, max: 9 }),
    weight: fc.integer({ min: 1, max: 6 }),
  })
  .map(({ zone, host, weight }) => ({ zone: `zone ${zone}`, host: `host ${zone}.${host}`, weight }));
const oneMachine: fc.Arbitrary<NodeShape> = fc.integer({ min: 0, max: 3 }).map((zone) => ({ zone: `zone ${zone}` }));
const identical: fc.Arbitrary<NodeShape> = fc.constant({});

const which = fc.nat(1_000);
const kindsOfCluster = fc.constantFrom(shapes, oneMachine, identical);
const sizes = fc.oneof(fc.integer({ min: 1, max: 8 }), fc.integer({ min: 1, max: 190 }));

/** The initial nodes and a list of later changes. The cluster always has 1 to 200 nodes. */
export const sequences = fc.tuple(kindsOfCluster, sizes).chain(([shape, size]) =>
  fc.record({
    founders: fc
      .array(shape, { minLength: size, maxLength: size })
      .map((founders) => founders.map((one, k) => nodeNamed(`founder ${k}`, one))),
    changes: fc.array(
      fc.oneof(
        fc.record({ kind: fc.constant('join' as const), shape }),
        fc.record({ kind: fc.constant('leave' as const), which }),
        fc.record({ kind: fc.constant('replace' as const), which, shape }),
      ),
      { maxLength: 10 },
    ),
  }),
);

/** The state of the cluster after a change. */
export interface Step {
  readonly nodes: readonly RingNode[];
  readonly owners: readonly NodeId[];
  /** Token owners before the change. Undefined for the initial state. */
  readonly before: readonly NodeId[] | undefined;
  /** For a `replace` change: the old node and its replacement. */
  readonly old?: RingNode;
  readonly replacement?: RingNode;
}

/**
 * Yields each state of the cluster, starting with the initial one.
 * @param inOrder reorders the nodes before they are passed to `claim`
 */
export function* play(
  partitionCount: number,
  founders: readonly RingNode[],
  changes: readonly Change[],
  inOrder: (nodes: readonly RingNode[]) => readonly RingNode[] = (nodes) => nodes,
): Generator<Step> {
  let nodes = founders;
  let owners = claim(partitionCount, inOrder(nodes));
  yield { nodes, owners, before: undefined };
  for (const [at, change] of changes.entries()) {
    const before = owners;
    if (change.kind === 'join') {
      nodes = [...nodes, nodeNamed(`joiner ${at}`, change.shape)];
      owners = claim(partitionCount, inOrder(nodes), before);
      yield { nodes, owners, before };
      continue;
    }
    const old = nodes[change.which % nodes.length];
    if (old === undefined || (change.kind === 'leave' && nodes.length === 1)) continue;
    const others = nodes.filter((node) => node !== old);
    if (change.kind === 'leave') {
      nodes = others;
      owners = claim(partitionCount, inOrder(nodes), before);
      yield { nodes, owners, before };
      continue;
    }
    const replacement = nodeNamed(`heir ${at}`, change.shape);
    nodes = [...others, replacement];
    owners = replaceNode(partitionCount, inOrder(nodes), before, old, replacement);
    yield { nodes, owners, before, old, replacement };
  }
}
