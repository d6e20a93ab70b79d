/** HOT PATH. Preserves the order of one client's requests per key. */

import type { QueuePosition } from '../executor/executor.js';
import { KeyOrder } from '../executor/key-order.js';
import type { LockTable } from '../executor/lock-table.js';
import type { WantedKey } from '../executor/locked-key.js';
import type { Address } from '../ring/address.js';

/** A waiting request with which later ones of its kind can be combined. */
interface Queued {
  readonly address: Address;
}

/** A pseudo-key that serializes transactions that may use undeclared keys. */
const ANY_KEY = '\0any';

/** This client's running and queued transactions on one key. */
interface KeyTransactions {
  /** The queue position of the latest transaction. */
  position: QueuePosition | undefined;
  count: number;
}

/** Keys are identified by `orderingKey`. */
export class ClientOrder extends KeyOrder {
  readonly #lastQueued = new Map<string, Queued>();
  readonly #transactions = new Map<string, KeyTransactions>();

  /** Whether a new request on the key can start immediately. */
  isUnused(address: Address): boolean {
    return this.isEmpty || this.isFree(orderingKey(address));
  }

  override waits(held: string, retry: () => void): boolean {
    if (!super.waits(held, retry)) return false;
    this.#lastQueued.delete(held);
    return true;
  }

  /** Like `waits`. Until the request starts, or another queues behind it, `lastQueuedOn` returns it. */
  queues(request: Queued, retry: () => void): boolean {
    const held = orderingKey(request.address);
    const waits = super.waits(held, retry);
    if (waits) this.#lastQueued.set(held, request);
    else if (this.lastQueuedOn(request.address) === request) this.#lastQueued.delete(held);
    return waits;
  }

  lastQueuedOn(address: Address): Queued | undefined {
    const last = this.#lastQueued.size === 0 ? undefined : this.#lastQueued.get(orderingKey(address));
    return last?.address.db === address.db ? last : undefined;
  }

  /** Whether a batch has locked the key at this node. The client's later requests on the key wait too. */
  waitsForLock(table: LockTable, address: Address, retry: () => void): boolean {
    const held = orderingKey(address);
    const isLocked = table.waits(address, () => {
      this.holdWith(held, retry);
      this.release(held);
    });
    if (isLocked) this.hold(held);
    return isLocked;
  }

  /** Puts `next` at the front of the key's queue. Only for continuing an operation that has already started. */
  runNext(held: string, next: () => void): void {
    // If the key is already held, its holder will release it.
    const isHeld = this.isHeld(held);
    this.holdWith(held, next);
    if (!isHeld) this.release(held);
  }

  /**
   * Resolves to the distinct keys once their earlier operations have ended, and blocks later ones. `all` comes from
   * `orderingKeys`.
   */
  holdAll(all: readonly string[]): Promise<ReadonlySet<string>> {
    return new Promise((resolve) => {
      // Deduplicate, or a repeated ordering key would wait for itself.
      const each = new Set(all);
      let missing = each.size;
      if (missing === 0) resolve(each);
      const enter = (held: string): void => {
        if (this.waits(held, () => enter(held))) return;
        this.hold(held);
        if (--missing === 0) resolve(each);
      };
      for (const held of each) enter(held);
    });
  }

  /**
   * Returns the queue position that a transaction must follow to run after this client's earlier requests on its keys.
   * Returns 'anywhere' if there are none, and undefined if it must wait for them to end. `all` comes from
   * `orderingKeys`.
   */
  positionAfter(all: readonly string[]): QueuePosition | 'anywhere' | undefined {
    let last: QueuePosition | undefined;
    for (const held of all) {
      if (this.isFree(held)) continue;
      const position = this.#transactions.get(held)?.position;
      if (position === undefined || this.isAwaited(held)) return undefined;
      if (last !== undefined && position.chain !== last.chain) return undefined;
      if (last === undefined || position.at > last.at) last = position;
    }
    return last ?? 'anywhere';
  }

  /** Registers a transaction queued at `position`, and holds its keys until `endTransaction`. */
  beginTransaction(all: readonly string[], position: QueuePosition | undefined): void {
    for (const held of all) {
      const transactions = this.#transactions.get(held);
      if (transactions === undefined) {
        this.#transactions.set(held, { position, count: 1 });
        this.hold(held);
      } else {
        transactions.position = position;
        transactions.count++;
      }
    }
  }

  endTransaction(all: readonly string[]): void {
    for (const held of all) {
      const transactions = this.#transactions.get(held);
      if (transactions === undefined || --transactions.count > 0) continue;
      this.#transactions.delete(held);
      this.release(held);
    }
  }
}

/**
 * The ordering keys of a transaction. With `mayNeedMore` it may use undeclared keys, and is ordered after the client's
 * other such transactions.
 */
export function orderingKeys(keys: readonly WantedKey[], mayNeedMore: boolean): readonly string[] {
  const held = keys.map(({ address }) => orderingKey(address));
  if (mayNeedMore) held.push(ANY_KEY);
  return held;
}

/** Keys in different databases may collide, which only causes an unnecessary wait. */
export function orderingKey({ db, key }: Address): string {
  return db === 0 ? key : String.fromCharCode(db) + key;
}
