/**
 * The leader eligibility of all known nodes. A node declares itself eligible with an increasing epoch number, and a
 * revocation names the epoch that it ends. Late or duplicate messages therefore have no effect. Pure.
 */
import type { NodeId } from '../../ring/ring.js';
import type { ClaimList, LiveClaim } from './claims.js';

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

  /** Whether the node has announced itself, and has not caught up since. */
  isKnownToLag(node: NodeId): boolean {
    return this.of(node).epoch > 0 && !this.isCaughtUp(node);
  }

  eligible(): Eligibility[] {
    return [...this.#byNode.values()].filter(({ node }) => this.isEligible(node));
  }

  /** Whether the update has a later epoch, revocation, share or list of claims than the table. */
  changesLeaders(update: EligibilityUpdate): boolean {
    const known = this.of(update.node);
    return hasLaterClaims(update, known) || (update.revoked ?? 0) > known.revoked;
  }

  /** Merges an update about a node under sequence number `at`. Returns whether anything changed. */
  merge(update: EligibilityUpdate, at = 1): boolean {
    const { node, epoch, revoked, caughtUp } = { ...UNKNOWN, ...update };
    const known = this.of(node);
    if (!this.changesLeaders(update) && caughtUp <= known.caughtUp) return false;
    const { claims } = hasLaterClaims(update, known) ? update : known;
    this.#byNode.set(node, {
      node,
      epoch: Math.max(epoch, known.epoch),
      revoked: Math.max(revoked, known.revoked),
      caughtUp: Math.max(caughtUp, known.caughtUp),
      ...(claims && { claims }),
    });
    this.#changedAt.set(node, at);
    return true;
  }

  /** HOT PATH. Undefined for a full share. */
  shareOf(node: NodeId): number | undefined {
    return this.#byNode.get(node)?.claims?.share;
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

/** Claims end with their epoch, so a later epoch replaces them too. */
function hasLaterClaims({ epoch = 0, claims }: EligibilityUpdate, known: Eligibility): boolean {
  return (epoch - known.epoch || (claims?.version ?? 0) - (known.claims?.version ?? 0)) > 0;
}
