import test from 'ava';
import { reliefShares } from '../../../../../cluster/quorum/eligibility/relief.js';
import { isInShare } from '../../../../../cluster/quorum/eligibility/shares.js';
import { claim } from '../../../../../cluster/ring/claim.js';
import { arrangeCycle } from '../../../../../cluster/ring/cycle.js';
import { type NodeId, Ring } from '../../../../../cluster/ring/ring.js';
import type { Partition } from '../../../../../cluster/ring/slots.js';
import { nodesOnOneHost, tokensOf } from '../../ring/claims.js';

const PARTITIONS = 256;

function ringOf(count: number): Ring {
  const nodes = nodesOnOneHost(count);
  return new Ring(claim(PARTITIONS, nodes), nodes, arrangeCycle(nodes));
}

/** The most that a node leads, relative to its tokens. */
function peakOf(ring: Ring, n: number, absent: ReadonlySet<NodeId>): number {
  const shares = reliefShares(ring, n, absent);
  const leaders = ring.owners.map((_, at) => {
    const up = ring.firstOf(at as Partition, n).filter((id) => !absent.has(id));
    return up.find((id) => isInShare(at as Partition, shares.get(id))) ?? up[0];
  });
  const nodes = nodesOnOneHost(new Set(ring.owners).size);
  const tokens = tokensOf(ring.owners, nodes);
  return Math.max(...tokensOf(leaders, nodes).map((led, k) => led / tokens[k]));
}

for (const [count, peakMax] of [
  [4, 1.4],
  [5, 1.3],
  [9, 1.35],
  [12, 1.35],
]) {
  test(`whichever of ${count} nodes fails, none leads over ${peakMax} times its share`, (t) => {
    const ring = ringOf(count);
    const peaks = [2, 3, 5].map((n) => Math.max(...(ring.cycle ?? []).map((id) => peakOf(ring, n, new Set([id])))));
    t.true(Math.max(...peaks) <= peakMax, `${peaks}`);
  });
}

test('no node passes partitions on where that gains nothing', (t) => {
  const ring = ringOf(3);
  for (const id of ring.owners.slice(0, 3)) t.is(reliefShares(ring, 3, new Set([id])).size, 0);
  t.is(reliefShares(ringOf(9), 1, new Set(ring.owners)).size, 0);
});
