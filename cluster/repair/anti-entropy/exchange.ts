/**
 * One exchange with a peer: compares the trees of all partitions that both nodes write to, and repairs the keys that
 * differ. Only differences are sent.
 */

import type { Pause } from '../../background/pause.js';
import { type Placement, roleAt } from '../../placement/placement.js';
import { StoreError } from '../../ports/store.js';
import { compareCursors, type KeyCursor } from '../../ring/address.js';
import type { NodeId } from '../../ring/ring.js';
import type { Partition } from '../../ring/slots.js';
import type { Peer } from '../../wire/peer.js';
import { compareTrees, type SharedTree } from './comparison.js';
import { ExchangeError, type ExchangeErrorReason } from './exchange-error.js';
import type { ExchangeNode } from './exchange-node.js';
import { type LeafKeys, type LeafPage, readLeafPage } from './leaf-page.js';
import { PAGE_KEYS, RECENT_MS, REPAIR_BYTES, REPAIR_KEYS, URGENT_KEYS_PER_UNIT } from './limits.js';
import { type Difference, differences, type Repaired, repair } from './repair.js';
import { TreePeer } from './tree-peer.js';

/** How many keys an exchange has repaired. */
export interface RepairTotals {
  pushed: number;
  pulled: number;
  /** Keys that could not be repaired. The next exchange tries again. */
  failed: number;
}

export interface ExchangeReport {
  readonly peer: NodeId;
  /** End time, in Unix ms. */
  readonly atMs: number;
  /** By partition. Partitions that could not be compared are missing. */
  readonly partitions: ReadonlyMap<Partition, RepairTotals>;
  /** The trees that could be compared. */
  readonly trees: readonly SharedTree[];
  /** Why the exchange was aborted, or undefined if it completed. */
  readonly fault: ExchangeErrorReason | 'store' | undefined;
}

/**
 * Returns the trees for which both this node and `peer` are a primary or a retiring holder. Receivers are excluded,
 * because rebalancing would send the same rows and ends with its own comparison. `alsoUnbuilt` includes trees that
 * cannot be compared yet.
 */
export function sharedTrees(
  { routes, forest }: ExchangeNode,
  peer: NodeId,
  only?: Partition,
  alsoUnbuilt = false,
): SharedTree[] {
  const shared: SharedTree[] = [];
  for (const n of forest.ns) {
    for (const partition of routes.own(n)) {
      if ((only !== undefined && partition !== only) || !(alsoUnbuilt || forest.isBuilt(partition))) continue;
      const placement = routes.placement(partition, n);
      if (isCompared(placement, placement.ownPosition) && comparedNodes(placement).includes(peer)) {
        shared.push({ n, partition });
      }
    }
  }
  return shared.sort((a, b) => a.partition - b.partition || a.n - b.n);
}

function isCompared(placement: Placement, position: number): boolean {
  const role = position < 0 ? 'fallback' : roleAt(placement, position);
  return role === 'primary' || role === 'retiring';
}

/** The nodes that hold the partition and are sent its puts. */
function comparedNodes(placement: Placement): NodeId[] {
  const { targets, written } = placement;
  return targets.slice(0, written).flatMap(({ id }, position) => (isCompared(placement, position) ? [id] : []));
}

/** The nodes that share trees with this one. */
export function nodesSharingTrees({ routes, forest }: ExchangeNode, only?: Partition): Set<NodeId> {
  const nodes = new Set<NodeId>();
  for (const n of forest.ns) {
    for (const partition of routes.own(n)) {
      if ((only !== undefined && partition !== only) || !forest.isBuilt(partition)) continue;
      const placement = routes.placement(partition, n);
      if (isCompared(placement, placement.ownPosition)) for (const id of comparedNodes(placement)) nodes.add(id);
    }
  }
  return nodes;
}

/** The throttle's charge for reading a page of the tree's keys in an exchange with `peer`. */
export function pageUnits(node: ExchangeNode, { n, partition }: SharedTree, peer: NodeId): number {
  const { forest, routes } = node;
  const keys = Math.min(PAGE_KEYS, forest.keys(partition)) + 1;
  const placement = routes.placement(partition, n);
  const receivers = placement.targets.slice(placement.n, placement.n + placement.receivers);
  const isRefill = placement.n < n && receivers.some((target) => target.id === peer || target.peer === undefined);
  return isRefill || node.isCatchUpWith?.(peer) ? Math.ceil(keys / URGENT_KEYS_PER_UNIT) : keys;
}

export class Exchange {
  readonly #treePeer: TreePeer;
  readonly #recentMs: number;
  readonly #partitions = new Map<Partition, RepairTotals>();
  #trees: readonly SharedTree[] = [];

  /** Local versions younger than `recentMs` are left for a later exchange. Pass 0 to include all. */
  constructor(
    private readonly node: ExchangeNode,
    private readonly peer: Peer,
    private readonly pause: Pause,
    recentMs: number = RECENT_MS,
  ) {
    this.#recentMs = recentMs;
    this.#treePeer = new TreePeer(node, peer, pause);
  }

  /** Exchanges the keys of these trees. Never rejects because of the peer or the store. */
  async run(shared: readonly SharedTree[]): Promise<ExchangeReport> {
    let fault: ExchangeReport['fault'];
    try {
      await this.#run(shared);
    } catch (error) {
      if (error instanceof ExchangeError) fault = error.reason;
      else if (error instanceof StoreError) fault = 'store';
      else throw error;
    }
    const atMs = this.node.world.clock.nowMs();
    return { peer: this.peer.id, atMs, partitions: this.#partitions, trees: this.#trees, fault };
  }

  async #run(shared: readonly SharedTree[]): Promise<void> {
    const { trees, differing } = await compareTrees(this.node.forest, this.#treePeer, shared, this.pause);
    this.#trees = trees;
    for (const { partition } of trees) this.#partitions.set(partition, { pushed: 0, pulled: 0, failed: 0 });
    for (const leaves of differing) await this.#exchangeLeaves(leaves);
  }

  /** Compares and repairs the keys of these leaves in order, one page from each node at a time. */
  async #exchangeLeaves(leaves: LeafKeys): Promise<void> {
    const { hybridClock, replica, forest } = this.node;
    let after: KeyCursor | undefined;
    for (;;) {
      await this.#treePeer.admit(pageUnits(this.node, leaves, this.peer.id));
      const ours = await readLeafPage(replica, forest, leaves, after, undefined);
      const theirs = await this.#treePeer.leafPage(leaves, after, ours.upTo);
      const found = differences(rowsUpTo(ours, theirs.upTo), theirs.rows, hybridClock, this.#recentMs);
      await this.#repair(leaves.partition, found);
      after = theirs.upTo;
      if (after === undefined) return;
    }
  }

  /** Repairs keys in batches limited by count and size. */
  async #repair(partition: Partition, found: readonly Difference[]): Promise<void> {
    let slice: Difference[] = [];
    let bytes = 0;
    for (const [i, difference] of found.entries()) {
      slice.push(difference);
      bytes += difference.bytes;
      if (slice.length < REPAIR_KEYS && bytes < REPAIR_BYTES && i < found.length - 1) continue;
      await this.#treePeer.admit(slice.length);
      const outcomes = await Promise.all(slice.map((each) => repair(this.node, this.peer, partition, each)));
      for (const outcome of outcomes) this.#count(partition, outcome);
      if (!this.peer.reachable()) throw new ExchangeError('unreachable');
      slice = [];
      bytes = 0;
    }
  }

  #count(partition: Partition, outcome: Repaired): void {
    const totals = this.#partitions.get(partition);
    if (totals === undefined || outcome === 'nothing to do') return;
    totals[outcome]++;
    const { counters } = this.node;
    if (outcome === 'pushed') counters.exchange_keys_pushed++;
    else if (outcome === 'pulled') counters.exchange_keys_pulled++;
  }
}

/** Drops the rows past the end of the peer's page. They are compared with its next page. */
function rowsUpTo({ rows }: LeafPage, upTo: KeyCursor | undefined): LeafPage['rows'] {
  return upTo === undefined ? rows : rows.filter((row) => compareCursors(row, upTo) <= 0);
}
