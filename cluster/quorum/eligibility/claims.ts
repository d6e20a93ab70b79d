/** HOT PATH. Index of all nodes' active claims to lead key prefixes. Finds the claim that covers a key. Pure. */
import type { Placement } from '../../placement/placement.js';
import type { Target } from '../../placement/target.js';
import { commonPrefix, commonStart } from '../../ring/key-pattern.js';
import type { NodeId } from '../../ring/ring.js';
import type { ShareScope } from './shares.js';

/** Before protocol 17, every claimed prefix ends with this character. */
export const SEPARATOR = ':';
const WORD_CHARACTER = /[a-z\d\x80-\xff]/i;

/**
 * Returns the common prefix of the keys up to its last colon, or else up to its last whole word: `b_api_` for
 * `b_api_settings` and `b_api_jobs`. Returns '' if there is neither.
 */
export function claimablePrefix(keys: readonly string[]): string {
  const prefix = commonPrefix(keys);
  if (prefix !== '') return prefix;
  let start = commonStart(keys);
  if (keys.some((key) => WORD_CHARACTER.test(key.charAt(start.length))))
    while (WORD_CHARACTER.test(start.slice(-1))) start = start.slice(0, -1);
  return WORD_CHARACTER.test(start) ? start : '';
}

/** Whether a key can begin with both the prefix and one of the `others`. */
export function overlapsAny(prefix: string, others: readonly string[]): boolean {
  return others.some((other) => other.startsWith(prefix) || prefix.startsWith(other));
}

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
  /** Set with a share that does not apply to all keys. */
  readonly scope?: ShareScope | undefined;
}

export interface LiveClaim extends Claim {
  readonly node: NodeId;
}

export class ClaimIndex {
  readonly isEmpty: boolean;
  readonly #byPrefix = new Map<string, LiveClaim[]>();
  /** Each length of a prefix, with the characters that such prefixes end with. The longest comes first. */
  readonly #ends: readonly { readonly length: number; readonly last: string }[];
  /** The prefix that was looked up last. Comparing with it saves hashing a new string. */
  #recent = '';

  constructor(claims: readonly LiveClaim[]) {
    this.isEmpty = claims.length === 0;
    const ends = new Map<number, string>();
    for (const { prefix } of claims) ends.set(prefix.length, (ends.get(prefix.length) ?? '') + prefix.slice(-1));
    this.#ends = Array.from(ends, ([length, last]) => ({ length, last })).sort((a, b) => b.length - a.length);
    for (const claim of claims.toSorted((a, b) => a.number - b.number || (a.node < b.node ? -1 : 1)))
      this.#byPrefix.set(claim.prefix, [...(this.#byPrefix.get(claim.prefix) ?? []), claim]);
  }

  /**
   * Returns the winning claim among those held by the key's primaries: longest matching prefix first, then oldest
   * claim, then lowest node id.
   */
  covering(key: string, placement: Placement): LiveClaim | undefined {
    for (const { length, last } of this.#ends) {
      if (length > key.length || !last.includes(key[length - 1])) continue;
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
