/**
 * A node's share of its partitions (see `README.md`). A node that starts under load raises its share step by step,
 * because its cache is empty and V8 has not compiled its code yet. Pure.
 */
import type { KeyspaceRow } from '../../placement/keyspaces/keyspaces.js';
import type { Partition } from '../../ring/slots.js';
import { RELIEF, SHARE, STALL_CHECK_MS } from './limits.js';

const GOLDEN_RATIO = 0x9e3779b1;

/** HOT PATH. Whether a node with this share wants to lead the partition. No share stands for the full one. */
export function isInShare(partition: Partition, share: number | undefined): boolean {
  // Multiplicative hashing, so that the parts do not line up with the order in which the ring deals out partitions.
  return share === undefined || ((Math.imul(partition, GOLDEN_RATIO) >>> 0) / 2 ** 32) * SHARE.parts < share;
}

/** HOT PATH. Whether a node with this share takes any work. It may be passing on partitions (`relief.ts`). */
export function isHealthyShare(share: number | undefined): boolean {
  return share === undefined || RELIEF.shares.some((each) => each === share);
}

/**
 * The keyspaces of a node, longest prefix first, and whether its share applies to each. The node announces them with
 * its share, so that all nodes agree on the leaders even while their configurations differ.
 */
export type ShareScope = readonly { readonly prefix: string; readonly applies: boolean }[];

/**
 * A share applies where R + W > N, so that a new leader sees earlier writes, except under the `excluded` prefixes.
 * Undefined if it applies everywhere.
 */
export function shareScopeOf(rows: readonly KeyspaceRow[], excluded: readonly string[]): ShareScope | undefined {
  const scope = [
    ...excluded.map((prefix) => ({ prefix, applies: false })),
    ...rows.flatMap(({ prefix, n, r, w }) => (excluded.includes(prefix) ? [] : { prefix, applies: r + w > n })),
  ].sort((one, other) => other.prefix.length - one.prefix.length);
  return scope.every(({ applies }) => applies) ? undefined : scope;
}

/** HOT PATH. Whether a share with this scope applies to the key (binary string). */
export function isInScope(key: string, scope: ShareScope): boolean {
  for (const { prefix, applies } of scope) if (key.startsWith(prefix)) return applies;
  return true;
}

/** Decides when a starting node's share grows. */
export class ShareRamp {
  #step = 0;
  #stepMs: number;
  #checkedMs: number;
  /** When the node last fell behind. */
  #lateMs: number;

  /** Times are monotonic. */
  constructor(startMs: number) {
    this.#stepMs = this.#checkedMs = this.#lateMs = startMs;
  }

  /** Undefined once the node has its full share. */
  get share(): number | undefined {
    return SHARE.steps[this.#step];
  }

  /** Call every `STALL_CHECK_MS`. Returns whether the share has grown. */
  advance(nowMs: number, isCaughtUp: boolean): boolean {
    if (nowMs - this.#checkedMs > STALL_CHECK_MS + SHARE.lateMs) this.#lateMs = nowMs;
    this.#checkedMs = nowMs;
    const keepsUp = nowMs - this.#lateMs >= SHARE.stepMs;
    const stepMs = keepsUp ? SHARE.stepMs : SHARE.stepMsMax;
    const waitMs = this.#step > 0 || isCaughtUp ? stepMs : SHARE.catchUpMsMax;
    if (this.share === undefined || nowMs - this.#stepMs < waitMs) return false;
    this.#step++;
    this.#stepMs = nowMs;
    return true;
  }
}
