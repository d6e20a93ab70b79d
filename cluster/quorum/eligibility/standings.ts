/**
 * Who is *in*, of all nodes that this one has heard of. A node says "in" of itself, each time with a higher number. Others say "out", with
 * the number of the "in" that this ends. So whatever comes late, or twice, changes nothing. Pure.
 */
import type { NodeId } from '../../ring/ring.js';
import type { ClaimList, LiveClaim } from './claims.js';

export interface Standing {
  readonly node: NodeId;
  /** The number of its last "in"; 0: none is known. */
  readonly in: number;
  /** The last "in" that has been ended. */
  readonly out: number;
  /** Since which "in" it has missed nothing: it has what was written before that too. */
  readonly whole: number;
  /** Its prefix claims, which end with this "in". */
  readonly claims?: ClaimList | undefined;
}

/** What somebody says of a node. What is missing has not changed. */
export type Said = Partial<Standing> & Pick<Standing, 'node'>;

/** What is known of a node of which nothing was said. */
const UNKNOWN = { in: 0, out: 0, whole: 0 };

export class Standings {
  readonly #byNode = new Map<NodeId, Standing>();
  /** At which news of this node each was changed last. */
  readonly #changedAt = new Map<NodeId, number>();

  isIn(node: NodeId): boolean {
    const standing = this.#byNode.get(node);
    return standing !== undefined && standing.in > standing.out;
  }

  /** Whether somebody has said so, and it has not come in since. */
  isOut(node: NodeId): boolean {
    const { in: last, out } = this.of(node);
    return out > 0 && out >= last;
  }

  of(node: NodeId): Standing {
    return this.#byNode.get(node) ?? { node, ...UNKNOWN };
  }

  /** Whether it is in, and has missed nothing that was acknowledged. */
  isWhole(node: NodeId): boolean {
    const { in: last, out, whole } = this.of(node);
    return last > out && whole === last;
  }

  /** Merges a report on a node as update number `at`, and returns what has changed. Claims count as eligibility. */
  take({ node, ...said }: Said, at = 1): 'who is in' | 'who is whole' | undefined {
    const known = this.of(node);
    const { in: last, out, whole } = { ...UNKNOWN, ...said };
    const isLater = (last - known.in || (said.claims?.version ?? 0) - (known.claims?.version ?? 0)) > 0;
    const { claims } = isLater ? said : known;
    const isOfIn = isLater || out > known.out;
    if (!isOfIn && whole <= known.whole) return undefined;
    const [nextIn, nextOut, nextWhole] = [
      Math.max(last, known.in),
      Math.max(out, known.out),
      Math.max(whole, known.whole),
    ];
    this.#byNode.set(node, { node, in: nextIn, out: nextOut, whole: nextWhole, ...(claims && { claims }) });
    this.#changedAt.set(node, at);
    return isOfIn ? 'who is in' : 'who is whole';
  }

  /** The claims of a node, if it is eligible. */
  claimsOf(node: NodeId): LiveClaim[] {
    return this.isIn(node) ? (this.of(node).claims?.list ?? []).map((claim) => ({ ...claim, node })) : [];
  }

  /** What has changed since the news with the number `after`. */
  changedSince(after: number): Standing[] {
    return [...this.#byNode.values()].filter(({ node }) => (this.#changedAt.get(node) ?? 0) > after);
  }
}
