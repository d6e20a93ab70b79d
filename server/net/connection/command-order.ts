/**
 * HOT PATH. The scheduler of one connection: decides when each of its commands starts.
 *
 * - A command is *delayed* until the earlier ones of lower classes have replied (`order-class.ts`), and so have earlier
 *   fences. Later commands pass it unless they share a key with it.
 * - All later commands wait for a *fence*, except fences of the same kind, which run together.
 * - A *barrier* waits for all earlier commands, and holds back the connection's later requests.
 *
 * Once started, commands on one key are ordered by the cluster session.
 */

import { type OrderClass, RELEASE } from '../../protocol/catalog/order-class.js';
import { DelayedCommands, type Joinable, type OrderedReply } from './delayed-commands.js';
import { Sequence } from './sequence.js';

/** A command waits for the classes below its rank. */
export const AFTER_ALL = RELEASE + 1;

/**
 * A `script` is one that may use any key. A `listing` may read any key, or lists or counts them. A `search` reads the
 * keys of an index, and commands that cannot change those count as its kind.
 */
export type FenceKind = 'script' | 'listing' | 'search' | 'subscription' | 'tracking';

/** The requests that a barrier holds back. */
export interface HeldRequests {
  suspend(): void;
  /** Has no effect while `CommandOrder.holdsRequests`. */
  resume(): void;
  resumeWith(command: () => void): void;
  /** Whether all earlier commands have replied. */
  isFirst(reply: OrderedReply): boolean;
}

interface Barrier {
  readonly reply: OrderedReply;
  readonly begin: () => void;
  /** Whether later requests may run once it has begun, without waiting for its reply. */
  readonly isLiftedEarly: boolean;
  /** Whether it begins without waiting for earlier commands. */
  readonly overtakes?: boolean;
  hasBegun: boolean;
}

export class CommandOrder {
  /** Set by `DYNAMO ORDER`. Otherwise the node's `command-order` applies. */
  mode: 'locks' | 'full' | undefined;
  readonly #classes = [new Sequence(), new Sequence(), new Sequence()];
  /** The running fences, the number of each, and their common kind. */
  readonly #fences = new Sequence();
  #fenceNumbers: Map<OrderedReply, number> | undefined;
  #fenceKind: FenceKind | undefined;
  readonly #delayed = new DelayedCommands(this.#classes, this.#fences);
  #barrier: Barrier | undefined;
  #isBeginning = false;
  #isHolding = false;

  constructor(private readonly requests: HeldRequests) {}

  get hasBarrier(): boolean {
    return this.#barrier !== undefined;
  }

  get hasDelayed(): boolean {
    return !this.#delayed.isEmpty;
  }

  fenceCount(kind: FenceKind): number {
    return this.#fenceKind === kind ? (this.#fenceNumbers?.size ?? 0) : 0;
  }

  get holdsRequests(): boolean {
    return this.#barrier !== undefined || this.#isBeginning || this.#isHolding;
  }

  /** Whether a new command must go through `delay` or `hold`. `kind` is given if it may become a fence. */
  mayWait(rank: number, kind?: FenceKind): boolean {
    for (let at = 0; at < rank; at++) if (!this.#classes[at].isEmpty) return true;
    return !this.#delayed.isEmpty || !(this.#fences.isEmpty || this.#fenceKind === kind);
  }

  /** Whether all commands of class `lowest` and above have replied. */
  hasReplied(lowest: number): boolean {
    return this.#classes.every((sequence, at) => at < lowest || sequence.isEmpty);
  }

  /** Makes later commands of higher classes wait for the reply. Call it after `delay`. */
  enter(reply: OrderedReply, orderClass: OrderClass): void {
    reply.sequence = this.#classes[orderClass];
    reply.number = reply.sequence.begin();
  }

  /** `startReady` calls `start` once the command may run. Undefined `keys` stand for all keys. */
  delay(rank: number, keys: readonly string[] | undefined, start: () => void, group?: Joinable): void {
    this.#delayed.add(rank, keys, start, group);
  }

  /**
   * For a command that has started: calls `next` once the earlier commands of its class have replied, and those of lower
   * classes that took it along.
   */
  afterEarlier({ sequence, number, limits = [] }: OrderedReply, next: () => void): void {
    let awaited = limits.length + 1;
    const passed = (): void => {
      if (--awaited === 0) next();
    };
    for (const [at, limit] of limits.entries()) this.#classes[at].before(limit, passed);
    if (sequence === undefined) passed();
    else sequence.before(number, passed);
  }

  /** Like `delay`, for a command that uses the connection's state. Later requests wait until it has started. */
  hold(rank: number, start: () => void): void {
    this.requests.suspend();
    this.#isHolding = true;
    this.delay(rank, undefined, () => {
      this.#isHolding = false;
      this.requests.resumeWith(start);
    });
  }

  /** Starts a message once all earlier commands on keys and earlier messages have replied. It delays only messages. */
  afterAll(reply: OrderedReply, start: () => void): void {
    this.#delayed.addPassable(AFTER_ALL, start);
    this.enter(reply, RELEASE);
    this.startReady();
  }

  /**
   * Calls `begin` once all earlier commands have replied, or now if it `overtakes` them. Holds later requests until
   * `reply` is complete.
   */
  runAlone(reply: OrderedReply, begin: () => void, overtakes = false): void {
    this.#raise({ reply, begin, isLiftedEarly: false, overtakes, hasBegun: false });
  }

  /**
   * Starts a fence. `isClear` says that it need not wait for any earlier command that is not a fence. Otherwise it waits
   * for all.
   */
  runFence(reply: OrderedReply, kind: FenceKind, isClear: boolean, start: () => void): void {
    const begin = (): void => {
      this.#fenceKind = kind;
      this.#fenceNumbers ??= new Map();
      this.#fenceNumbers.set(reply, this.#fences.begin());
      start();
    };
    if (isClear && (this.#fences.isEmpty || kind === this.#fenceKind)) begin();
    else this.#raise({ reply, begin, isLiftedEarly: true, hasBegun: false });
  }

  /** Resolves once the fences that run together with `reply`, and precede it, have replied. */
  afterEarlierFences(reply: OrderedReply): Promise<void> {
    return new Promise((resolve) => this.#fences.before(this.#fenceNumbers?.get(reply) ?? 0, resolve));
  }

  /** Starts what has waited for this reply. */
  onReply(reply: OrderedReply): void {
    this.#leave(reply);
    // Resuming can reuse `reply` for another request, so compare it first.
    if (this.#barrier?.reply === reply) {
      this.#barrier = undefined;
      this.requests.resume();
    } else if (this.#barrier !== undefined) this.#beginBarrier();
    this.startReady();
  }

  /** Delayed writes and messages still run after their client has disconnected. */
  onDiscarded(reply: OrderedReply): void {
    this.#leave(reply);
    this.startReady();
  }

  startReady(): void {
    this.#delayed.startReady();
  }

  #leave(reply: OrderedReply): void {
    const { sequence, number } = reply;
    reply.sequence = reply.limits = undefined;
    sequence?.end(number);
    const fence = this.#fences.isEmpty ? undefined : this.#fenceNumbers?.get(reply);
    if (fence === undefined) return;
    this.#fenceNumbers?.delete(reply);
    this.#fences.end(fence);
  }

  #raise(barrier: Barrier): void {
    this.#barrier = barrier;
    this.requests.suspend();
    this.#beginBarrier();
  }

  #beginBarrier(): void {
    const barrier = this.#barrier;
    if (barrier === undefined || barrier.hasBegun || !(barrier.overtakes || this.requests.isFirst(barrier.reply)))
      return;
    barrier.hasBegun = true;
    // `begin` may complete at once, and later requests must not run before it returns.
    this.#isBeginning = true;
    barrier.begin();
    this.#isBeginning = false;
    if (barrier.isLiftedEarly && this.#barrier === barrier) this.#barrier = undefined;
    if (this.#barrier === undefined) this.requests.resume();
  }
}
