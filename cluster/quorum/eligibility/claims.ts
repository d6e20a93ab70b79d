/** HOT PATH. Index of all nodes' active claims to lead key prefixes. Finds the claim that covers a key. Pure. */
import type { Placement } from '../../placement/placement.js';
import type { Target } from '../../placement/target.js';
import type { NodeId } from '../../ring/ring.js';
import type { ShareScope } from './shares.js';

/** Every claimed prefix ends with this character. */
export const SEPARATOR = ':';

export interface Claim {
  /** Binary string. It applies to all databases. */
  readonly prefix: string;
  /** The hybrid time at which the claim was made. */
  readonly number: number;
}

/** All claims of one node. A higher version replaces a lower one. */
export interface ClaimList {
  readonly version: number;
  readonly list: readonly Claim[];
  /** Set while the node leads only a part of its partitions (`shares.ts`). */
  readonly share?: number | undefined;
  /** Set with a share that does not apply to all keys. It is the same throughout an epoch. */
  readonly scope?: ShareScope | undefined;
}

export interface LiveClaim extends Claim {
  readonly node: NodeId;
}

export class ClaimIndex {
  readonly isEmpty: boolean;
  readonly #byPrefix = new Map<string, LiveClaim[]>();
  readonly #lengths: readonly number[];
  /** The prefix that was looked up last. Comparing with it saves hashing a new string. */
  #recent = '';

  constructor(claims: readonly LiveClaim[]) {
    this.isEmpty = claims.length === 0;
    this.#lengths = [...new Set(claims.map(({ prefix }) => prefix.length))].sort((a, b) => b - a);
    for (const claim of claims.toSorted((a, b) => a.number - b.number || (a.node < b.node ? -1 : 1)))
      this.#byPrefix.set(claim.prefix, [...(this.#byPrefix.get(claim.prefix) ?? []), claim]);
  }

  /**
   * Returns the winning claim among those held by the key's primaries: longest matching prefix first, then oldest
   * claim, then lowest node id.
   */
  covering(key: string, placement: Placement): LiveClaim | undefined {
    for (const length of this.#lengths) {
      if (length > key.length || key[length - 1] !== SEPARATOR) continue;
      if (this.#recent.length !== length || !key.startsWith(this.#recent)) this.#recent = key.slice(0, length);
      const claims = this.#byPrefix.get(this.#recent);
      if (claims === undefined) continue;
      this.#recent = claims[0].prefix;
      for (const claim of claims) if (primaryOf(placement, claim.node) !== undefined) return claim;
    }
    return undefined;
  }
}

export function primaryOf({ targets, n }: Placement, node: NodeId): Target | undefined {
  for (let position = 0; position < n; position++) if (targets[position].id === node) return targets[position];
  return undefined;
}
