/**
 * HOT PATH. The locks on keys that this node leads, each with a FIFO wait queue. Keys are identified by address name.
 */

import type { Timer } from '../ports/timers.js';
import type { World } from '../ports/world.js';
import type { Address } from '../ring/address.js';
import { NEVER_US } from '../wire/forward-stamp.js';
import { KeyOrder } from './key-order.js';
import { BUSY_CHECK_MS, BUSY_MS } from './limits.js';

/** A batch that holds or waits for locks. */
export interface LockHolder {
  readonly names: readonly string[];
  /** Monotonic time. None of the holder's jobs sees its keys as of an earlier one. */
  readonly startedUs: number;
  /**
   * Monotonic time since which the holder has been working with its locks. Undefined while it waits for a lock or a
   * quorum.
   */
  readonly workingSinceUs: number | undefined;
  wants(matches: (name: string) => boolean): boolean;
  revoke(): void;
}

/** The locks of the current tick's batch. Most are never contended, so they are added to the table only on demand. */
export interface TickLocks {
  readonly keys: ReadonlyMap<string, { readonly address: Address }>;
  /** Called when one of the batch's locks is added to the table. */
  adopt(address: Address): void;
}

export class LockTable {
  tick: TickLocks | undefined;
  /** Is called for a key whose lock has been held for `BUSY_MS`. */
  onBusy: (name: string) => void = () => undefined;
  readonly #order = new KeyOrder();
  /** Each holder, with the number of its locks that are marked as busy. */
  readonly #holders = new Map<LockHolder, number>();
  readonly #busy = new Map<string, LockHolder>();
  readonly #beforeUnlock = new Map<string, () => void>();
  #timer: Timer | undefined;
  #isStopped = false;

  constructor(private readonly world: Pick<World, 'clock' | 'timers'>) {}

  get isEmpty(): boolean {
    return this.tick === undefined && this.#order.isEmpty;
  }

  /** Whether the key has no holder and no waiter. */
  isFree(name: string): boolean {
    return this.isUnlisted(name) && this.tick?.keys.has(name) !== true;
  }

  /** Like `isFree`, but ignores tick locks that are not in the table. Used by the tick's batch itself. */
  isUnlisted(name: string): boolean {
    return this.#order.isEmpty || this.#order.isFree(name);
  }

  isLocked(name: string): boolean {
    return this.#order.isHeld(name) || this.tick?.keys.has(name) === true;
  }

  isAwaited(name: string): boolean {
    return this.#order.waitersOn(name) > 0;
  }

  isBusy(name: string): boolean {
    return this.#busy.size > 0 && this.#busy.has(name);
  }

  /** When the holder of a busy key started. Undefined if the key is not busy. */
  busySinceUs(name: string): number | undefined {
    return this.#busy.get(name)?.startedUs;
  }

  /** Calls `granted` when the caller has the lock, which may be during this call. */
  lock(name: string, granted: () => void): void {
    this.#list(name);
    if (this.#order.waits(name, () => this.lock(name, granted))) return;
    this.#order.hold(name);
    granted();
  }

  /** Like `lock`, but ahead of all waiters. The key must be held. */
  lockNext(name: string, granted: () => void): void {
    this.#order.holdWith(name, () => this.lock(name, granted));
  }

  tryLock(name: string): boolean {
    const isFree = this.isFree(name);
    if (isFree) this.#order.hold(name);
    return isFree;
  }

  /** Calls `last` when the key's holder unlocks it, before any waiter runs. A key can have one such callback. */
  beforeUnlock(name: string, last: () => void): void {
    this.#list(name);
    this.#beforeUnlock.set(name, last);
  }

  unlock(name: string): void {
    if (this.#beforeUnlock.size > 0) {
      this.#beforeUnlock.get(name)?.();
      this.#beforeUnlock.delete(name);
    }
    if (this.#busy.size > 0) this.#busy.delete(name);
    this.#order.release(name);
  }

  /**
   * Returns whether the key is locked. If so, `retry` is called in queue order and must act synchronously. A plain
   * write coordinated by this node has to wait, because it would use the same actor as the lock holder.
   */
  waits({ name }: Address, retry: () => void): boolean {
    this.#list(name);
    return this.#order.isHeld(name) && this.#order.waits(name, retry);
  }

  /** Calls `done` once all current holders and waiters of the matching keys have unlocked them. */
  whenUnlocked(matches: (name: string) => boolean, done: () => void): void {
    this.listTick();
    let left = 1;
    const ended = (): void => {
      if (--left === 0) done();
    };
    for (const name of this.#order.heldKeys()) if (matches(name) && this.#order.waits(name, ended)) left++;
    ended();
  }

  /** Adds all locks of the tick's batch to the table, because the batch will outlast its tick. */
  listTick(): void {
    for (const name of this.tick?.keys.keys() ?? []) this.#list(name);
    this.tick = undefined;
  }

  #list(name: string): void {
    const key = this.tick?.keys.get(name);
    if (key === undefined || this.#order.isHeld(name)) return;
    this.#order.hold(name);
    this.tick?.adopt(key.address);
  }

  revoke(matches: (name: string) => boolean): void {
    for (const holder of [...this.#holders.keys()]) if (holder.wants(matches)) holder.revoke();
  }

  register(holder: LockHolder): void {
    this.#holders.set(holder, 0);
    if (!this.#isStopped) this.#timer ??= this.world.timers.every(BUSY_CHECK_MS, () => this.#findBusy());
  }

  unregister(holder: LockHolder): void {
    this.#holders.delete(holder);
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.stop();
  }

  #findBusy(): void {
    const beforeUs = this.world.clock.monotonicUs() - BUSY_MS * 1000;
    for (const [holder, marked] of [...this.#holders]) {
      if ((holder.workingSinceUs ?? NEVER_US) > beforeUs || !this.#holders.has(holder)) continue;
      const newlyBusy = holder.names.slice(marked);
      this.#holders.set(holder, holder.names.length);
      for (const name of newlyBusy) this.#busy.set(name, holder);
      for (const name of newlyBusy) this.onBusy(name);
    }
    if (this.#holders.size > 0) return;
    this.#timer?.stop();
    this.#timer = undefined;
  }
}
