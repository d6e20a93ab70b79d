/**
 * Hinted handoff (Dynamo §4.6): remembers which nodes have missed writes of which keys, and delivers them. A hint is
 * only a reference; the object is in this node's replica like any other.
 */

import { Pause } from '../../background/pause.js';
import type { BackgroundTask } from '../../background/task.js';
import { StoreError } from '../../ports/store.js';
import type { Timer } from '../../ports/timers.js';
import type { HintKeeper } from '../../quorum/dependencies.js';
import type { Address } from '../../ring/address.js';
import type { NodeId } from '../../ring/ring.js';
import { BUFFER, type Durability, STORED, type StoreResult, type WriteWaiter } from '../../storage/replica/replica.js';
import type { Peer } from '../../wire/peer.js';
import { DropWarning } from './drop-warning.js';
import { FallbackCleanup } from './fallback-cleanup.js';
import type { HandoffNode } from './handoff-node.js';
import { type DeliveryOwner, HintDelivery } from './hint-delivery.js';
import { Hint, HintIndex, type HintTotals } from './hint-index.js';
import { HintRows } from './hint-rows.js';
import {
  EXPIRY_PERIOD_MAX_MS,
  EXPIRY_PERIOD_MIN_MS,
  EXPIRY_SCANS_PER_WINDOW,
  EXPIRY_SLICE_HINTS,
  RETRY_MAX_MS,
  WAKE_PERIOD_MS,
} from './limits.js';

export interface HintOptions {
  /** Memory limit for hints. */
  readonly bytesMax: number;
  /** Hints older than this are dropped. */
  readonly windowMs: number;
}

/** The hints for one node. */
export interface PendingHints extends HintTotals {
  /** Whether a delivery to the node is in progress. */
  readonly delivering: boolean;
}

const NO_FIELDS = {};
const FULL = 'hint memory is full: new hints are dropped, and anti-entropy must repair those writes';
const NO_WAITER: WriteWaiter = { stored: () => undefined };

export class HintedHandoff implements HintKeeper, BackgroundTask, DeliveryOwner {
  readonly #node: HandoffNode;
  readonly #windowMs: number;
  readonly #index: HintIndex;
  readonly #rows: HintRows;
  readonly #cleanup: FallbackCleanup;
  readonly #deliveries = new Map<NodeId, HintDelivery>();
  readonly #expiryPause: Pause;
  readonly #fullWarning: DropWarning;
  readonly #expiredWarning: DropWarning;
  readonly #loops: Promise<void>[] = [];
  /** Resolves when the hints for nodes that have left are removed. */
  #ending: Promise<unknown> = Promise.resolve();
  #wakeTimer: Timer | undefined;
  #loaded = false;
  #stopped = false;

  constructor(node: HandoffNode, options: HintOptions) {
    this.#node = node;
    this.#windowMs = options.windowMs;
    this.#index = new HintIndex(options.bytesMax);
    this.#rows = new HintRows(node.world, node.store);
    this.#cleanup = new FallbackCleanup(node, (address) => this.#index.isHinted(address));
    this.#expiryPause = new Pause(node.world.timers);
    this.#fullWarning = new DropWarning(node.world, FULL);
    this.#expiredWarning = new DropWarning(node.world, 'hints were dropped: older than the window');
  }

  /** The number of hints, and their memory use. */
  get count(): number {
    return this.#index.count;
  }

  get bytes(): number {
    return this.#index.bytes;
  }

  /**
   * Whether the persisted hints have been loaded. Until then, no hints are delivered and no fallback copies are
   * removed.
   */
  get loaded(): boolean {
    return this.#loaded;
  }

  /** Returns the number of hints for `target`, or undefined until stored hints are loaded. */
  hintCountFor(target: NodeId): number | undefined {
    return this.#loaded ? this.#index.countOf(target) : undefined;
  }

  missedElements(target: NodeId, owner: Address): readonly Address[] {
    const { db, key } = owner.element('');
    const missed: Address[] = [];
    for (const { address } of this.#index.of(target)) {
      if (address.db === db && address.key.startsWith(key)) missed.push(address);
    }
    return missed;
  }

  isHinted(address: Address): boolean {
    return this.#index.isHinted(address);
  }

  /** Whether the key is hinted for a reachable node, so that a copy may be on its way. */
  mayBeDelivering(address: Address): boolean {
    return this.count > 0 && this.#index.ofKey(address).some(({ target }) => this.#node.peers.get(target)?.reachable());
  }

  /** Drops the hints of a key that has been reaped. */
  forget(address: Address): void {
    for (const hint of this.#index.ofKey(address)) this.gone(hint);
  }

  note(target: NodeId, address: Address): void {
    this.keep(target, address, BUFFER, NO_WAITER);
  }

  keep(target: NodeId, address: Address, durability: Durability, waiter: WriteWaiter): StoreResult {
    const { counters, hybridClock, peers } = this.#node;
    let hint = this.#index.find(target, address);
    if (hint === undefined) {
      const peer = peers.get(target);
      if (peer === undefined) {
        counters.hints_dropped_stranger++;
        return STORED;
      }
      // The peer's own id, so that all of its hints share one string.
      hint = new Hint(peer.id, address, hybridClock.nowMs());
      if (!this.#index.add(hint)) {
        this.#droppedFull();
        return STORED;
      }
      counters.hints_kept++;
    }
    hint.version++;
    // Only a restart reads the rows, and a store in memory does not survive one.
    if (this.#node.replica.storeMemory !== undefined) return STORED;
    return this.#rows.put(hint, durability, waiter);
  }

  /**
   * Called while this node leaves the cluster. Drops the hints for unreachable nodes, since other replicas have the
   * objects, and returns their count.
   */
  dropUnreachable(): number {
    let dropped = 0;
    for (const hint of this.#index.all()) {
      if (this.#node.peers.get(hint.target)?.reachable() !== true && this.#remove(hint)) dropped++;
    }
    this.#node.counters.hints_dropped_leaving += dropped;
    return dropped;
  }

  /** Returns the pending hints per target node. Scans all hints. */
  byTarget(): PendingHints[] {
    return this.#index.totals().map((totals) => ({
      ...totals,
      delivering: this.#deliveries.get(totals.target)?.delivering === true,
    }));
  }

  start(): void {
    this.#node.peers.onAdded((peer) => this.#added(peer));
    this.#node.peers.onRemoved((peer) => this.#removed(peer));
    this.#loops.push(this.#run());
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    this.#wakeTimer?.stop();
    this.#expiryPause.stop();
    this.#cleanup.stop();
    await Promise.all([...this.#deliveries.values()].map((delivery) => delivery.stop()));
    await this.#ending;
    await Promise.all(this.#loops);
    await this.#rows.stop();
  }

  delivered(hint: Hint, fingerprint: number): void {
    if (!this.#remove(hint)) return;
    this.#node.counters.hints_delivered++;
    this.#cleanup.remove(hint.address, fingerprint);
  }

  gone(hint: Hint): void {
    if (this.#remove(hint)) this.#node.counters.hints_dropped_gone++;
  }

  async #run(): Promise<void> {
    await this.#load();
    if (this.#stopped) return;
    this.#loaded = true;
    const { count, bytes } = this.#index;
    if (count > 0) this.#node.world.log.info({ count, bytes }, 'loaded hints from an earlier run');
    this.#wakeTimer = this.#node.world.timers.every(WAKE_PERIOD_MS, () => this.#wakeAll());
    this.#wakeAll();
    const periodMs = Math.max(
      EXPIRY_PERIOD_MIN_MS,
      Math.min(EXPIRY_PERIOD_MAX_MS, this.#windowMs / EXPIRY_SCANS_PER_WINDOW),
    );
    while (await this.#expiryPause.sleep(periodMs)) await this.#expire();
  }

  #added(peer: Peer): void {
    const delivery = new HintDelivery(this.#node, this.#index, peer, this);
    this.#deliveries.set(peer.id, delivery);
    peer.onReachableChange((reachable) => {
      if (reachable && this.#loaded) delivery.reachable();
    });
  }

  #removed(peer: Peer): void {
    const delivery = this.#deliveries.get(peer.id);
    // If the peer was replaced by a new link to the same node, keep the new link's delivery.
    if (this.#node.peers.get(peer.id) === undefined) this.#deliveries.delete(peer.id);
    this.#ending = Promise.all([this.#ending, delivery?.stop(), this.#dropForRemovedNode(peer.id)]);
  }

  /**
   * Drops the hints for a node that has left the cluster. The orphan sweep handles the objects that they referred to.
   */
  async #dropForRemovedNode(target: NodeId): Promise<void> {
    let dropped = 0;
    for (const hint of this.#index.of(target)) {
      if (this.#node.peers.get(target) !== undefined || this.#stopped) break;
      if (this.#remove(hint)) dropped++;
      if (dropped % EXPIRY_SLICE_HINTS === 0 && !(await this.#node.throttle.admit('hints', 1))) break;
    }
    if (dropped === 0) return;
    this.#node.counters.hints_dropped_stranger += dropped;
    this.#node.world.log.warn({ node: target, dropped }, 'hints were dropped: their target node has left the cluster');
  }

  #wakeAll(): void {
    if (this.#index.count > 0) for (const delivery of this.#deliveries.values()) delivery.wake();
  }

  async #load(): Promise<void> {
    while (!this.#stopped) {
      try {
        await this.#rows.load((hints) => this.#restore(hints));
        return;
      } catch (error) {
        if (!(error instanceof StoreError)) throw error;
        this.#node.world.log.error({ reason: error.message }, 'hints could not be read');
        await this.#expiryPause.sleep(RETRY_MAX_MS);
      }
    }
  }

  #restore(hints: readonly Hint[]): void {
    for (const hint of hints) {
      const { target, address, sinceMs } = hint;
      if (this.#index.find(target, address) !== undefined) continue;
      if (this.#node.peers.get(target) === undefined) this.#node.counters.hints_dropped_stranger++;
      // After a long downtime of this node, an old hint could resurrect a key whose tombstone has been reaped.
      else if (this.#isOld(sinceMs)) this.#node.counters.hints_dropped_old++;
      else if (this.#index.add(hint)) continue;
      else this.#droppedFull();
      this.#rows.delete(hint);
    }
  }

  /** Drops the hints older than the hint window. The orphan sweep handles objects that are left without a hint. */
  async #expire(): Promise<void> {
    let checked = 0;
    let dropped = 0;
    for (const hint of this.#index.all()) {
      if (this.#isOld(hint.sinceMs) && this.#remove(hint)) dropped++;
      if (++checked % EXPIRY_SLICE_HINTS === 0 && !(await this.#node.throttle.admit('hints', 1))) break;
    }
    this.#node.counters.hints_dropped_old += dropped;
    this.#expiredWarning.add(dropped, { windowMs: this.#windowMs });
    this.#fullWarning.add(0, NO_FIELDS);
  }

  #isOld(sinceMs: number): boolean {
    const { hybridClock } = this.#node;
    return hybridClock.spanMs(sinceMs, hybridClock.nowMs()) > this.#windowMs;
  }

  #remove(hint: Hint): boolean {
    const held = this.#index.remove(hint);
    if (held) this.#rows.delete(hint);
    return held;
  }

  #droppedFull(): void {
    this.#node.counters.hints_dropped_full++;
    this.#fullWarning.add(1, NO_FIELDS);
  }
}
