/** Chooses the replicas that evaluate and verify each shard. Pure functions. */

import { addTo } from '../../../cluster/bytes/add-to.js';
import type { Target } from '../../../cluster/placement/target.js';
import type { ScanQuorum } from '../../../cluster/services/scan/scan-quorum.js';

/** What a plan depends on. */
export interface Candidates {
  readonly shards: readonly number[];
  quorumOf(shard: number): ScanQuorum;
  /** Lower is better. Undefined if the node is down. */
  rankOf(target: Target): number | undefined;
  declines(target: Target, shard: number): boolean;
  /** See `missingResponses`. */
  missing(quorum: ScanQuorum, responders: readonly Target[]): number;
  /** Whether to share the evaluation among all nodes, instead of involving few. */
  readonly spreads: boolean;
}

/** One node's part in a search. */
export interface Assignment {
  readonly target: Target;
  /** The shards for which it answers as a primary. */
  readonly held: number[];
  /** The shards whose digests it reports, also as a fallback. */
  readonly compared: number[];
  readonly evaluated: number[];
}

export interface Plan {
  readonly assignments: readonly Assignment[];
  /** The replicas of each shard. The first evaluates it. */
  readonly teams: ReadonlyMap<number, readonly Target[]>;
  readonly hasFallbacks: boolean;
}

/** A shard has no quorum. It may get one without any node returning, if `declining` is not empty. */
export interface Shortfall {
  readonly answered: number;
  readonly needed: number;
  readonly declining: readonly Target[];
}

/** The primaries of a shard that can answer, from the best rank to the worst. */
interface Choice {
  readonly shard: number;
  readonly quorum: ScanQuorum;
  readonly primaries: readonly Target[];
}

export function planSearch(candidates: Candidates): Plan | Shortfall {
  const { shards, quorumOf, rankOf, declines, spreads } = candidates;
  const byRank = (a: Target, b: Target): number => (rankOf(a) ?? 0) - (rankOf(b) ?? 0);
  const choices = shards.map((shard): Choice => {
    const quorum = quorumOf(shard);
    const willing = quorum.primaries.filter((target) => rankOf(target) !== undefined && !declines(target, shard));
    return { shard, quorum, primaries: willing.sort(byRank) };
  });
  const preferred = coveringOrder(choices, byRank);
  const placeOf = (target: Target): number => preferred.get(target) ?? preferred.size;
  const assignments = new Map<Target, Assignment>();
  const loadOf = (target: Target): number => assignments.get(target)?.evaluated.length ?? 0;
  const teams = new Map<number, readonly Target[]>();
  let hasFallbacks = false;
  for (const { shard, quorum, primaries } of choices) {
    const ordered = primaries.toSorted((a, b) => byRank(a, b) || placeOf(a) - placeOf(b));
    const evaluator = spreads ? ordered.toSorted((a, b) => byRank(a, b) || loadOf(a) - loadOf(b)).slice(0, 1) : [];
    const team = teamOf(candidates, { shard, quorum, primaries: [...new Set([...evaluator, ...ordered])] });
    if ('needed' in team) return team;
    teams.set(shard, team);
    for (const target of team) {
      const assignment = assignments.get(target) ?? { target, held: [], compared: [], evaluated: [] };
      assignments.set(target, assignment);
      if (target === team[0]) assignment.evaluated.push(shard);
      if (team.length > 1) assignment.compared.push(shard);
      if (quorum.primaries.includes(target)) assignment.held.push(shard);
      else hasFallbacks = true;
    }
  }
  return { assignments: [...assignments.values()], teams, hasFallbacks };
}

/**
 * Numbers few nodes that together give each shard an evaluator, and then few more that complete its quorum (a greedy
 * set cover). The local node comes first, because it costs no message.
 */
function coveringOrder(choices: readonly Choice[], byRank: (a: Target, b: Target) => number): Map<Target, number> {
  const order = new Map<Target, number>();
  const cover = (wantedOf: (choice: Choice) => number): void => {
    const gains = new Map<Target, number>();
    const needsOf = new Map<Target, { left: number; readonly eligible: readonly Target[] }[]>();
    for (const choice of choices) {
      const wanted = Math.min(wantedOf(choice), choice.primaries.length);
      const eligible = choice.primaries.filter((target) => byRank(target, choice.primaries[wanted - 1]) <= 0);
      const need = { left: wanted - eligible.filter((target) => order.has(target)).length, eligible };
      for (const target of need.left > 0 ? eligible : []) {
        addTo(needsOf, target, need);
        gains.set(target, (gains.get(target) ?? 0) + (target.peer === undefined ? Number.POSITIVE_INFINITY : 1));
      }
    }
    for (;;) {
      const open = [...gains].filter(([target, gain]) => gain > 0 && !order.has(target));
      if (open.length === 0) return;
      const [best] = open.reduce((a, b) => (b[1] > a[1] ? b : a));
      order.set(best, order.size);
      for (const need of needsOf.get(best) ?? [])
        if (--need.left === 0) for (const target of need.eligible) gains.set(target, (gains.get(target) ?? 0) - 1);
    }
  };
  cover(() => 1);
  cover(({ quorum }) => quorum.needed);
  return order;
}

/** Takes the primaries in their order until they are a quorum. Fallbacks replace only those that are down. */
function teamOf({ rankOf, declines, missing }: Candidates, { shard, quorum, primaries }: Choice): Target[] | Shortfall {
  const isUp = (target: Target): boolean => rankOf(target) !== undefined;
  const isDeclining = (target: Target): boolean => isUp(target) && declines(target, shard);
  const declining = quorum.primaries.filter(isDeclining);
  // A fallback has only a few of the keys, so it cannot evaluate.
  if (primaries.length === 0) return { answered: 0, needed: quorum.needed, declining };
  const team: Target[] = [];
  const completes = (target: Target): boolean => team.push(target) >= quorum.needed && missing(quorum, team) === 0;
  if (primaries.some(completes)) return team;
  const fallbacks = declining.length === 0 ? quorum.fallbacks.filter(isUp) : [];
  if (fallbacks.some((target) => !isDeclining(target) && completes(target))) return team;
  const needed = team.length + missing(quorum, team);
  return { answered: team.length, needed, declining: [...declining, ...fallbacks.filter(isDeclining)] };
}
