/**
 * Periodically sends each peer a stamp (`forward-stamp.ts`). An idle link carries no stamps, so the allowance for clock
 * drift would keep growing, and a delayed request could appear to be on time.
 */
import type { Clock } from '../ports/clock.js';
import type { Timer, Timers } from '../ports/timers.js';
import { type Stamp, sendStamp } from './forward-stamp.js';
import type { Peer } from './peer.js';

/** Interval between stamps to each peer. Clocks drift at most 120 ms in this time. */
const ROUND_MS = 120_000;
const TICK_MS = 4_000;

export class StampRounds {
  readonly #world: { readonly clock: Clock; readonly timers: Timers };
  readonly #peers: { values(): Iterable<Peer> };
  readonly #forwarding: Omit<Stamp, 'sentUs'>;
  /** Number of peers due to be sent a timestamp. The fractional part carries over to the next tick. */
  #due = 0;
  #cursor = 0;
  #ticks: Timer | undefined;

  constructor(
    world: { readonly clock: Clock; readonly timers: Timers },
    peers: { values(): Iterable<Peer> },
    forwarding: Omit<Stamp, 'sentUs'>,
  ) {
    this.#world = world;
    this.#peers = peers;
    this.#forwarding = forwarding;
  }

  start(): void {
    this.#ticks = this.#world.timers.every(TICK_MS, () => this.#tick());
  }

  stop(): Promise<void> {
    this.#ticks?.stop();
    return Promise.resolve();
  }

  #tick(): void {
    const peers = [...this.#peers.values()];
    this.#due += (peers.length * TICK_MS) / ROUND_MS;
    for (; this.#due >= 1; this.#due--) {
      this.#cursor = (this.#cursor + 1) % peers.length;
      const peer = peers[this.#cursor];
      if (peer?.reachable() === true) sendStamp(peer, this.#world.clock, this.#forwarding);
    }
  }
}
