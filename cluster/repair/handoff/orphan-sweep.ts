/**
 * Finds orphans: copies at this node, which is no primary of their key, without a hint. They remain if a hint was
 * dropped, or if the node died between storing an object and its hint. Hands them to the primaries of the key, slowly,
 * one partition at a time (`orphan-hand-over.ts`).
 */
import { BackgroundLoop } from '../../background/loop.js';
import { inPartsOfBytes } from '../../bytes/in-parts.js';
import { StoreError } from '../../ports/store.js';
import type { Address } from '../../ring/address.js';
import type { Partition } from '../../ring/slots.js';
import { Departures } from './departures.js';
import { type HandoffNode, ownsKey } from './handoff-node.js';
import type { Hints } from './hints.js';
import { SWEEP_BYTES_MAX, SWEEP_ORPHANS, SWEEP_PAUSE_A_ROW_MS, SWEEP_PAUSE_MS, SWEEP_REST_MS } from './limits.js';
import { OrphanHandOver } from './orphan-hand-over.js';

export class OrphanSweep extends BackgroundLoop {
  readonly #departures: Departures;
  readonly #isCleared: (partition: Partition, n: number) => boolean;
  readonly #handOver: OrphanHandOver;
  #next = 0;

  /**
   * `graceMs`: how long tombstones are remembered. `isCleared`: whether all keys of the partition with this N are being
   * removed anyway.
   */
  constructor(
    private readonly node: HandoffNode,
    private readonly hints: Hints,
    graceMs: number,
    isCleared: (partition: Partition, n: number) => boolean = () => false,
  ) {
    super(node.world.timers);
    this.#isCleared = isCleared;
    this.#departures = new Departures(node, (address) => hints.isHinted(address));
    this.#handOver = new OrphanHandOver(node, this.#departures, graceMs);
  }

  override stop(): Promise<void> {
    this.#departures.stop();
    return super.stop();
  }

  /** Whether a copy of the key may be on its way to the primaries. */
  isHandingOver(address: Address): boolean {
    return this.#handOver.isUnderWay(address);
  }

  protected async run(): Promise<void> {
    let pauseMs = SWEEP_PAUSE_MS;
    while (await this.pause.sleep(pauseMs)) {
      pauseMs = SWEEP_PAUSE_MS;
      // The hints must be loaded first. And a node that has just started should read other things.
      if (!this.hints.loaded || !this.node.replica.warm) continue;
      const { partition, passed } = this.#nextForeign();
      pauseMs = Math.min(SWEEP_REST_MS, SWEEP_PAUSE_MS * (passed + 1));
      if (partition === undefined) continue;
      try {
        const rows = await this.#sweep(partition);
        // While a node is down for long, many copies have hints, and reading them is useless.
        pauseMs += rows * SWEEP_PAUSE_A_ROW_MS;
      } catch (error) {
        if (!(error instanceof StoreError)) throw error;
        this.node.world.log.error({ partition, reason: error.message }, 'a partition could not be swept for orphans');
      }
    }
  }

  /**
   * The next partition with keys that may belong to other nodes (undefined: there is none), and how many empty ones
   * were skipped.
   */
  #nextForeign(): { readonly partition: Partition | undefined; readonly passed: number } {
    const { keyspaces, replica, routes } = this.node;
    let passed = 0;
    for (let looked = 0; looked < routes.partitionCount; looked++) {
      const partition = this.#next as Partition;
      this.#next = (this.#next + 1) % routes.partitionCount;
      if (keyspaces.ns.every((n) => routes.isOwn(partition, n))) continue;
      if (!replica.counts.isEmpty(partition)) return { partition, passed };
      passed++;
    }
    return { partition: undefined, passed };
  }

  /** Returns how many rows it has read. */
  async #sweep(partition: Partition): Promise<number> {
    const { governor, keyspaces, replica } = this.node;
    let looked = 0;
    await replica.scans.scanPartition(partition, async (rows) => {
      looked += rows.length;
      if (!(await governor.admit('hints', rows.length))) return false;
      const orphans = rows
        .filter(({ address }) => !ownsKey(this.node, address) && !this.hints.isHinted(address))
        .filter(({ address }) => !this.#isCleared(partition, keyspaces.ofRow(address).n));
      for (const some of inPartsOfBytes(orphans, ({ record }) => record.length, SWEEP_BYTES_MAX, SWEEP_ORPHANS)) {
        if (!(await governor.admit('hints', some.length)) || this.pause.isStopped) return false;
        await Promise.all(some.map((orphan) => this.#handOver.handOver(orphan)));
      }
      return !this.pause.isStopped;
    });
    return looked;
  }
}
