/**
 * Turns the reports of a key's replicas into one invalidation. A *round* begins with the first report, and ends once all
 * replicas have reported, or after `ROUND_MS_MAX`. A read that follows then finds the write at whichever replica it uses.
 */

import type { Timer, Timers } from '../../ports/timers.js';
import type { Peer } from '../../wire/peer.js';
import { ROUND_MS_MAX } from './limits.js';

/** Undefined is this node. */
export type Reporter = Peer | undefined;

interface Round {
  readonly awaited: Set<Reporter>;
  readonly timer: Timer;
  readonly waiters: (() => void)[];
  /** 0 if the reports differ. */
  version: number;
}

export class Rounds<Subject> {
  readonly #open = new Map<Subject, Round>();
  /** The number of holds on each subject. */
  readonly #holds = new Map<Subject, number>();

  constructor(
    private readonly timers: Timers,
    private readonly reportersOf: (subject: Subject) => readonly Reporter[],
    private readonly ended: (subject: Subject, version: number) => void,
  ) {}

  subjects(): Subject[] {
    return [...this.#open.keys()];
  }

  report(subject: Subject, from: Reporter, version: number): void {
    let round = this.#open.get(subject);
    if (round === undefined) {
      const reporters = this.reportersOf(subject);
      if (reporters.every((reporter) => reporter === from) && !this.#holds.has(subject)) {
        this.ended(subject, version);
        return;
      }
      const timer = this.timers.after(ROUND_MS_MAX, () => this.#end(subject, timer));
      round = { awaited: new Set(reporters), timer, waiters: [], version };
      this.#open.set(subject, round);
    }
    if (round.version !== version) round.version = 0;
    if (round.awaited.delete(from)) this.#endIfComplete(subject);
  }

  /** Until the returned function is called, the subject's rounds end only by their timeout. */
  hold(subject: Subject): () => void {
    this.#holds.set(subject, (this.#holds.get(subject) ?? 0) + 1);
    return () => {
      const left = (this.#holds.get(subject) ?? 1) - 1;
      if (left === 0) this.#holds.delete(subject);
      else this.#holds.set(subject, left);
      this.#endIfComplete(subject);
    };
  }

  /** Returns undefined if there is no round. */
  whenEnded(subject: Subject): Promise<void> | undefined {
    const round = this.#open.get(subject);
    return round && new Promise((resolve) => round.waiters.push(resolve));
  }

  endAll(): void {
    for (const [subject, { timer }] of [...this.#open]) this.#end(subject, timer);
  }

  #endIfComplete(subject: Subject): void {
    const round = this.#open.get(subject);
    // The local replica reports each row of a collection separately.
    if (round?.awaited.size === 0 && !this.#holds.has(subject))
      this.timers.endOfTick(() => this.#end(subject, round.timer));
  }

  /** `timer` identifies the round. */
  #end(subject: Subject, timer: Timer): void {
    const round = this.#open.get(subject);
    if (round?.timer !== timer) return;
    timer.stop();
    this.#open.delete(subject);
    this.ended(subject, round.version);
    for (const waiter of round.waiters) waiter();
  }
}
