/**
 * HOT PATH. The commands of a connection that wait to start. A command that starts takes along those that wait directly
 * behind it for the same key, and for nothing else. They would otherwise take a round trip each.
 */

import { Sequence } from './sequence.js';

/** A command's place among those of its class, until it has replied. */
export interface OrderedReply {
  sequence: Sequence | undefined;
  number: number;
}

/** Commands that can run as one job with those that wait behind them. */
export interface Joinable {
  replies(): readonly OrderedReply[];
  /** Takes over the commands of `next`, if it can. Starting `next` then does nothing. */
  absorb(next: this): boolean;
}

/** Calls `passed` once, possibly at once. `startReady` must follow. */
export type Obstacle = (passed: () => void) => void;

class Delayed {
  /** The obstacles that have yet to pass. */
  awaited = 1;
  /** For each class that it waits for, the number of the first command that came after it. */
  readonly limits: number[] = [];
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

  constructor(private readonly classes: readonly Sequence[]) {}

  get isEmpty(): boolean {
    return this.#waiting.isEmpty;
  }

  hasKey(key: string): boolean {
    return this.#lastOnKey?.has(key) === true;
  }

  /** The command waits for the classes below `rank`, for `obstacles`, and for earlier commands on its keys to start. */
  add(
    rank: number,
    keys: readonly string[] | undefined,
    start: () => void,
    group: Joinable | undefined,
    obstacles: readonly Obstacle[],
  ): void {
    const number = this.#waiting.begin();
    const command = new Delayed(keys, number, start, group);
    const passed = this.#await(command, rank, obstacles);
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

  /** Adds a command that waits only for the classes below `rank` and `obstacles`. All later commands may pass it. */
  addPassable(rank: number, start: () => void, obstacles: readonly Obstacle[]): void {
    this.#await(new Delayed([], undefined, start, undefined), rank, obstacles)();
  }

  startReady(): void {
    if (this.#isStarting || this.#ready.length === 0) return;
    this.#isStarting = true;
    // The list grows meanwhile.
    for (const command of this.#ready) {
      if (command.group !== undefined && command.next !== undefined) this.#absorbFollowers(command, command.group);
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
  #await(command: Delayed, rank: number, obstacles: readonly Obstacle[]): () => void {
    const passed = (): void => {
      if (--command.awaited === 0) this.#ready.push(command);
    };
    for (let at = 0; at < rank; at++) {
      const sequence = this.classes[at];
      command.limits.push(sequence.next);
      command.awaited++;
      sequence.before(sequence.next, passed);
    }
    command.awaited += obstacles.length;
    for (const each of obstacles) each(passed);
    return passed;
  }

  /** A follower that waits for a reply of the group itself may join it, because the job keeps their order. */
  #absorbFollowers(first: Delayed, group: Joinable): void {
    const { classes } = this;
    const members = classes.map(() => new Set<number>());
    const firstOpen = classes.map(() => 0);
    const isPassed = (limit: number, at: number): boolean => {
      firstOpen[at] = classes[at].firstOpen(firstOpen[at], limit, members[at]);
      return firstOpen[at] >= limit;
    };
    let replies = group.replies();
    for (let next = first.next; next?.group !== undefined; next = next.next) {
      for (const { sequence, number } of replies) if (sequence) members[classes.indexOf(sequence)].add(number);
      replies = next.group.replies();
      if (!next.limits.every(isPassed) || !group.absorb(next.group)) return;
      next.group = undefined;
      // Its obstacles still pass later, and must not make it ready again.
      next.awaited = -1;
      this.#ready.push(next);
    }
  }
}
