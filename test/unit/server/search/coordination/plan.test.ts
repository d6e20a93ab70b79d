import test from 'ava';
import type { Placement } from '../../../../../cluster/placement/placement.js';
import type { Target } from '../../../../../cluster/placement/target.js';
import type { NodeId } from '../../../../../cluster/ring/ring.js';
import { missingResponses, type ScanQuorum } from '../../../../../cluster/services/scan/scan-quorum.js';
import { Peer } from '../../../../../cluster/wire/peer.js';
import { differingKeys, laggardsOf } from '../../../../../server/search/coordination/comparison.js';
import { type Candidates, planSearch } from '../../../../../server/search/coordination/plan.js';
import { SEED } from '../../../../run-mode.js';
import { Prng } from '../../../../simulation/world/prng.js';

const CAUGHT_UP = { areAllCaughtUp: true, mayMissWrites: () => false };

/** Each shard is on `n` neighbours of a ring. The first node is the local one. */
function ringOf(nodes: number, n: number, needed: number): Candidates & { readonly targets: readonly Target[] } {
  const targets = Array.from({ length: nodes }, (_, at): Target => {
    return { id: `${at}` as NodeId, peer: at === 0 ? undefined : Object.create(Peer.prototype) };
  });
  const quorumOf = (shard: number): ScanQuorum => {
    const list = targets.map((_, at) => targets[(shard + at) % nodes]);
    return { placement: {} as Placement, freshWs: [], needed, primaries: list.slice(0, n), fallbacks: list.slice(n) };
  };
  return {
    targets,
    shards: Array.from({ length: 4 * nodes }, (_, shard) => shard),
    quorumOf,
    rankOf: () => 0,
    declines: () => false,
    missing: (quorum, responders) => missingResponses(CAUGHT_UP, quorum, responders, false),
    spreads: false,
  };
}

test('a plan gives each shard one evaluator and a quorum of its best replicas, or there is none', (t) => {
  const random = new Prng(SEED);
  for (let left = 500; left > 0; left--) {
    const nodes = random.between(1, 9);
    const n = random.between(1, Math.min(nodes, 5));
    const ring = ringOf(nodes, n, random.between(1, n));
    const ranks = new Map(ring.targets.map((target) => [target, random.chance(0.15) ? undefined : random.below(3)]));
    const building = ring.targets.filter(() => random.chance(0.1));
    const isUsable = (target: Target): boolean => ranks.get(target) !== undefined && !building.includes(target);
    const plan = planSearch({
      ...ring,
      rankOf: (target) => ranks.get(target),
      declines: (target) => building.includes(target),
      spreads: random.chance(0.5),
    });
    const quorums = ring.shards.map(ring.quorumOf);
    if (!('teams' in plan)) {
      t.true(quorums.some(({ primaries, needed }) => primaries.filter(isUsable).length < needed));
      continue;
    }
    const evaluated = plan.assignments.flatMap((assignment) => assignment.evaluated).sort((a, b) => a - b);
    t.deepEqual(evaluated, ring.shards);
    const isRight = quorums.every(({ primaries, needed }, shard) => {
      const team = plan.teams.get(shard) ?? [];
      const worst = Math.max(...team.map((target) => (primaries.includes(target) ? (ranks.get(target) ?? 0) : 9)));
      const spare = primaries.filter((target) => isUsable(target) && !team.includes(target));
      const isBest = spare.every((target) => (ranks.get(target) ?? 0) >= worst);
      return new Set(team).size === needed && team.every(isUsable) && primaries.includes(team[0]) && isBest;
    });
    t.true(isRight);
  }
});

test('a small index has few evaluators, and a large one is shared evenly', (t) => {
  const loadsOf = (spreads: boolean): number[] => {
    const plan = planSearch({ ...ringOf(9, 3, 2), spreads });
    return 'teams' in plan ? plan.assignments.flatMap(({ evaluated }) => evaluated.length || []) : [];
  };
  t.deepEqual(loadsOf(false), [12, 12, 12]);
  t.is(loadsOf(true).filter((load) => Math.abs(load - 4) <= 1).length, 9);
});

test('a key differs if a replica lacks it, or has another version', (t) => {
  const listOf = (versions: Record<string, number>) =>
    Object.entries(versions).map(([key, version]) => ({ range: 0, key, version, isDocument: true }));
  const lists = [listOf({ a: 1, b: 1, c: 1 }), listOf({ a: 1, b: 2, c: 1, d: 1 }), listOf({ a: 1, b: 1, d: 1 })];
  t.deepEqual(differingKeys(lists), ['b', 'c', 'd']);
});

test('the node that usually disagrees with a quorum lags, and not one that does so rarely', (t) => {
  const pollOf = (...sums: number[]) => ({
    needed: 2,
    digests: new Map(sums.map((sum, at) => [at, { count: 1, sum }])),
  });
  const polls = [pollOf(1, 1, 2), pollOf(1, 1, 2), pollOf(1, 1, 2), pollOf(2, 1, 1), pollOf(1, 2, 3), pollOf(1, 1, 1)];
  t.deepEqual([...laggardsOf(polls)], [2]);
});
