/**
 * Sends each peer a stamp from time to time (`forward-stamp.ts`). The longer the last stamp is ago, the further two
 * monotonic clocks may have drifted apart, and an idle link carries no stamps. Without this, a delayed operation could
 * seem to be in time.
 */
import type { Clock } from '../ports/clock.js';
import type { Timer, Timers } from '../ports/timers.js';
import { greetWithStamp, type Stamp } from './forward-stamp.js';
import type { Peer } from './peer.js';

/** Each peer gets one stamp in this time. Clocks drift at most 120 ms apart in it. */
const ROUND_MS = 120_000;
const TICK_MS = 4_000;

export class StampRounds {
  readonly #world: { readonly clock: Clock; readonly timers: Timers };
  readonly #peers: { values(): Iterable<Peer> };
  readonly #forwarding: Omit<Stamp, 'sentUs'>;
  /** How many peers are due, including fractions. */
  #due = 0;
  #turn = 0;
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
      this.#turn = (this.#turn + 1) % peers.length;
      const peer = peers[this.#turn];
      if (peer?.reachable() === true) greetWithStamp(peer, this.#world.clock, this.#forwarding);
    }
  }
}
