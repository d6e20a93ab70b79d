/**
 * HOT PATH. The commands of a connection that wait to start. A command on a single key takes along those that wait
 * directly behind it for that key, and for nothing else. They would otherwise take a round trip each.
 */

import { Sequence } from './sequence.js';

/** A command's place among those of its class, until it has replied. */
export interface OrderedReply {
  sequence: Sequence | undefined;
  number: number;
  /** Set if it was taken along: for each lower class, the number of the first command that came after it. */
  limits: readonly number[] | undefined;
}

/** Commands that can start together with those that wait behind them. They have a single key, or wait for all keys. */
export interface Joinable {
  /** The same for commands that have the same database and user. */
  readonly context: unknown;
  replies(): readonly OrderedReply[];
  /** Takes over the commands of `next` to run them in one job, if it can. Starting `next` then does nothing. */
  absorb?(next: Joinable): boolean;
}

class Delayed {
  /** The obstacles that have yet to pass. */
  awaited = 1;
  /** For each class that it waits for, the number of the first command that came after it. */
  readonly limits: number[] = [];
  /** The same for the fences. */
  fenceLimit = 0;
  readonly followers: (() => void)[] = [];
  /** The following command on its key, if that has no other. */
  next: Delayed | undefined;

  constructor(
    readonly keys: readonly string[] | undefined,
    /** Undefined if no command waits for its start. */
    readonly number: number | undefined,
    readonly start: () => void,
    public group: Joinable | undefined,
  ) {}
}

export class DelayedCommands {
  readonly #waiting = new Sequence();
  #lastOnKey: Map<string, Delayed> | undefined;
  #lastOnAllKeys: Delayed | undefined;
  readonly #ready: Delayed[] = [];
  #isStarting = false;

  constructor(
    private readonly classes: readonly Sequence[],
    private readonly fences: Sequence,
  ) {}

  get isEmpty(): boolean {
    return this.#waiting.isEmpty;
  }

  /** The command waits for the classes below `rank`, for the fences, and for earlier commands on its keys to start. */
  add(rank: number, keys: readonly string[] | undefined, start: () => void, group: Joinable | undefined): void {
    const number = this.#waiting.begin();
    const command = new Delayed(keys, number, start, group);
    const passed = this.#await(command, rank);
    const obstacle = (): typeof passed => {
      command.awaited++;
      return passed;
    };
    const lastOnAll = this.#lastOnAllKeys;
    lastOnAll?.followers.push(obstacle());
    if (keys === undefined) {
      if (lastOnAll?.number === number - 1) lastOnAll.next = command;
      this.#waiting.before(number, obstacle());
      this.#lastOnAllKeys = command;
    } else {
      this.#lastOnKey ??= new Map();
      for (const key of keys) {
        const last = this.#lastOnKey.get(key);
        last?.followers.push(obstacle());
        if (last !== undefined && lastOnAll === undefined && keys.length === 1) last.next = command;
      }
      for (const key of keys) this.#lastOnKey.set(key, command);
    }
    passed();
  }

  /** Adds a command that waits only for the classes below `rank` and the fences. All later commands may pass it. */
  addPassable(rank: number, start: () => void): void {
    this.#await(new Delayed([], undefined, start, undefined), rank)();
  }

  startReady(): void {
    if (this.#isStarting || this.#ready.length === 0) return;
    this.#isStarting = true;
    // The list grows meanwhile.
    for (const command of this.#ready) {
      if (command.group !== undefined && command.next !== undefined) this.#takeAlong(command, command.group);
      if (command.number !== undefined) this.#waiting.end(command.number);
      if (this.#lastOnAllKeys === command) this.#lastOnAllKeys = undefined;
      for (const key of command.keys ?? []) if (this.#lastOnKey?.get(key) === command) this.#lastOnKey.delete(key);
      for (const follower of command.followers) follower();
      command.start();
    }
    this.#ready.length = 0;
    this.#isStarting = false;
  }

  /** Returns the function that counts one obstacle as passed. The caller must call it once more than it adds any. */
  #await(command: Delayed, rank: number): () => void {
    const passed = (): void => {
      if (--command.awaited === 0) this.#ready.push(command);
    };
    for (let at = 0; at < rank; at++) {
      const sequence = this.classes[at];
      command.limits.push(sequence.next);
      command.awaited++;
      sequence.before(sequence.next, passed);
    }
    command.fenceLimit = this.fences.next;
    command.awaited++;
    this.fences.before(command.fenceLimit, passed);
    return passed;
  }

  /**
   * A follower need not wait for the replies of those that start with it. The session keeps their order on a single key,
   * and a job on any keys.
   */
  #takeAlong(first: Delayed, group: Joinable): void {
    const { classes } = this;
    const members = classes.map(() => new Set<number>());
    const firstOpen = classes.map(() => 0);
    const isPassed = (limit: number, at: number): boolean => {
      firstOpen[at] = classes[at].firstOpen(firstOpen[at], limit, members[at]);
      return firstOpen[at] >= limit;
    };
    let [host, replies] = [group, group.replies()];
    for (let next = first.next; next?.group !== undefined; next = next.next) {
      for (const { sequence, number } of replies) if (sequence) members[classes.indexOf(sequence)].add(number);
      replies = next.group.replies();
      if (next.group.context !== group.context || next.fenceLimit !== first.fenceLimit) return;
      if (!next.limits.every(isPassed)) return;
      if (host.absorb?.(next.group) !== true) {
        if (first.keys === undefined) return;
        host = next.group;
      }
      for (const reply of replies) reply.limits = next.limits;
      next.group = undefined;
      // Its obstacles still pass later, and must not make it ready again.
      next.awaited = -1;
      this.#ready.push(next);
    }
  }
}
