/** Chooses the replicas that evaluate and verify each shard. Pure functions. */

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

export function planSearch(candidates: Candidates): Plan | Shortfall {
  const assignments = new Map<Target, Assignment>();
  const teams = new Map<number, readonly Target[]>();
  let hasFallbacks = false;
  for (const shard of candidates.shards) {
    const quorum = candidates.quorumOf(shard);
    const team = teamOf(candidates, quorum, shard, assignments);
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

function teamOf(
  { rankOf, declines, missing, spreads }: Candidates,
  quorum: ScanQuorum,
  shard: number,
  assignments: ReadonlyMap<Target, Assignment>,
): readonly Target[] | Shortfall {
  const isUp = (target: Target): boolean => rankOf(target) !== undefined;
  const isWilling = (target: Target): boolean => isUp(target) && !declines(target, shard);
  const byRank = (a: Target, b: Target): number => (rankOf(a) ?? 0) - (rankOf(b) ?? 0);
  const evaluatedBy = (target: Target): number => assignments.get(target)?.evaluated.length ?? 0;
  // The local node costs no message, and a node that is already involved no further one.
  const costOf = (target: Target): number =>
    target.peer === undefined ? 0 : evaluatedBy(target) > 0 ? 1 : assignments.has(target) ? 2 : 3;
  const primaries = quorum.primaries.filter(isWilling).sort((a, b) => byRank(a, b) || costOf(a) - costOf(b));
  const declining = quorum.primaries.filter((target) => isUp(target) && !isWilling(target));
  // A fallback has only a few of the keys, so it cannot evaluate.
  if (primaries.length === 0) return { answered: 0, needed: quorum.needed, declining };
  const evaluator = spreads
    ? primaries.toSorted((a, b) => byRank(a, b) || evaluatedBy(a) - evaluatedBy(b))[0]
    : primaries[0];
  const fallbacks = declining.length === 0 ? quorum.fallbacks.filter(isWilling) : [];
  const team = [evaluator];
  for (const target of [...primaries, ...fallbacks]) {
    if (target !== evaluator && missing(quorum, team) > 0) team.push(target);
  }
  const lacking = missing(quorum, team);
  if (lacking === 0) return team;
  const busy = quorum.fallbacks.filter((target) => isUp(target) && !isWilling(target));
  return { answered: team.length, needed: team.length + lacking, declining: [...declining, ...busy] };
}
