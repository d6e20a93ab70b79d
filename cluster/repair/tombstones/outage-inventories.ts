/** The initiator's side of `outage.ts`: has all reachable nodes take an inventory of a partition. */

import { Semaphore } from '../../background/semaphore.js';
import { isReachable, type Target } from '../../placement/target.js';
import type { World } from '../../ports/world.js';
import type { Partition } from '../../ring/slots.js';
import { queryPeer } from '../../wire/peer-calls.js';
import { QUERY_KIND } from '../../wire/queries.js';
import { INVENTORIES_MAX, INVENTORY_RETRY_MS } from './limits.js';
import { encodeInventoryRequest, type InventoryRequest, type Outage } from './outage.js';

export class OutageInventories {
  /** The partitions of which all nodes have taken an inventory. Some node may have lost it since. */
  readonly #taken = new Set<Partition>();
  readonly #inProgress = new Set<Partition>();
  readonly #slots = new Semaphore(INVENTORIES_MAX);
  #notBeforeUs = 0;

  constructor(
    private readonly world: Pick<World, 'clock' | 'random'>,
    private readonly outage: Outage,
  ) {}

  has(partition: Partition): boolean {
    return this.#taken.has(partition) && this.outage.hasInventory(partition);
  }

  /** Call when a node has lost its inventory. It may have had contact, so those of the others are void too. */
  discard(partition: Partition): void {
    this.#taken.delete(partition);
  }

  /** Starts taking the inventories in the background. `targets` lists all nodes, in the partition's order. */
  request(partition: Partition, targets: readonly Target[]): void {
    if (this.#inProgress.has(partition)) return;
    this.#taken.delete(partition);
    this.#inProgress.add(partition);
    void this.#slots.run(1, () => this.#take(partition, targets)).finally(() => this.#inProgress.delete(partition));
  }

  async #take(partition: Partition, targets: readonly Target[]): Promise<void> {
    const { clock, random } = this.world;
    const absent = this.outage.absentNow();
    if (!absent?.length || clock.monotonicUs() < this.#notBeforeUs) return;
    const request = { partition, attempt: random.below(2 ** 30), absent };
    // Fallbacks go first, or a row that one hands off meanwhile could be missing from all inventories.
    for (const target of targets.filter(isReachable).reverse()) {
      if (await this.#takeAt(target, request)) continue;
      this.#notBeforeUs = clock.monotonicUs() + INVENTORY_RETRY_MS * 1000;
      return;
    }
    this.#taken.add(partition);
  }

  async #takeAt({ peer }: Target, request: InventoryRequest): Promise<boolean> {
    if (peer === undefined) return this.outage.takeInventory(request);
    for (;;) {
      const response = await queryPeer(peer, QUERY_KIND.inventory, encodeInventoryRequest(request));
      if (response !== 'timeout') return typeof response !== 'string' && response[0] === 1;
    }
  }
}
