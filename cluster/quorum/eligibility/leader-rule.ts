/**
 * HOT PATH. Who leads a key in one state of the eligibility table: the first eligible primary whose share includes the
 * partition (`shares.ts`), unless another primary has claimed the key's prefix (`claims.ts`). Pure and immutable.
 */
import type { Placement } from '../../placement/placement.js';
import type { Target } from '../../placement/target.js';
import type { NodeId } from '../../ring/ring.js';
import { ClaimIndex, type ClaimList, type LiveClaim, primaryOf } from './claims.js';
import type { Eligibility } from './eligibility-table.js';
import { isInScope, isInShare } from './shares.js';

const NO_CLAIMS: ClaimList = { version: 0, list: [] };

export class LeaderRule {
  readonly claims: ClaimIndex;
  /** Whether all keys of a placement have the same leader, because there is no claim and no share with a scope. */
  readonly isUniform: boolean;
  /** The claims and the share of each eligible node. */
  readonly #eligible: ReadonlyMap<NodeId, ClaimList>;
  readonly #liveClaims: readonly LiveClaim[];
  readonly #scopePrefixes: readonly string[];

  constructor(eligible: readonly Eligibility[]) {
    this.#eligible = new Map(eligible.map(({ node, claims }) => [node, claims ?? NO_CLAIMS]));
    this.#liveClaims = eligible.flatMap(({ node, claims }) => claims?.list.map((claim) => ({ ...claim, node })) ?? []);
    this.#scopePrefixes = eligible.flatMap(({ claims }) => claims?.scope?.map(({ prefix }) => prefix) ?? []);
    this.claims = new ClaimIndex(this.#liveClaims);
    this.isUniform = this.claims.isEmpty && this.#scopePrefixes.length === 0;
  }

  /**
   * Undefined if no primary is eligible. `key` is a binary string. It is omitted for strict keys, which have one leader
   * per partition.
   */
  leaderOf(placement: Placement, key?: string): Target | undefined {
    const claim = key === undefined ? undefined : this.claims.covering(key, placement);
    if (claim !== undefined) return primaryOf(placement, claim.node);
    const { targets, n, partition } = placement;
    let lastResort: Target | undefined;
    for (let position = 0; position < n; position++) {
      const target = targets[position];
      const announced = this.#eligible.get(target.id);
      if (announced === undefined) continue;
      const { share, scope } = announced;
      if (isInShare(partition, share)) return target;
      if (key !== undefined && scope !== undefined && !isInScope(key, scope)) return target;
      lastResort ??= target;
    }
    return lastResort;
  }

  /**
   * Arguments for `leaderOf` that represent all keys: if a key has different leaders under the two rules, one of these
   * has the same two leaders.
   */
  keysToCompare(other: LeaderRule): (string | undefined)[] {
    if (this.isUniform && other.isUniform) return [undefined];
    const changed = [...this.#claimsMissingIn(other), ...other.#claimsMissingIn(this)].map(({ prefix }) => prefix);
    return [undefined, ...new Set(['', ...this.#scopePrefixes, ...other.#scopePrefixes, ...changed])];
  }

  #claimsMissingIn(other: LeaderRule): LiveClaim[] {
    return this.#liveClaims.filter(
      ({ node, number, prefix }) =>
        other.#eligible.get(node)?.list.some((claim) => claim.prefix === prefix && claim.number === number) !== true,
    );
  }
}
