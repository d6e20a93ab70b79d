/**
 * HOT PATH. Delays a connection's commands until the earlier ones of lower classes have replied (`order-class.ts`).
 * Later commands pass a delayed one unless they share a key with it. Once started, commands on one key are ordered by
 * the cluster session.
 */

import { type OrderClass, RELEASE } from '../../protocol/catalog/order-class.js';
import { Sequence } from './sequence.js';

/** A command waits for the classes below its rank. */
export const AFTER_ALL = RELEASE + 1;

/** A command's place among those of its class, until it has replied. */
export interface OrderedReply {
  sequence: Sequence | undefined;
  number: number;
}

interface Delayed {
  readonly keys: readonly string[] | undefined;
  readonly number: number;
  readonly start: () => void;
  readonly followers: (() => void)[];
}

export class CommandOrder {
  /** Set by `DYNAMO ORDER`. Otherwise the node's `command-order` applies. */
  mode: 'locks' | 'full' | undefined;
  /** The last delayed command, if later ones may join it. */
  joinable: object | undefined;
  readonly #classes = [new Sequence(), new Sequence(), new Sequence()];
  readonly #delayed = new Sequence();
  #lastOnKey: Map<string, Delayed> | undefined;
  #lastOnAllKeys: Delayed | undefined;
  readonly #ready: Delayed[] = [];
  #isStarting = false;

  /** Whether a new command must go through `delay`. */
  mayWait(rank: number): boolean {
    for (let at = 0; at < rank; at++) if (!this.#classes[at].isEmpty) return true;
    return !this.#delayed.isEmpty;
  }

  /** Makes later commands of higher classes wait for the reply. Call it after `delay`. */
  enter(reply: OrderedReply, orderClass: OrderClass): void {
    reply.sequence = this.#classes[orderClass];
    reply.number = reply.sequence.begin();
  }

  /** `startReady` calls `start` once the command may run. Undefined `keys` stand for all keys. */
  delay(rank: number, keys: readonly string[] | undefined, start: () => void): void {
    const command: Delayed = { keys, number: this.#delayed.begin(), start, followers: [] };
    let awaited = 1;
    const passed = (): void => {
      if (--awaited === 0) this.#ready.push(command);
    };
    const obstacle = (): typeof passed => {
      awaited++;
      return passed;
    };
    this.joinable = undefined;
    for (let at = 0; at < rank; at++) this.#classes[at].before(this.#classes[at].next, obstacle());
    this.#lastOnAllKeys?.followers.push(obstacle());
    if (keys === undefined) {
      this.#delayed.before(command.number, obstacle());
      this.#lastOnAllKeys = command;
    } else {
      this.#lastOnKey ??= new Map();
      for (const key of keys) this.#lastOnKey.get(key)?.followers.push(obstacle());
      for (const key of keys) this.#lastOnKey.set(key, command);
    }
    passed();
  }

  /** Call `startReady` afterwards. */
  leave(reply: OrderedReply): void {
    const { sequence, number } = reply;
    reply.sequence = undefined;
    sequence?.end(number);
  }

  startReady(): void {
    if (this.#isStarting || this.#ready.length === 0) return;
    this.#isStarting = true;
    // The list grows meanwhile.
    for (const command of this.#ready) {
      this.#delayed.end(command.number);
      if (this.#lastOnAllKeys === command) this.#lastOnAllKeys = undefined;
      for (const key of command.keys ?? []) if (this.#lastOnKey?.get(key) === command) this.#lastOnKey.delete(key);
      for (const follower of command.followers) follower();
      command.start();
    }
    this.#ready.length = 0;
    this.#isStarting = false;
  }
}
