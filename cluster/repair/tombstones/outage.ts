/**
 * Knows which rows the absent nodes may hold, so that the tombstones of all other rows can be reaped without them
 * (README.md). Each reachable node takes an *inventory* of a partition: the hashes of its rows at some time after the
 * last contact with those nodes. Any new contact voids all inventories.
 *
 * ```
 *   request:   kind u8 | partition u16 | attempt u32 | count u16 | count × id of an absent node, as text
 *   response:  u8: 1, the inventory is complete; 0, this node sees other nodes as absent, or cannot take one
 * ```
 */

import { tryDecode } from '../../bytes/byte-fields.js';
import { decode, encode, fieldsOf, listOf, TEXT, U16, U32 } from '../../bytes/codecs.js';
import type { PeerSet } from '../../membership/peers.js';
import { StoreError } from '../../ports/store.js';
import type { Address } from '../../ring/address.js';
import type { NodeId } from '../../ring/ring.js';
import type { Partition } from '../../ring/slots.js';
import type { Replica } from '../../storage/replica/replica.js';
import type { ObjectBytes } from '../../versioning/codec.js';
import { lowestCounter } from '../../versioning/encoded.js';
import type { HybridClock } from '../../versioning/hybrid-clock.js';
import type { QueryResponder } from '../../wire/queries.js';
import { PARTITION } from '../../wire/row-fields.js';
import { Inventory } from './inventory.js';
import { STABLE_LINK_MS } from './limits.js';
import { stablyAbsent } from './stable-links.js';

export interface InventoryRequest {
  readonly partition: Partition;
  /** A repeated request gets the same inventory, because a scan may take longer than a query. */
  readonly attempt: number;
  /** Sorted. */
  readonly absent: readonly string[];
}

const REQUEST = fieldsOf({ partition: PARTITION, attempt: U32, absent: listOf(TEXT, U16) });

export function encodeInventoryRequest(request: InventoryRequest): Buffer {
  return encode(REQUEST, request);
}

interface Attempt {
  readonly attempt: number;
  /** By the hybrid clock. */
  readonly begunUs: number;
  isTaken: Promise<boolean>;
  inventory: Inventory | undefined;
}

export class Outage {
  /** Closes the link from a node if it has been silent for `ms`. Returns whether that node now has no link. */
  closeSilentLink: (id: NodeId, ms: number) => boolean = () => true;
  /** The nodes for whose absence the inventories were taken. */
  #absent: readonly string[] = [];
  readonly #attempts = new Map<Partition, Attempt>();

  constructor(
    private readonly peers: PeerSet,
    private readonly replica: Pick<Replica, 'scans' | 'serves' | 'space'>,
    private readonly hybridClock: Pick<HybridClock, 'nowUs'>,
    private readonly partitionCount: number,
  ) {
    peers.onAdded((peer) => {
      peer.onProbation(() => this.noteContact(peer.id));
      peer.onReachableChange((isReachable) => isReachable && this.noteContact(peer.id));
    });
    // A node that leaves takes its inventories with it.
    peers.onRemoved(() => this.#begin([]));
  }

  /** Call when a link to or from the node is established. */
  noteContact(id: NodeId): void {
    if (this.#absent.includes(id)) this.#begin([]);
  }

  /** The unreachable nodes, sorted. Undefined if some link has changed recently. */
  absentNow(): NodeId[] | undefined {
    return stablyAbsent(this.peers.values());
  }

  /** Whether the nodes for which the inventories were taken, and no others, are absent. */
  get isUnchanged(): boolean {
    return this.#absent.length > 0 && this.absentNow()?.join() === this.#absent.join();
  }

  hasInventory(partition: Partition): boolean {
    return this.#attempts.get(partition)?.inventory !== undefined;
  }

  /**
   * Whether, as far as this node knows, no absent node has a version of the row. A write from before the inventory can
   * arrive after it, as when a witness completes a large commit record, so the row's `object` must have none.
   */
  isNew(address: Address, object?: ObjectBytes): boolean {
    const taken = this.#attempts.get(address.partition);
    if (taken?.inventory?.mayHave(address) !== false) return false;
    return object === undefined || lowestCounter(object) > taken.begunUs;
  }

  /** Resolves to whether this node has an inventory for the request. */
  takeInventory({ partition, attempt, absent }: InventoryRequest): Promise<boolean> {
    const ids = this.absentNow();
    const isAgreed = ids?.join() === absent.join() && ids.every((id) => this.closeSilentLink(id, STABLE_LINK_MS));
    if (!isAgreed || !this.replica.serves(partition)) return Promise.resolve(false);
    if (absent.join() !== this.#absent.join()) this.#begin(absent);
    const known = this.#attempts.get(partition);
    if (known?.attempt === attempt) return known.isTaken;
    this.replica.space.inventoryBytes -= known?.inventory?.bytes ?? 0;
    const begunUs = this.hybridClock.nowUs();
    const begun: Attempt = { attempt, begunUs, isTaken: Promise.resolve(false), inventory: undefined };
    this.#attempts.set(partition, begun);
    begun.isTaken = this.#scan(partition, begun);
    return begun.isTaken;
  }

  /** Serves `QUERY_KIND.inventory`. */
  readonly answer: QueryResponder = (_from, body, respond) => {
    const request = tryDecode(() => decode(REQUEST, body));
    if (request === undefined || request.partition >= this.partitionCount) respond(Buffer.alloc(0));
    else void this.takeInventory(request).then((isTaken) => respond(Buffer.of(Number(isTaken))));
  };

  #begin(absent: readonly string[]): void {
    this.#absent = absent;
    this.#attempts.clear();
    this.replica.space.inventoryBytes = 0;
  }

  async #scan(partition: Partition, attempt: Attempt): Promise<boolean> {
    const isWanted = (): boolean => this.#attempts.get(partition) === attempt;
    const inventory = new Inventory();
    try {
      await this.replica.scans.scanPartition(partition, async (rows) => {
        for (const { address, record } of rows) inventory.add(address, record);
        return isWanted();
      });
    } catch (error) {
      if (!(error instanceof StoreError)) throw error;
      return false;
    }
    if (!isWanted()) return false;
    inventory.seal();
    attempt.inventory = inventory;
    this.replica.space.inventoryBytes += inventory.bytes;
    return true;
  }
}
