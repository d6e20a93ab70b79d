/**
 * The wait queues of the keys that this node leads. When the local replica reports a write to such a key, blocked
 * clients are woken in arrival order, for as long as the key may have elements.
 */

import type { PopTurn } from '../../collections/pop-turn.js';
import type { Clock } from '../../ports/clock.js';
import type { Timer, Timers } from '../../ports/timers.js';
import { type Address, addressName, isElement, type KeyCursor, ownerOf } from '../../ring/address.js';
import type { NodeId } from '../../ring/ring.js';
import type { Pop, WaitQueues } from '../../routing/pop-gate.js';
import type { CollectionType } from '../../versioning/collection.js';
import type { SetChanges, WaiterAtKey } from './blocking-message.js';
import { HeldRequests } from './held-requests.js';
import { KeySets } from './key-sets.js';
import { RENEW_MS, WAITER_TTL_MS } from './limits.js';
import { StreamReaders } from './stream-readers.js';
import { type Ahead, FifoQueue, type Outcome, type Waiter, type WaitQueue } from './wait-queue.js';

export interface QueueDependencies {
  readonly clock: Clock;
  readonly timers: Timers;
  /** Whether the key may have elements, judging by the local replica. */
  readonly mayHold: (address: Address) => boolean;
  /** Whether keys may be written without a call of the listener. Each renewal then counts as a write. */
  readonly missesWrites: () => boolean;
  readonly decodeKeys: (keys: string) => readonly Address[];
  /** See `KeyVersions.local`. */
  readonly versionOf: (address: Address) => number;
  /** Wakes a blocked client, which retries its command on the key, or on any if undefined. Never rejects. */
  readonly wake: (waiter: Waiter, address: Address | undefined) => Promise<Outcome>;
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
  readonly held: HeldRequests;
  isAdvanceDue: boolean;
}

type Kind = Pick<WaiterAtKey | PopTurn, 'type' | 'group'>;

export class LeaderQueues implements WaitQueues {
  readonly #keys = new Map<string, QueuesByKind>();
  readonly #sets: KeySets;
  #sweep: Timer | undefined;

  constructor(private readonly deps: QueueDependencies) {
    this.#sets = new KeySets(this, deps);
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
      const queues = this.#keys.get(name) ?? {
        address,
        type,
        byKind: new Map<string, WaitQueue>(),
        held: new HeldRequests(this.deps.timers),
        isAdvanceDue: false,
      };
      this.#keys.set(name, queues);
      const kind = kindOf(entry);
      const queue = queues.byKind.get(kind) ?? newQueue(entry);
      queues.byKind.set(kind, queue);
      queue.enter({ node, id, renewedUs: nowUs });
      if (this.deps.missesWrites()) queue.written();
      // An element may have arrived just before the registration, or while this node was not listening.
      this.#advanceSoon(queues);
    }
  }

  leave(node: NodeId, entries: readonly WaiterAtKey[]): void {
    for (const entry of entries) {
      const queues = this.#keys.get(entry.address.name);
      queues?.byKind.get(kindOf(entry))?.leave(node, entry.id);
      if (queues !== undefined) this.#advanceSoon(queues);
    }
  }

  /** Resolves to the state of the clients ahead of `entry`, if possible once none of them is being woken. */
  async ahead(node: NodeId, entry: WaiterAtKey): Promise<Ahead> {
    const found = this.#find(entry.address, entry);
    if (found === undefined) return 'none';
    const arrival = { node, id: entry.id };
    const ahead = (): Ahead => found.queue.ahead(arrival);
    return new Promise((resolve) => {
      found.queues.held.add({ arrival, mustWait: () => ahead() === 'waking', proceed: () => resolve(ahead()) });
      this.#advanceSoon(found.queues);
    });
  }

  isNext(address: Address, turn: PopTurn): boolean {
    return this.#find(address, turn)?.queue.isNext(turn) ?? true;
  }

  sequence(address: Address, pop: Pop, submit: () => void): void {
    const found = this.#find(address, pop.turn);
    if (found === undefined) {
      submit();
      return;
    }
    const { queues, queue } = found;
    const proceed = (): void => {
      queue.popSubmitted(pop);
      submit();
    };
    queues.held.add({ arrival: pop.turn, mustWait: () => queue.expectsPopBefore(pop.turn), proceed });
    this.#advanceSoon(queues);
  }

  popEnded(address: Address, pop: Pop, isServed: boolean): void {
    const found = this.#find(address, pop.turn);
    if (found === undefined) return;
    found.queue.popEnded(pop, isServed, this.deps.mayHold(address));
    this.#advanceSoon(found.queues);
  }

  awaited(): AwaitedKey[] {
    this.#sets.activateAll();
    for (const queues of this.#keys.values()) this.#prune(queues);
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
    if (queues === undefined) return;
    for (const queue of queues.byKind.values()) queue.written();
    this.#advanceSoon(queues);
  }

  #find({ name }: Address, kind: Kind): { queues: QueuesByKind; queue: FifoQueue } | undefined {
    this.#sets.activate(name);
    const queues = this.#keys.get(name);
    const queue = queues?.byKind.get(kindOf(kind));
    return queues !== undefined && queue instanceof FifoQueue ? { queues, queue } : undefined;
  }

  /** Wakes clients and releases held requests, once the write or message that has changed the queues is finished. */
  #advanceSoon(queues: QueuesByKind): void {
    if (queues.isAdvanceDue) return;
    queues.isAdvanceDue = true;
    void Promise.resolve().then(() => {
      queues.isAdvanceDue = false;
      for (const queue of queues.byKind.values()) {
        if (!this.#mayWake(queues, queue)) continue;
        for (let waiter = queue.nextToWake(); waiter; waiter = queue.nextToWake())
          void this.#wake(queues, queue, waiter);
      }
      queues.held.advance();
      this.#prune(queues);
    });
  }

  async #wake(queues: QueuesByKind, queue: WaitQueue, waiter: Waiter): Promise<void> {
    queue.ended(waiter, await this.deps.wake(waiter, queues.address));
    this.#advanceSoon(queues);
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
function kindOf({ type, group }: Kind): string {
  return group === undefined ? type : `${type} ${group}`;
}

function newQueue({ type, group }: WaiterAtKey): WaitQueue {
  return type === 'stream' && group === undefined ? new StreamReaders() : new FifoQueue(group !== undefined);
}
