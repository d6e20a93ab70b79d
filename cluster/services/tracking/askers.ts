/** The nodes that want to know what is written at this one. */
import type { Timer, Timers } from '../../ports/timers.js';
import type { NodeId } from '../../ring/ring.js';
import { FORGET_MS } from './limits.js';
import { News } from './news.js';

interface Follower {
  readonly news: News;
  /** Whether it has asked since the last look. */
  hasAsked: boolean;
  /** Whether it was told, since it asked last, that there is something. */
  isCalled: boolean;
}

export class Askers {
  readonly #timers: Timers;
  /** Tells a node that there is something. */
  readonly #call: (node: NodeId) => void;
  /** Is told when the first one comes, and when the last one has gone. */
  readonly #changed: () => void;
  readonly #all = new Map<NodeId, Follower>();
  #look: Timer | undefined;

  constructor(timers: Timers, call: (node: NodeId) => void, changed: () => void) {
    this.#timers = timers;
    this.#call = call;
    this.#changed = changed;
  }

  get isEmpty(): boolean {
    return this.#all.size === 0;
  }

  /** HOT PATH while there are any. */
  written(name: string, version: number): void {
    for (const [node, asker] of this.#all) {
      asker.news.add(name, version);
      this.#callOnce(node, asker);
    }
  }

  allWritten(): void {
    for (const [node, asker] of this.#all) {
      asker.news.addAll();
      this.#callOnce(node, asker);
    }
  }

  /** The answer for a node that asks. */
  answer(node: NodeId): Buffer {
    const asker = this.#all.get(node) ?? { news: new News(), hasAsked: true, isCalled: false };
    asker.hasAsked = true;
    asker.isCalled = false;
    if (!this.#all.has(node)) {
      this.#all.set(node, asker);
      this.#look ??= this.#timers.every(FORGET_MS, () => this.#forget());
      if (this.#all.size === 1) this.#changed();
    }
    return asker.news.take();
  }

  stop(): void {
    this.#all.clear();
    this.#end();
  }

  #callOnce(node: NodeId, asker: Follower): void {
    if (asker.isCalled) return;
    asker.isCalled = true;
    // What else this turn writes goes with it.
    this.#timers.endOfTurn(() => this.#call(node));
  }

  #forget(): void {
    for (const [node, asker] of this.#all) {
      if (!asker.hasAsked) this.#all.delete(node);
      asker.hasAsked = false;
    }
    if (this.isEmpty) this.#end();
  }

  #end(): void {
    this.#look?.stop();
    this.#look = undefined;
    this.#changed();
  }
}
