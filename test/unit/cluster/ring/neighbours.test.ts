import { createHash } from 'node:crypto';
import test from 'ava';
import * as fc from 'fast-check';
import { claim } from '../../../../cluster/ring/claim.js';
import { arrangeCycle, updateCycle } from '../../../../cluster/ring/cycle.js';
import { type NodeId, Ring, type RingNode } from '../../../../cluster/ring/ring.js';
import type { Partition } from '../../../../cluster/ring/slots.js';
import { byMode, SEED } from '../../../run-mode.js';
import { nodeNamed, nodesOnOneHost, tokensOf } from './claims.js';

const PARTITIONS = 256;
const RUNS = { seed: SEED, numRuns: byMode(15, 500) };
const anyN = fc.integer({ min: 1, max: 7 });

function ringOf(nodes: readonly RingNode[], before?: Ring): Ring {
  const cycle = before?.cycle === undefined ? arrangeCycle(nodes) : updateCycle(before.cycle, nodes);
  return new Ring(claim(PARTITIONS, nodes, before?.owners), nodes, cycle);
}

function primariesOf(ring: Ring, n: number): (readonly NodeId[])[] {
  return ring.owners.map((_, at) => ring.firstOf(at as Partition, n));
}

function setsPerLeader(ring: Ring): number {
  return new Set(primariesOf(ring, 3).map((ids) => `${ids[0]} ${ids.toSorted()}`)).size / new Set(ring.owners).size;
}

/** One node for each letter, in the zone of that name. */
function inZones(zones: string): RingNode[] {
  return [...zones].map((zone, k) => nodeNamed(`node ${k}`, { zone, host: `host ${k}` }));
}

/** Hosts are within zones, unless `isCrossed`. */
function anyNodes(isCrossed: boolean): fc.Arbitrary<RingNode[]> {
  const shape = fc.tuple(fc.nat(4), fc.nat(5), fc.integer({ min: 1, max: 4 }));
  return fc
    .array(shape, { minLength: 1, maxLength: 40, size: 'max' })
    .map((shapes) =>
      shapes.map(([zone, host, weight], k) =>
        nodeNamed(`node ${k}`, { zone: `${zone}`, host: isCrossed ? `${host}` : `${zone}.${host}`, weight }),
      ),
    );
}

/** The oracle for balance: shares by weight, except that no node can have a partition twice. */
function fairShares(nodes: readonly RingNode[], replicas: number): number[] {
  let level = 0;
  const shares = (): number[] => nodes.map(({ weight }) => Math.min(PARTITIONS, level * weight));
  for (let step = PARTITIONS; step > 1e-6; step /= 2) {
    level += step;
    if (shares().reduce((sum, share) => sum + share) > replicas) level -= step;
  }
  return shares();
}

test('each leader has one replica set, if the nodes are equal and their zones or hosts are too', async (t) => {
  const layouts = fc.record({
    domains: fc.integer({ min: 1, max: 6 }),
    size: fc.integer({ min: 1, max: 8 }),
    isZone: fc.boolean(),
  });
  const holds = fc.property(layouts, ({ domains, size, isZone }) => {
    const nodes = Array.from({ length: domains * size }, (_, k) =>
      nodeNamed(`node ${k}`, isZone ? { zone: `${k % domains}`, host: `${k}` } : { host: `${k % domains}` }),
    );
    return setsPerLeader(ringOf(nodes)) === 1;
  });
  await t.notThrowsAsync(fc.assert(holds, RUNS));
});

test('every list starts with the owner, has each node once, and spans all zones and hosts that it can', async (t) => {
  const holds = fc.property(anyNodes(false), anyN, (nodes, n) => {
    const [ring, lazy] = [ringOf(nodes), ringOf(nodes.toReversed())];
    const byId = new Map(nodes.map((node) => [node.id, node]));
    const spans = (ids: readonly NodeId[], domain: 'zone' | 'host'): boolean =>
      new Set(ids.map((id) => byId.get(id)?.[domain])).size ===
      Math.min(n, new Set(nodes.map((node) => node[domain])).size);
    return primariesOf(lazy, n).every((primaries, at) => {
      const list = ring.preferenceList(at as Partition);
      const isComplete = list.length === nodes.length && new Set(list).size === nodes.length;
      const isPrefix = primaries.join() === list.slice(0, n).join();
      return (
        isComplete && isPrefix && list[0] === ring.owners[at] && spans(primaries, 'zone') && spans(primaries, 'host')
      );
    });
  });
  await t.notThrowsAsync(fc.assert(holds, RUNS));
});

test('if hosts span zones, the primaries are in as many of both as under scattered placement', async (t) => {
  const holds = fc.property(anyNodes(true), anyN, (nodes, n) => {
    const ring = ringOf(nodes);
    const byId = new Map(nodes.map((node) => [node.id, node]));
    const count = (of: Ring, domain: 'zone' | 'host'): number[] =>
      primariesOf(of, n).map((ids) => new Set(ids.map((id) => byId.get(id)?.[domain])).size);
    const scattered = new Ring(ring.owners, nodes);
    return (['zone', 'host'] as const).every((domain) => `${count(ring, domain)}` === `${count(scattered, domain)}`);
  });
  await t.notThrowsAsync(fc.assert(holds, RUNS));
});

test('stored data follows the weights, for any N', async (t) => {
  const weights = fc.array(fc.integer({ min: 1, max: 3 }), { minLength: 4, maxLength: 16 });
  const holds = fc.property(weights, anyN, (drawn, wanted) => {
    const nodes = drawn.map((weight, k) => nodeNamed(`node ${k}`, { weight }));
    const n = Math.min(wanted, nodes.length);
    const fair = fairShares(nodes, n * PARTITIONS);
    const held = tokensOf(primariesOf(ringOf(nodes), n).flat(), nodes);
    return held.every((count, k) => count <= 1.1 * fair[k] + n);
  });
  // These need exchanges at earlier positions.
  const examples: [number[], number][] = [
    [[2, 1, 2, 1], 3],
    [[3, 3, 3, 1, 1, 3, 1], 5],
    [[3, 1, 3, 1, 3, 1, 1, 2, 1, 1, 1, 3, 3, 1], 3],
  ];
  await t.notThrowsAsync(fc.assert(holds, { ...RUNS, examples }));
});

test('the nodes of each of three unequal zones share its data evenly, with few replica sets', async (t) => {
  const size = fc.integer({ min: 1, max: 6 });
  const holds = fc.property(size, size, size, (a, b, c) => {
    const nodes = inZones('a'.repeat(a) + 'b'.repeat(b) + 'c'.repeat(c));
    const ring = ringOf(nodes);
    const held = tokensOf(primariesOf(ring, 3).flat(), nodes);
    const fairOf = ({ zone }: RingNode): number => PARTITIONS / nodes.filter((node) => node.zone === zone).length;
    return setsPerLeader(ring) <= 3.1 && nodes.every((node, k) => held[k] <= 1.05 * fairOf(node) + 3);
  });
  // Of all 216 layouts, this has the most replica sets: 37 for 12 leaders.
  await t.notThrowsAsync(fc.assert(holds, { ...RUNS, examples: [[6, 5, 1]] }));
});

test('the fallbacks of a failed node are six nodes in equal parts', (t) => {
  const nodes = nodesOnOneHost(12);
  const lists = primariesOf(ringOf(nodes), 4);
  for (const { id } of nodes) {
    const fallbacks = lists.filter((list) => list.slice(0, 3).includes(id)).map((list) => list[3]);
    t.true(Math.max(...tokensOf(fallbacks, nodes)) <= fallbacks.length / 6 + 1);
  }
});

for (const [zones, factorMax] of [
  ['------------', 1.6],
  ['abcabcabcabc', 2.9],
] as const) {
  test(`a join or leave copies at most ${factorMax} times the node's data, in the zones ${zones}`, (t) => {
    const all = inZones(zones);
    let ring = ringOf(all.slice(0, 3));
    const change = (nodes: readonly RingNode[], { id }: RingNode): void => {
      const before = ring;
      ring = ringOf(nodes, before);
      const [was, is] = [primariesOf(before, 3), primariesOf(ring, 3)];
      const copied = is.flatMap((ids, at) => ids.filter((each) => !was[at].includes(each))).length;
      const least = [...was, ...is].filter((ids) => ids.includes(id)).length;
      t.true(copied <= factorMax * least, `${nodes.length} nodes: ${copied} for ${least}`);
      t.deepEqual(
        ring.cycle?.filter((each) => each !== id),
        before.cycle?.filter((each) => each !== id),
      );
    };
    for (let count = 4; count <= all.length; count++) change(all.slice(0, count), all[count - 1]);
    t.is(setsPerLeader(ring), 1);
    for (let first = 1; first <= 8; first++) change(all.slice(first), all[first - 1]);
  });
}

test('a replacement in the same zone takes the position of the old node', (t) => {
  const nodes = inZones('abcabcab');
  const cycle = arrangeCycle(nodes);
  for (const [at, old] of nodes.entries()) {
    const next = nodeNamed('next', { zone: old.zone, host: 'new' });
    t.deepEqual(updateCycle(cycle, nodes.with(at, next)), cycle.with(cycle.indexOf(old.id), next.id));
  }
});

// All nodes compute the lists from the log, so a release that changed them would misplace stored data.
test('the preference lists of a membership history never change', (t) => {
  const nodes = Array.from({ length: 14 }, (_, k) =>
    nodeNamed(`node ${k}`, { zone: 'abca'[k % 4], host: `${k % 8}`, weight: 1 + (k % 3) }),
  );
  const hash = createHash('sha1');
  let ring: Ring | undefined;
  for (const members of [nodes.slice(0, 9), nodes.slice(0, 10), nodes.slice(1), nodes.slice(5)]) {
    ring = ringOf(members, ring);
    hash.update(primariesOf(ring, members.length).join('\n'));
  }
  t.is(hash.digest('hex'), 'efbed374dd60878f7afcaf19b77103e5b2476426');
});
