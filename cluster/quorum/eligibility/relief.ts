/**
 * Chained declustering (Hsiao and DeWitt, 1990). Under neighbour placement, two nodes take over all partitions of a
 * failed leader. They and their next neighbours therefore reduce their shares, which passes partitions along the cycle:
 *
 * ```
 *   cycle             a     b     c     d     e     f     g
 *   after d fails     1     1    1.5    -    1.5    1     1
 *   with relief      1.17  1.17  1.17   -   1.17  1.17  1.17
 * ```
 *
 * Each node decides for itself and announces its share, so nodes need not agree. Pure.
 */
import type { NodeId, Ring } from '../../ring/ring.js';
import type { Partition } from '../../ring/slots.js';
import type { EligibilityTable } from './eligibility-table.js';
import { RELIEF } from './limits.js';
import { isInShare } from './shares.js';

type Shares = ReadonlyMap<NodeId, number | undefined>;

/** Decides this node's share while other nodes are absent. */
export class Relief {
  /** Since when each node has been ineligible, or has been taking its partitions back. */
  readonly #absentSinceMs = new Map<NodeId, number>();
  #last: { readonly ring: Ring; readonly absent: string; readonly share: number | undefined } | undefined;

  /** `n` is that of the default keyspace. */
  constructor(
    private readonly self: NodeId,
    private readonly n: number,
    private readonly routes: { readonly ring: Ring },
    private readonly table: Pick<EligibilityTable, 'isEligible' | 'shareOf'>,
  ) {}

  /** Call periodically, with the monotonic time. Undefined stands for the full share. */
  shareAt(nowMs: number): number | undefined {
    const { ring } = this.routes;
    const absent = (ring.cycle ?? []).filter((id) => this.#absenceMs(id, nowMs) >= RELIEF.afterMs);
    if (this.#last?.ring !== ring || this.#last.absent !== absent.join()) {
      this.#last = { ring, absent: absent.join(), share: reliefShares(ring, this.n, new Set(absent)).get(this.self) };
    }
    return this.#last.share;
  }

  #absenceMs(id: NodeId, nowMs: number): number {
    const sinceMs = this.#absentSinceMs.get(id);
    const isReturning = sinceMs !== undefined && (this.table.shareOf(id) ?? RELIEF.untilShare) < RELIEF.untilShare;
    if (this.table.isEligible(id) && !isReturning) {
      this.#absentSinceMs.delete(id);
      return 0;
    }
    if (sinceMs === undefined) this.#absentSinceMs.set(id, nowMs);
    return nowMs - (sinceMs ?? nowMs);
  }
}

/**
 * The shares that leave the busiest node the least load. The near nodes take over from an absent one, and the far nodes
 * from those. A node's share includes all smaller shares, so it passes on what the next node's share has more.
 */
export function reliefShares(ring: Ring, n: number, absent: ReadonlySet<NodeId>): Shares {
  if (absent.size === 0) return new Map();
  const lists = ring.owners.map((_, at) => ring.firstOf(at as Partition, n).filter((id) => !absent.has(id)));
  const near = new Set(lists.flatMap(([leader], at) => (absent.has(ring.owners[at]) ? (leader ?? []) : [])));
  const far = new Set(lists.flatMap(([leader, next]) => (near.has(leader) && !near.has(next) ? (next ?? []) : [])));
  const tokens = new Map<NodeId, number>();
  for (const owner of ring.owners) tokens.set(owner, (tokens.get(owner) ?? 0) + 1);
  const touched = [...lists.entries()].filter(([, [leader]]) => near.has(leader) || far.has(leader));
  /** The most partitions that a node leads, per token that it owns. */
  const peakOf = (shares: Shares): number => {
    const led = new Map<NodeId, number>();
    for (const [at, list] of touched) {
      const leader = list.find((id) => isInShare(at as Partition, shares.get(id))) ?? list[0];
      const untouched = near.has(leader) || far.has(leader) ? 0 : (tokens.get(leader) ?? 0);
      led.set(leader, (led.get(leader) ?? untouched) + 1);
    }
    return Math.max(0, ...Array.from(led, ([id, count]) => count / (tokens.get(id) ?? 1)));
  };
  let best: Shares = new Map();
  let peakMax = peakOf(best) - RELIEF.gainMin;
  const consider = (shares: Shares): void => {
    const peak = peakOf(shares);
    if (peak < peakMax) [best, peakMax] = [shares, peak];
  };
  for (const [at, ofNear] of RELIEF.shares.entries()) {
    for (const ofFar of [undefined, ...RELIEF.shares.slice(0, at)]) {
      consider(new Map([...near, ...far].map((id) => [id, near.has(id) ? ofNear : ofFar])));
    }
  }
  // The partitions of a node fall unevenly into the parts of a share, so each node may do better with another one.
  for (const id of best.size === 0 || best.size > RELIEF.refinedNodesMax ? [] : [...far, ...near]) {
    for (const share of [undefined, ...RELIEF.shares]) consider(new Map(best).set(id, share));
  }
  return best;
}
