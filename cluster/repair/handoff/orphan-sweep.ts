/**
 * Finds orphans: objects that this node neither owns nor has a hint for. They arise when a hint is dropped, or the node
 * crashes between storing an object and its hint. The sweep hands them off to their primaries, slowly and one partition
 * at a time (`orphan-handoff.ts`).
 */
import { BackgroundLoop } from '../../background/loop.js';
import { chunksByBytes } from '../../bytes/chunks.js';
import type { QuorumChanges } from '../../placement/keyspaces/quorum-changes.js';
import { StoreError } from '../../ports/store.js';
import type { Address } from '../../ring/address.js';
import type { NodeId } from '../../ring/ring.js';
import type { Partition } from '../../ring/slots.js';
import { FallbackCleanup } from './fallback-cleanup.js';
import { type HandoffNode, ownsKey } from './handoff-node.js';
import type { HintedHandoff } from './hinted-handoff.js';
import {
  AWAITED_SWEEP,
  SWEEP_BYTES_MAX,
  SWEEP_IDLE_MS,
  SWEEP_ORPHANS,
  SWEEP_PAUSE_MS,
  SWEEP_PAUSE_PER_ROW_MS,
} from './limits.js';
import { OrphanHandoff } from './orphan-handoff.js';

/** What the sweep has done for a node since it became reachable. */
interface Progress {
  /** The first call of `mayHoldFor`. Earlier sweeps skipped the node's hinted rows. */
  readonly askedUs: number;
  /** That of `QuorumChanges`. A node with another N may have written new orphans since. */
  readonly version: number;
  /** The partitions whose orphans the node has. */
  readonly delivered: Set<Partition>;
}

export class OrphanSweep extends BackgroundLoop {
  readonly #cleanup: FallbackCleanup;
  readonly #isCleared: (partition: Partition, n: number) => boolean;
  readonly #handoff: OrphanHandoff;
  readonly #progress = new Map<NodeId, Progress>();
  /** The Ns of the keyspaces that a catch-up waits for. Without fallbacks, or with W = 1, it does not. */
  readonly #catchUpNs: readonly number[];
  #awaitedUntilUs = 0;
  #next = 0;

  /**
   * `graceMs` is the tombstone grace period. `isCleared` reports whether rebalancing is already removing the
   * partition's keys with this N.
   */
  constructor(
    private readonly node: HandoffNode,
    private readonly hints: HintedHandoff,
    graceMs: number,
    private readonly changes: Pick<QuorumChanges, 'isActive' | 'version'>,
    isCleared: (partition: Partition, n: number) => boolean = () => false,
  ) {
    super(node.world.timers);
    this.#isCleared = isCleared;
    this.#catchUpNs = node.keyspaces.rows().flatMap(({ n, w, sloppy }) => (sloppy && w > 1 ? n : []));
    this.#cleanup = new FallbackCleanup(node, (address) => hints.isHinted(address));
    this.#handoff = new OrphanHandoff(node, this.#cleanup, graceMs);
  }

  override stop(): Promise<void> {
    this.#cleanup.stop();
    return super.stop();
  }

  /** Whether a copy of the key may be on its way to the primaries. */
  isHandingOff(address: Address): boolean {
    return this.#handoff.isInFlight(address);
  }

  /** Call once a node has no hints here. Returns whether it may still lack orphans. The sweep then hurries. */
  mayHoldFor(id: NodeId): boolean {
    const { peers, replica, routes, world } = this.node;
    const peer = peers.get(id);
    const nowUs = world.clock.monotonicUs();
    let progress = this.#progress.get(id);
    const { version } = this.changes;
    if (progress?.version !== version || !peer?.reachable() || progress.askedUs < nowUs - peer.view().forMs * 1000)
      progress = { askedUs: nowUs, version, delivered: new Set() };
    if (peer !== undefined) this.#progress.set(id, progress);
    const belongsThere = (partition: Partition, n: number): boolean =>
      !routes.isOwn(partition, n) &&
      routes
        .placement(partition, n)
        .targets.slice(0, n)
        .some((target) => target.id === id);
    for (let partition = 0 as Partition; partition < routes.partitionCount; partition++) {
      if (replica.counts.isEmpty(partition) || progress.delivered.has(partition)) continue;
      if (!this.#awaitedNs.some((n) => belongsThere(partition, n))) continue;
      if (peer?.reachable() === true) this.#hurry(nowUs);
      return true;
    }
    return false;
  }

  /** A fill waits for the orphans of all keyspaces. */
  get #awaitedNs(): readonly number[] {
    return this.changes.isActive ? this.node.keyspaces.ns : this.#catchUpNs;
  }

  get #isAwaited(): boolean {
    return this.node.world.clock.monotonicUs() < this.#awaitedUntilUs;
  }

  #hurry(nowUs: number): void {
    if (!this.#isAwaited) this.pause.wake();
    this.#awaitedUntilUs = nowUs + AWAITED_SWEEP.forMs * 1000;
  }

  protected async run(): Promise<void> {
    let pauseMs = SWEEP_PAUSE_MS;
    while (await this.pause.sleep(this.#isAwaited ? AWAITED_SWEEP.pauseMs : pauseMs)) {
      pauseMs = SWEEP_PAUSE_MS;
      // Wait until hints are loaded, and do not compete with the warm-up after a start unless a catch-up waits.
      if (!this.hints.loaded || !(this.node.replica.warm || this.#isAwaited)) continue;
      const { partition, skipped } = this.#nextForeign();
      pauseMs = Math.min(SWEEP_IDLE_MS, SWEEP_PAUSE_MS * (skipped + 1));
      if (partition === undefined) continue;
      try {
        const rows = await this.#sweep(partition);
        // Slow down in proportion to the rows read: during a long peer outage most have hints, and scanning them is
        // wasted work.
        pauseMs += rows * SWEEP_PAUSE_PER_ROW_MS;
      } catch (error) {
        if (!(error instanceof StoreError)) throw error;
        this.node.world.log.error({ partition, reason: error.message }, 'a partition could not be swept for orphans');
      }
    }
  }

  /**
   * Returns the next partition with keys that may belong to other nodes, if any, and the number of empty partitions
   * skipped.
   */
  #nextForeign(): { readonly partition: Partition | undefined; readonly skipped: number } {
    const { keyspaces, replica, routes } = this.node;
    let skipped = 0;
    for (let checked = 0; checked < routes.partitionCount; checked++) {
      const partition = this.#next as Partition;
      this.#next = (this.#next + 1) % routes.partitionCount;
      if ((this.#isAwaited ? this.#awaitedNs : keyspaces.ns).every((n) => routes.isOwn(partition, n))) continue;
      if (!replica.counts.isEmpty(partition)) return { partition, skipped };
      skipped++;
    }
    return { partition: undefined, skipped };
  }

  /** Returns how many rows it has read. */
  async #sweep(partition: Partition): Promise<number> {
    const { throttle, keyspaces, replica } = this.node;
    const served = new Map(this.#progress);
    let checked = 0;
    await replica.scans.scanPartition(partition, async (rows) => {
      checked += rows.length;
      if (!this.#isAwaited && !(await throttle.admit('hints', rows.length))) return false;
      const orphans = rows
        .filter(({ address }) => !ownsKey(this.node, address) && !this.hints.isHinted(address))
        .filter(({ address }) => this.changes.isActive || !this.#isCleared(partition, keyspaces.ofRow(address).n));
      for (const batch of chunksByBytes(orphans, ({ record }) => record.length, SWEEP_BYTES_MAX, SWEEP_ORPHANS)) {
        if (!(await throttle.admit('hints', batch.length)) || this.pause.isStopped) return false;
        const lacking = await Promise.all(batch.map((orphan) => this.#handoff.handOff(orphan, this.#isAwaited)));
        for (const id of lacking.flat()) served.delete(id);
      }
      return !this.pause.isStopped;
    });
    if (!this.pause.isStopped) for (const { delivered } of served.values()) delivered.add(partition);
    return checked;
  }
}
