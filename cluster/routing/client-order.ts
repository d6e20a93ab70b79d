/**
 * HOT PATH. The order of what one client asks of each key. A write waits for the gets of its key that are under way: by another node, or when
 * one more replica is asked because the first is late, it could reach a replica before they do.
 */

import type { QueuePosition } from '../executor/executor.js';
import { KeyOrder } from '../executor/key-order.js';
import type { WantedKey } from '../executor/locked-key.js';
import type { Address } from '../ring/address.js';

/** A get that asks other nodes, in the list of those of its client. */
export class ReadUnderWay {
  before: ReadUnderWay | undefined;
  after: ReadUnderWay | undefined;

  constructor(readonly held: string) {}
}

/** Held by transactions that may use any key, so that they come one after the other. */
const ANY_KEY = '\0any';

/** The transactions of this client that have a key, or are to have it. */
interface ItsTransactions {
  /** Of the last one. */
  place: QueuePosition | undefined;
  count: number;
}

/** Keys are named by `heldKey`. `Last`: the last operation that waits for a key, if later ones may join it. */
export class ClientOrder<Last> extends KeyOrder {
  readonly lastInLine = new Map<string, Last>();
  #lastRead: ReadUnderWay | undefined;
  /** The keys that a write holds back until the gets under way have ended. */
  readonly #awaitsReads = new Set<string>();
  readonly #turns = new Map<string, ItsTransactions>();

  get isIdle(): boolean {
    return this.isEmpty && this.#lastRead === undefined;
  }

  /** Whether a write of the key would not wait. */
  isWritable(held: string): boolean {
    return this.isFree(held) && !this.#isRead(held);
  }

  override waits(held: string, again: () => void): boolean {
    if (!super.waits(held, again)) return false;
    this.lastInLine.delete(held);
    return true;
  }

  /** As `waits`. A write also waits for gets of the key that are under way. */
  waitsToWrite(held: string, again: () => void): boolean {
    if (this.waits(held, again)) return true;
    if (!this.#isRead(held)) return false;
    this.holdWith(held, again);
    this.#awaitsReads.add(held);
    return true;
  }

  /** Lets `next` have its turn before all that waits for the key. Only for an operation that has had its own. */
  goOnWith(held: string, next: () => void): void {
    // Otherwise whoever holds it lets go.
    const isHeld = this.isHeld(held);
    this.holdWith(held, next);
    if (!isHeld) this.release(held);
  }

  /** Resolves when earlier operations on these keys have ended. Later ones wait. `all`: see `heldKeys`. */
  holdAll(all: readonly string[]): Promise<void> {
    return new Promise((resolve) => {
      // Two keys may be held as one, which would wait for itself.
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

  readBegins(read: ReadUnderWay): void {
    const last = this.#lastRead;
    if (last !== undefined) last.after = read;
    read.before = last;
    this.#lastRead = read;
  }

  readEnded(read: ReadUnderWay): void {
    const { before, after, held } = read;
    if (before !== undefined) before.after = after;
    if (after === undefined) this.#lastRead = before;
    else after.before = before;
    if (this.#awaitsReads.size === 0 || !this.#awaitsReads.has(held) || this.#isRead(held)) return;
    this.#awaitsReads.delete(held);
    this.release(held);
  }

  /** Whether a get of the key is under way. There are only few, because a connection has few requests under way. */
  #isRead(held: string): boolean {
    for (let read = this.#lastRead; read !== undefined; read = read.before) if (read.held === held) return true;
    return false;
  }

  /**
   * Where a transaction on these keys has to stand, so that it comes after all that this client has asked of them. 'anywhere': nothing is under
   * way. Undefined: it has to wait for what is. `all`: see `heldKeys`.
   */
  placeAfter(all: readonly string[]): QueuePosition | 'anywhere' | undefined {
    let last: QueuePosition | undefined;
    for (const held of all) {
      if (this.isWritable(held)) continue;
      const place = this.#turns.get(held)?.place;
      if (place === undefined || this.isAwaited(held)) return undefined;
      if (last !== undefined && place.chain !== last.chain) return undefined;
      if (last === undefined || place.at > last.at) last = place;
    }
    return last ?? 'anywhere';
  }

  /** A transaction stands at `place`. Its keys are held until it has ended. */
  turnBegins(all: readonly string[], place: QueuePosition | undefined): void {
    for (const held of all) {
      const turns = this.#turns.get(held);
      if (turns === undefined) {
        this.#turns.set(held, { place, count: 1 });
        this.hold(held);
      } else {
        turns.place = place;
        turns.count++;
      }
    }
  }

  turnEnded(all: readonly string[]): void {
    for (const held of all) {
      const turns = this.#turns.get(held);
      if (turns === undefined || --turns.count > 0) continue;
      this.#turns.delete(held);
      this.release(held);
    }
  }
}

/**
 * What a transaction on these keys holds back. `mayNeedMore`: it may use other keys too, and so comes after all others of this client of which
 * that is true.
 */
export function heldKeys(keys: readonly WantedKey[], mayNeedMore: boolean): readonly string[] {
  const held = keys.map(({ address }) => heldKey(address));
  if (mayNeedMore) held.push(ANY_KEY);
  return held;
}

/** Two keys in different databases may give the same string. One then waits for the other without need. */
export function heldKey({ db, key }: Address): string {
  return db === 0 ? key : String.fromCharCode(db) + key;
}
