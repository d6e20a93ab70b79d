/** HOT PATH. Preserves the order of one client's requests per key. */

import { KeyOrder } from '../executor/key-order.js';
import type { LockTable } from '../executor/lock-table.js';
import type { WantedKey } from '../executor/locked-key.js';
import type { QueuePosition } from '../executor/program-queues.js';
import type { Address } from '../ring/address.js';

/** A waiting request with which later ones of its kind can be combined. */
interface Queued {
  readonly address: Address;
}

/** A pseudo-key that serializes transactions that may use undeclared keys. No client's key has this name. */
const ANY_KEY = '\0';

/** This client's running and queued transactions on one key. */
interface KeyTransactions {
  /** The queue position of the latest transaction. */
  position: QueuePosition | undefined;
  count: number;
}

/** Queues a transaction after the given position, and returns its own. */
type Submit = (after: QueuePosition | undefined) => QueuePosition;

/** Consecutive transactions that wait for their keys, and are then queued together. */
interface WaitingGroup {
  readonly keys: Set<string>;
  readonly members: Submit[];
}

/** Keys are identified by `orderingKey`. */
export class ClientOrder extends KeyOrder {
  readonly #lastQueued = new Map<string, Queued>();
  readonly #transactions = new Map<string, KeyTransactions>();
  /** For each key, the waiting group behind which no request has queued. */
  readonly #lastGroups = new Map<string, WaitingGroup>();

  /** Whether a new request on the key can start immediately. */
  isUnused(address: Address): boolean {
    return this.isEmpty || this.isFree(orderingKey(address));
  }

  override waits(held: string, retry: () => void): boolean {
    if (!super.waits(held, retry)) return false;
    this.#lastQueued.delete(held);
    this.#lastGroups.delete(held);
    return true;
  }

  /** Like `waits`. Until the request starts, or another queues behind it, `lastQueuedOn` returns it. */
  queues(request: Queued, retry: () => void): boolean {
    const held = orderingKey(request.address);
    const waits = this.waits(held, retry);
    if (waits) this.#lastQueued.set(held, request);
    else if (this.lastQueuedOn(request.address) === request) this.#lastQueued.delete(held);
    return waits;
  }

  lastQueuedOn(address: Address): Queued | undefined {
    return this.#lastQueued.size === 0 ? undefined : this.#lastQueued.get(orderingKey(address));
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
      if (position === undefined || this.waitersOn(held) > 0) return undefined;
      if (last !== undefined && position.chain !== last.chain) return undefined;
      if (last === undefined || position.at > last.at) last = position;
    }
    return last ?? 'anywhere';
  }

  /** Calls `submit` once the earlier requests on the keys have ended. */
  async submitWhenFree(all: readonly string[], submit: Submit): Promise<void> {
    const whenHeld = this.holdAll(all);
    const group: WaitingGroup = { keys: new Set(all), members: [submit] };
    for (const held of all) this.#lastGroups.set(held, group);
    await whenHeld;
    for (const held of group.keys) if (this.#lastGroups.get(held) === group) this.#lastGroups.delete(held);
    let position: QueuePosition | undefined;
    for (const member of group.members) position = member(position);
  }

  /**
   * Adds a transaction to the group of `submitWhenFree` that it directly follows, if there is one. If it waited for
   * that group's end instead, so would all later ones, and a busy client's transactions would run one at a time.
   */
  joinsGroup(all: readonly string[], submit: Submit): boolean {
    const used = all.filter((held) => !this.isFree(held));
    const group = this.#lastGroups.get(used[0]);
    if (group === undefined || used.some((held) => this.#lastGroups.get(held) !== group)) return false;
    for (const held of all) {
      if (this.isFree(held)) this.hold(held);
      group.keys.add(held);
      this.#lastGroups.set(held, group);
    }
    group.members.push(submit);
    return true;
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

/** The executor must see the same conflicts between a client's programs, so it is the address name. */
export function orderingKey({ name }: Address): string {
  return name;
}
