/**
 * The leader eligibility of all known nodes. A node declares itself eligible with an increasing epoch number, and a
 * revocation names the epoch that it ends. Late or duplicate messages therefore have no effect. Pure.
 */
import { isDeepStrictEqual } from 'node:util';
import type { NodeId } from '../../ring/ring.js';
import type { ClaimList, LiveClaim } from './claims.js';
import type { ShareScope } from './shares.js';

export interface Eligibility {
  readonly node: NodeId;
  /** The node's latest epoch, or 0 if none is known. */
  readonly epoch: number;
  /** The latest epoch that was revoked. */
  readonly revoked: number;
  /** The latest epoch in which the node caught up on all earlier writes. */
  readonly caughtUp: number;
  /** The node's prefix claims, which end with its epoch. */
  readonly claims?: ClaimList | undefined;
}

/** A partial update of a node's eligibility. Omitted fields are unchanged. */
export type EligibilityUpdate = Partial<Eligibility> & Pick<Eligibility, 'node'>;

/** The state of a node for which no update has arrived. */
const UNKNOWN = { epoch: 0, revoked: 0, caughtUp: 0 };

export class EligibilityTable {
  readonly #byNode = new Map<NodeId, Eligibility>();
  /** The local view version at which each entry last changed. */
  readonly #changedAt = new Map<NodeId, number>();

  isEligible(node: NodeId): boolean {
    const entry = this.#byNode.get(node);
    return entry !== undefined && entry.epoch > entry.revoked;
  }

  /** Whether the node's latest epoch was revoked. False for an unknown node. */
  isIneligible(node: NodeId): boolean {
    const { epoch: last, revoked } = this.of(node);
    return revoked > 0 && revoked >= last;
  }

  of(node: NodeId): Eligibility {
    return this.#byNode.get(node) ?? { node, ...UNKNOWN };
  }

  /** Whether the node is eligible and has caught up in its current epoch. */
  isCaughtUp(node: NodeId): boolean {
    const { epoch: last, revoked, caughtUp } = this.of(node);
    return last > revoked && caughtUp === last;
  }

  /**
   * Merges an update about a node under sequence number `at`, and returns what changed. A change of prefix claims is
   * reported as `eligibility`, and a change of nothing but the share as `share`.
   */
  merge({ node, ...update }: EligibilityUpdate, at = 1): 'eligibility' | 'share' | 'caught up' | undefined {
    const known = this.of(node);
    const { epoch: last, revoked, caughtUp } = { ...UNKNOWN, ...update };
    const isLater = (last - known.epoch || (update.claims?.version ?? 0) - (known.claims?.version ?? 0)) > 0;
    const { claims } = isLater ? update : known;
    const affectsEligibility = isLater || revoked > known.revoked;
    if (!affectsEligibility && caughtUp <= known.caughtUp) return undefined;
    const [nextEpoch, nextRevoked, nextCaughtUp] = [
      Math.max(last, known.epoch),
      Math.max(revoked, known.revoked),
      Math.max(caughtUp, known.caughtUp),
    ];
    this.#byNode.set(node, {
      node,
      epoch: nextEpoch,
      revoked: nextRevoked,
      caughtUp: nextCaughtUp,
      ...(claims && { claims }),
    });
    this.#changedAt.set(node, at);
    if (!affectsEligibility) return 'caught up';
    const isSameTerm = nextEpoch === known.epoch && nextRevoked === known.revoked;
    const hasSameClaims = isDeepStrictEqual(claims?.list ?? [], known.claims?.list ?? []);
    return isSameTerm && hasSameClaims && claims?.share !== known.claims?.share ? 'share' : 'eligibility';
  }

  /** HOT PATH. Undefined for a full share. */
  shareOf(node: NodeId): number | undefined {
    return this.#byNode.get(node)?.claims?.share;
  }

  /** HOT PATH. Undefined unless the node has a share that exempts some keys. */
  scopeOf(node: NodeId): ShareScope | undefined {
    return this.#byNode.get(node)?.claims?.scope;
  }

  /** The claims of a node, if it is eligible. */
  claimsOf(node: NodeId): LiveClaim[] {
    return this.isEligible(node) ? (this.of(node).claims?.list ?? []).map((claim) => ({ ...claim, node })) : [];
  }

  /** Returns the entries that changed after view version `after`. */
  changedSince(after: number): Eligibility[] {
    return [...this.#byNode.values()].filter(({ node }) => (this.#changedAt.get(node) ?? 0) > after);
  }
}
