import test from 'ava';
import * as fc from 'fast-check';
import { claim } from '../../../../cluster/ring/claim.js';
import { replaceNode } from '../../../../cluster/ring/replace-node.js';
import type { RingNode } from '../../../../cluster/ring/ring.js';
import { byMode } from '../../../run-mode.js';
import { movesBetween, type NodeShape, nodeCounts, nodeNamed, nodesOnOneHost, tokensOf } from './claims.js';

const PARTITIONS = 256;

/** Six nodes, two in each of three zones, each on its own host. */
function sixInThreeZones(): [RingNode, ...RingNode[]] {
  const inZone = (zone: string): [RingNode, RingNode] => [
    nodeNamed(`${zone} 1`, { zone, host: `host ${zone} 1` }),
    nodeNamed(`${zone} 2`, { zone, host: `host ${zone} 2` }),
  ];
  return [...inZone('a'), ...inZone('b'), ...inZone('c')];
}

function replaceFirst(shape: NodeShape) {
  const [old, ...rest] = sixInThreeZones();
  const replacement = nodeNamed('heir', shape);
  const before = claim(PARTITIONS, [old, ...rest]);
  const nodes = [...rest, replacement];
  return { before, old, replacement, nodes, after: replaceNode(PARTITIONS, nodes, before, old, replacement) };
}

test('a replacement inherits the tokens of the old node, and nothing else moves', async (t) => {
  await fc.assert(
    fc.property(nodeCounts, fc.nat(), (count, which) => {
      const nodes = nodesOnOneHost(count);
      const old = nodes[which % count];
      if (old === undefined) return;
      const replacement = nodeNamed('heir');
      const before = claim(PARTITIONS, nodes);
      const after = replaceNode(
        PARTITIONS,
        [replacement, ...nodes.filter((node) => node !== old)],
        before,
        old,
        replacement,
      );
      t.deepEqual(
        after,
        before.map((owner) => (owner === old.id ? replacement.id : owner)),
      );
    }),
    { numRuns: byMode(10, 40) },
  );
});

test('a replacement on another host in the same zone inherits the tokens unchanged', (t) => {
  const { before, old, replacement, after } = replaceFirst({ zone: 'a', host: 'new host' });
  t.is(movesBetween(before, after), tokensOf(before, [old])[0]);
  t.deepEqual(tokensOf(after, [replacement]), tokensOf(before, [old]));
});

test('a replacement with another zone or weight is treated as a join', (t) => {
  for (const shape of [
    { zone: 'b', host: 'new host' },
    { zone: 'a', host: 'new host', weight: 2 },
  ]) {
    const { before, nodes, after } = replaceFirst(shape);
    t.deepEqual(after, claim(PARTITIONS, nodes, before));
  }
});

test('replaceNode falls back to claim if the new node has tokens or the old node has none', (t) => {
  const [old, replacement, ...rest] = sixInThreeZones();
  if (replacement === undefined) return t.fail();
  const before = claim(PARTITIONS, [old, replacement, ...rest]);
  const nodes = [replacement, ...rest];
  t.deepEqual(replaceNode(PARTITIONS, nodes, before, old, replacement), claim(PARTITIONS, nodes, before));
  const later = claim(PARTITIONS, nodes, before);
  const newcomer = nodeNamed('newcomer', { zone: 'a', host: 'new host' });
  t.deepEqual(
    replaceNode(PARTITIONS, [...nodes, newcomer], later, old, newcomer),
    claim(PARTITIONS, [...nodes, newcomer], later),
  );
});

test('replaceNode requires the new node in the member list and the old node out of it', (t) => {
  const [old, ...rest] = sixInThreeZones();
  const before = claim(PARTITIONS, [old, ...rest]);
  t.throws(() => replaceNode(PARTITIONS, rest, before, old, nodeNamed('heir')), { message: /no replacement/ });
  const replacement = nodeNamed('heir');
  t.throws(() => replaceNode(PARTITIONS, [old, ...rest, replacement], before, old, replacement), {
    message: /no replacement/,
  });
});
