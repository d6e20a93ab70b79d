import test from 'ava';
import * as fc from 'fast-check';
import { claim } from '../../../../cluster/ring/claim.js';
import type { RingNode } from '../../../../cluster/ring/ring.js';
import { byMode } from '../../../run-mode.js';
import {
  membershipsOf,
  minMoves,
  movesBetween,
  nodeCounts,
  nodeNamed,
  nodesOnOneHost,
  primariesOf,
  tokensOf,
} from './claims.js';

const PARTITIONS = 256;
const N = 3;
const RUNS = { numRuns: byMode(10, 40) };

test('a single node owns every token', (t) => {
  const [node] = nodesOnOneHost(1);
  t.truthy(node);
  t.deepEqual(new Set(claim(PARTITIONS, nodesOnOneHost(1))), new Set([node?.id]));
});

test('three nodes on one host hold 85 or 86 tokens each, and all are primaries everywhere', (t) => {
  const nodes = nodesOnOneHost(3);
  const owners = claim(PARTITIONS, nodes);
  t.deepEqual(tokensOf(owners, nodes).sort(), [85, 85, 86]);
  t.deepEqual(membershipsOf(owners, nodes, N), [256, 256, 256]);
});

test('when one of three nodes is lost, the other two split its first-primary partitions evenly', (t) => {
  const nodes = nodesOnOneHost(3);
  const owners = claim(PARTITIONS, nodes);
  for (const lost of nodes) {
    const successors = primariesOf(owners, nodes, 2).flatMap(([first, second]) =>
      first?.id === lost.id && second !== undefined ? [second.id] : [],
    );
    for (const successor of nodes) {
      const share = successors.filter((id) => id === successor.id).length / successors.length;
      t.true(successor.id === lost.id ? share === 0 : share > 0.45 && share < 0.55);
    }
  }
});

test('there may be fewer partitions than nodes', (t) => {
  const nodes = nodesOnOneHost(7);
  const owners = claim(4, nodes);
  t.is(new Set(owners).size, 4);
  for (const primaries of primariesOf(owners, nodes, nodes.length)) t.is(new Set(primaries).size, nodes.length);
});

test('token counts of equal nodes differ by at most one, and three consecutive tokens have distinct owners', async (t) => {
  await fc.assert(
    fc.property(nodeCounts, (count) => {
      const nodes = nodesOnOneHost(count);
      const owners = claim(PARTITIONS, nodes);
      const tokens = tokensOf(owners, nodes);
      t.true(Math.max(...tokens) - Math.min(...tokens) <= 1);
      // With three nodes the pattern breaks where the ring wraps around: 256 is not a multiple of three.
      if (count <= N) return;
      for (const partition of owners.keys()) {
        t.is(new Set([0, 1, 2].map((step) => owners[(partition + step) % PARTITIONS])).size, N);
      }
    }),
    RUNS,
  );
});

test('a node is a primary of N partitions for each token, whatever the number of equal nodes', async (t) => {
  await fc.assert(
    fc.property(nodeCounts, fc.integer({ min: 1, max: N }), (count, n) => {
      const nodes = nodesOnOneHost(count);
      const owners = claim(PARTITIONS, nodes);
      const tokens = tokensOf(owners, nodes);
      const memberships = membershipsOf(owners, nodes, n);
      if (count <= N) t.true(Math.max(...memberships) - Math.min(...memberships) <= N);
      else
        t.deepEqual(
          memberships,
          tokens.map((held) => held * n),
        );
    }),
    RUNS,
  );
});

test('tokens per unit of weight differ by at most one', async (t) => {
  await fc.assert(
    fc.property(fc.array(fc.integer({ min: 1, max: 8 }), { minLength: 1, maxLength: 200 }), (weights) => {
      const nodes = weights.map((weight, k) => nodeNamed(`node ${k}`, { weight }));
      const tokens = tokensOf(claim(PARTITIONS, nodes), nodes);
      const perWeight = nodes.map((node, k) => (tokens[k] ?? 0) / node.weight);
      t.true(Math.max(...perWeight) - Math.min(...perWeight) <= 1);
    }),
    RUNS,
  );
});

const zonedNodes = fc
  .array(fc.tuple(fc.integer({ min: 0, max: 4 }), fc.integer({ min: 0, max: 5 })), { minLength: 1, maxLength: 60 })
  .map((locations) =>
    locations.map(([zone, host], k) => nodeNamed(`node ${k}`, { zone: `zone ${zone}`, host: `host ${zone}.${host}` })),
  );

test('the primaries are on distinct nodes and hosts and in as many zones as there are', async (t) => {
  await fc.assert(
    fc.property(zonedNodes, fc.integer({ min: 1, max: 5 }), (nodes, n) => {
      const zones = new Set(nodes.map((node) => node.zone)).size;
      const hosts = new Set(nodes.map((node) => node.host)).size;
      for (const primaries of primariesOf(claim(PARTITIONS, nodes), nodes, n)) {
        t.is(new Set(primaries).size, Math.min(n, nodes.length));
        t.is(new Set(primaries.map((node) => node.host)).size, Math.min(n, hosts));
        t.is(new Set(primaries.map((node) => node.zone)).size, Math.min(n, zones));
      }
    }),
    RUNS,
  );
});

test('primary roles are spread evenly over zones of equal size and over their nodes', (t) => {
  for (const [zones, size] of [
    [3, 1],
    [3, 2],
    [2, 3],
    [3, 4],
    [4, 3],
    [3, 10],
  ] as const) {
    const nodes = Array.from({ length: zones * size }, (_, k) =>
      nodeNamed(`node ${k}`, { zone: `zone ${k % zones}`, host: `host ${k}` }),
    );
    const mean = (PARTITIONS * N) / nodes.length;
    for (const memberships of membershipsOf(claim(PARTITIONS, nodes), nodes, N)) {
      t.true(Math.abs(memberships - mean) <= N + 1, `${zones} zones of ${size}: ${memberships}, mean ${mean}`);
    }
  }
});

test('the order in which the nodes are given does not matter', async (t) => {
  const shuffled = zonedNodes.chain((nodes) =>
    fc.tuple(fc.constant(nodes), fc.shuffledSubarray(nodes, { minLength: nodes.length })),
  );
  await fc.assert(
    fc.property(shuffled, nodeCounts, ([nodes, other], count) => {
      const before = claim(PARTITIONS, nodesOnOneHost(count));
      t.deepEqual(claim(PARTITIONS, other), claim(PARTITIONS, nodes));
      t.deepEqual(claim(PARTITIONS, other, before), claim(PARTITIONS, nodes, before));
    }),
    RUNS,
  );
});

test('nothing moves when nothing changes', async (t) => {
  await fc.assert(
    fc.property(nodeCounts, (count) => {
      const nodes = nodesOnOneHost(count);
      const owners = claim(PARTITIONS, nodes);
      t.deepEqual(claim(PARTITIONS, nodes, owners), owners);
    }),
    RUNS,
  );
});

/** A sequence of membership changes: a negative number removes a node, any other adds one. */
const changes = fc.array(fc.integer({ min: -4, max: 6 }), { minLength: 1, maxLength: 12 });

function changed(nodes: readonly RingNode[], change: number, nextName: string): RingNode[] {
  if (change >= 0) return [...nodes, nodeNamed(nextName)];
  return nodes.length === 1 ? [...nodes] : nodes.filter((_, k) => k !== -change % nodes.length);
}

test('a join or a leave moves at most 1.1 times the tokens that must move, and keeps the balance', async (t) => {
  await fc.assert(
    fc.property(nodeCounts, changes, (count, steps) => {
      let nodes = nodesOnOneHost(count);
      let owners = claim(PARTITIONS, nodes);
      for (const [at, step] of steps.entries()) {
        const before = owners;
        nodes = changed(nodes, step, `joiner ${at}`);
        owners = claim(PARTITIONS, nodes, before);
        t.true(movesBetween(before, owners) <= 1.1 * minMoves(before, nodes));
        const tokens = tokensOf(owners, nodes);
        t.true(Math.max(...tokens) - Math.min(...tokens) <= 1);
        const mean = (PARTITIONS * Math.min(N, nodes.length)) / nodes.length;
        for (const memberships of membershipsOf(owners, nodes, N)) {
          // Because a change moves few tokens, a node with few tokens may replicate one token more than its share.
          const bound = 0.1 * mean + N + 1;
          t.true(Math.abs(memberships - mean) <= bound, `${nodes.length} nodes: ${memberships}, mean ${mean}`);
        }
      }
    }),
    RUNS,
  );
});

test('several nodes may join and leave at once', async (t) => {
  await fc.assert(
    fc.property(nodeCounts, nodeCounts, (count, next) => {
      const before = claim(PARTITIONS, nodesOnOneHost(count));
      const nodes = nodesOnOneHost(count + next).slice(Math.floor(count / 2));
      const owners = claim(PARTITIONS, nodes, before);
      const tokens = tokensOf(owners, nodes);
      t.true(Math.max(...tokens) - Math.min(...tokens) <= 1);
      t.true(movesBetween(before, owners) <= 1.1 * minMoves(before, nodes));
    }),
    RUNS,
  );
});

test('claim requires at least one node, no duplicates and a power-of-two partition count', (t) => {
  const nodes = nodesOnOneHost(2);
  t.throws(() => claim(PARTITIONS, []));
  t.throws(() => claim(100, nodes), { message: 'must be a power of two' });
  t.throws(() => claim(PARTITIONS, [...nodes, ...nodes]));
});
