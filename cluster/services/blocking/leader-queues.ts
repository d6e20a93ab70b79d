/**
 * The wait queues of the keys that this node leads. When the local replica reports a write to such a key, blocked
 * clients are woken one by one, for as long as the key may have elements.
 */
import type { Clock } from '../../ports/clock.js';
import type { Timer, Timers } from '../../ports/timers.js';
import { type Address, addressName, isElement, type KeyCursor, ownerOf } from '../../ring/address.js';
import type { NodeId } from '../../ring/ring.js';
import type { CollectionType } from '../../versioning/collection.js';
import type { SetChanges, WaiterAtKey } from './blocking-message.js';
import { KeySets } from './key-sets.js';
import { RENEW_MS, WAITER_TTL_MS } from './limits.js';
import { StreamReaders } from './stream-readers.js';
import { FifoQueue, type Outcome, type Waiter, type WaitQueue } from './wait-queue.js';

export interface QueueDependencies {
  readonly clock: Clock;
  readonly timers: Timers;
  /** Whether the key may have elements, judging by the local replica. */
  readonly mayHold: (address: Address) => boolean;
  /** Whether keys may be written without a call of the listener. Each renewal then counts as a write. */
  readonly missesWrites: () => boolean;
  readonly decodeKeys: (keys: string) => readonly Address[];
  /** Wakes a blocked client, which retries its command on the key. Never rejects. */
  readonly wake: (waiter: Waiter, address: Address) => Promise<Outcome>;
  /**
   * Sets the listener that is called synchronously on every key write. Cleared with undefined while no client is
   * blocked.
   */
  readonly listen: (written: ((key: KeyCursor) => void) | undefined) => void;
}

/** A key for which clients wait. */
export interface AwaitedKey {
  readonly address: Address;
  /** The type that the first blocked client waited for. */
  readonly type: CollectionType;
  /** The number of blocked clients across all nodes. */
  readonly waiting: number;
}

interface QueuesByKind extends Omit<AwaitedKey, 'waiting'> {
  /**
   * One queue per type and consumer group: a list waiter cannot use a sorted set, and every group receives every stream
   * entry.
   */
  readonly byKind: Map<string, WaitQueue>;
}

export class LeaderQueues {
  readonly #keys = new Map<string, QueuesByKind>();
  readonly #sets: KeySets;
  #sweep: Timer | undefined;

  constructor(private readonly deps: QueueDependencies) {
    this.#sets = new KeySets(this, deps.mayHold, deps.decodeKeys);
  }

  changeSets(node: NodeId, { left, entered }: SetChanges): void {
    if (entered.length > 0) this.#begin();
    for (const id of left) this.#sets.leave(node, id);
    for (const waiter of entered) this.#sets.enter(node, waiter, this.deps.clock.monotonicUs());
  }

  enter(node: NodeId, entries: readonly WaiterAtKey[]): void {
    if (entries.length > 0) this.#begin();
    const nowUs = this.deps.clock.monotonicUs();
    for (const entry of entries) {
      const { id, address, type } = entry;
      const { name } = address;
      const queues = this.#keys.get(name) ?? { address, type, byKind: new Map<string, WaitQueue>() };
      this.#keys.set(name, queues);
      const kind = kindOf(entry);
      const queue = queues.byKind.get(kind) ?? newQueue(entry);
      queues.byKind.set(kind, queue);
      queue.enter({ node, id, renewedUs: nowUs });
      if (this.deps.missesWrites()) queue.written();
      // An element may have arrived just before the registration, or while this node was not listening.
      if (this.#mayWake(queues, queue)) void this.#wakeNext(queues, queue);
    }
  }

  leave(node: NodeId, entries: readonly WaiterAtKey[]): void {
    for (const entry of entries) {
      const queues = this.#keys.get(entry.address.name);
      queues?.byKind.get(kindOf(entry))?.leave(node, entry.id);
      if (queues !== undefined) this.#prune(queues);
    }
  }

  /** Whether any client waits in the queue that `entry` would join. */
  hasWaiters(entry: WaiterAtKey): boolean {
    const { name } = entry.address;
    this.#sets.activate(name);
    return (this.#keys.get(name)?.byKind.get(kindOf(entry))?.size ?? 0) > 0;
  }

  awaited(): AwaitedKey[] {
    this.#sets.activateAll();
    return [...this.#keys.values()].map(({ address, type, byKind }) => {
      return { address, type, waiting: [...byKind.values()].reduce((sum, { size }) => sum + size, 0) };
    });
  }

  stop(): void {
    this.#keys.clear();
    this.#end();
  }

  #begin(): void {
    if (this.#sweep !== undefined) return;
    this.deps.listen((key) => this.#written(key));
    this.#sweep = this.deps.timers.every(RENEW_MS, () => this.#pruneAll());
  }

  #written(key: KeyCursor): void {
    const { db, key: owner } = isElement(key) ? ownerOf(key) : key;
    const name = addressName(db, owner);
    this.#sets.activate(name);
    const queues = this.#keys.get(name);
    for (const queue of queues?.byKind.values() ?? []) {
      queue.written();
      void this.#wakeNext(queues as QueuesByKind, queue);
    }
  }

  async #wakeNext(queues: QueuesByKind, queue: WaitQueue): Promise<void> {
    // Let the triggering write finish first.
    await undefined;
    for (let continues = true; continues && this.#mayWake(queues, queue); ) {
      const waiter = queue.nextToWake();
      if (waiter === undefined) break;
      // Stream readers can be woken concurrently.
      if (queue instanceof StreamReaders) void this.#wakeNext(queues, queue);
      continues = queue.ended(waiter, await this.deps.wake(waiter, queues.address));
    }
    this.#prune(queues);
  }

  /** Consumer group waiters are also woken when the key is deleted. */
  #mayWake({ address }: QueuesByKind, queue: WaitQueue): boolean {
    return queue.wakesOnDelete || this.deps.mayHold(address);
  }

  #prune(queues: QueuesByKind): void {
    const { address, byKind } = queues;
    for (const [kind, queue] of byKind) if (queue.size === 0) byKind.delete(kind);
    // During a wake-up, the key's queues may have been removed and replaced by new ones.
    if (byKind.size > 0 || this.#keys.get(address.name) !== queues) return;
    this.#keys.delete(address.name);
    this.#endIfIdle();
  }

  #endIfIdle(): void {
    if (this.#keys.size === 0 && this.#sets.isEmpty) this.#end();
  }

  #end(): void {
    this.#sweep?.stop();
    this.#sweep = undefined;
    this.deps.listen(undefined);
  }

  #pruneAll(): void {
    const nowUs = this.deps.clock.monotonicUs();
    this.#sets.sweep(nowUs);
    this.#endIfIdle();
    const beforeUs = nowUs - WAITER_TTL_MS * 1000;
    for (const queues of this.#keys.values()) {
      for (const queue of queues.byKind.values()) queue.expire(beforeUs);
      this.#prune(queues);
    }
  }
}

/** Waiters of the same kind share a queue. */
function kindOf({ type, group }: WaiterAtKey): string {
  return group === undefined ? type : `${type} ${group}`;
}

function newQueue({ type, group }: WaiterAtKey): WaitQueue {
  return type === 'stream' && group === undefined ? new StreamReaders() : new FifoQueue(group !== undefined);
}
