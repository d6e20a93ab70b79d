/**
 * HOT PATH. Preserves the order of one client's requests per key. A write also waits for in-flight gets of its key,
 * because it could otherwise overtake a forwarded or hedged read.
 */

import type { QueuePosition } from '../executor/executor.js';
import { KeyOrder } from '../executor/key-order.js';
import type { WantedKey } from '../executor/locked-key.js';
import type { Address } from '../ring/address.js';

/** An in-flight get that queries other nodes; an entry in its client's linked list. */
export class PendingRead {
  before: PendingRead | undefined;
  after: PendingRead | undefined;

  constructor(readonly held: string) {}
}

/** A pseudo-key that serializes transactions that may use undeclared keys. */
const ANY_KEY = '\0any';

/** This client's running and queued transactions on one key. */
interface KeyTransactions {
  /** The queue position of the latest transaction. */
  position: QueuePosition | undefined;
  count: number;
}

/**
 * Keys are identified by `orderingKey`. `Last` is the type of a queued operation with which later ones can be combined.
 */
export class ClientOrder<Last> extends KeyOrder {
  readonly lastQueued = new Map<string, Last>();
  #lastRead: PendingRead | undefined;
  /** Keys on which a write is waiting for in-flight gets. */
  readonly #awaitsReads = new Set<string>();
  readonly #transactions = new Map<string, KeyTransactions>();

  get isIdle(): boolean {
    return this.isEmpty && this.#lastRead === undefined;
  }

  /** Whether a write of the key can start immediately. */
  isWritable(held: string): boolean {
    return this.isFree(held) && !this.#isRead(held);
  }

  override waits(held: string, retry: () => void): boolean {
    if (!super.waits(held, retry)) return false;
    this.lastQueued.delete(held);
    return true;
  }

  /** Like `waits`, but also waits for in-flight gets of the key. */
  waitsToWrite(held: string, retry: () => void): boolean {
    if (this.waits(held, retry)) return true;
    if (!this.#isRead(held)) return false;
    this.holdWith(held, retry);
    this.#awaitsReads.add(held);
    return true;
  }

  /** Puts `next` at the front of the key's queue. Only for continuing an operation that has already started. */
  runNext(held: string, next: () => void): void {
    // If the key is already held, its holder will release it.
    const isHeld = this.isHeld(held);
    this.holdWith(held, next);
    if (!isHeld) this.release(held);
  }

  /**
   * Resolves when earlier operations on these keys have ended, and blocks later ones. `all` comes from `orderingKeys`.
   */
  holdAll(all: readonly string[]): Promise<void> {
    return new Promise((resolve) => {
      // Deduplicate, or a repeated ordering key would wait for itself.
      const each = new Set(all);
      let missing = each.size;
      if (missing === 0) resolve();
      const enter = (held: string): void => {
        if (this.waitsToWrite(held, () => enter(held))) return;
        this.hold(held);
        if (--missing === 0) resolve();
      };
      for (const held of each) enter(held);
    });
  }

  beginRead(read: PendingRead): void {
    const last = this.#lastRead;
    if (last !== undefined) last.after = read;
    read.before = last;
    this.#lastRead = read;
  }

  endRead(read: PendingRead): void {
    const { before, after, held } = read;
    if (before !== undefined) before.after = after;
    if (after === undefined) this.#lastRead = before;
    else after.before = before;
    if (this.#awaitsReads.size === 0 || !this.#awaitsReads.has(held) || this.#isRead(held)) return;
    this.#awaitsReads.delete(held);
    this.release(held);
  }

  /**
   * Whether a get of the key is in flight. A linear search is fine, because a connection has few requests in flight.
   */
  #isRead(held: string): boolean {
    for (let read = this.#lastRead; read !== undefined; read = read.before) if (read.held === held) return true;
    return false;
  }

  /**
   * Returns the queue position that a transaction must follow to run after this client's earlier requests on its keys.
   * Returns 'anywhere' if there are none, and undefined if it must wait for them to end. `all` comes from
   * `orderingKeys`.
   */
  positionAfter(all: readonly string[]): QueuePosition | 'anywhere' | undefined {
    let last: QueuePosition | undefined;
    for (const held of all) {
      if (this.isWritable(held)) continue;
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
