/**
 * Advances the time that clients see, for an application's tests. Only the process that has started the nodes calls
 * this: no command, option or peer message leads here.
 *
 * The wall clock and the hybrid clock jump together. The monotonic clock, which times failure detection, leases and
 * locks, does not move, and nodes go on comparing their system clocks. The hybrid clock records the jump as a leap, so
 * tombstones, hints and downtimes do not age.
 *
 * All nodes jump at one instant, because a node that lagged would revive the keys that another has shown as expired.
 * A prepared node therefore checks for that instant whenever it reads the wall clock.
 */
import type { ClientTimers } from '../membership/clocks/client-timers.js';
import type { WallClock } from '../membership/clocks/wall-clock.js';
import { endOfTick, sleep, type Timers } from '../ports/timers.js';
import { COUNTERS_PER_MS, type HybridClock } from '../versioning/hybrid-clock.js';

/** The phases after the jump. Every node must finish one before any begins the next. */
export const ADVANCE_PHASES = ['expire', 'deliver'] as const;
export type AdvancePhase = (typeof ADVANCE_PHASES)[number];

/** The wall clocks of one machine's processes differ by their rounding. */
const ROUNDING_MS = 2;

export interface AdvanceDependencies {
  readonly clock: WallClock;
  readonly hybridClock: HybridClock;
  readonly timers: Timers;
  readonly clientTimers: ClientTimers;
  /** Each resolves once it has handled what is due. They run in this order, at the end of a tick. */
  readonly expirySteps: readonly (() => unknown)[];
  /** Resolves once this node's events have reached other nodes, and their invalidations have reached this one. */
  readonly deliver: () => Promise<void>;
}

export class TimeAdvance {
  constructor(private readonly deps: AdvanceDependencies) {
    // A write of a node that has jumped can arrive first. A TTL records the difference between the two clocks, so one
    // must not jump without the other.
    deps.hybridClock.onLeap(() => deps.clock.beforeReading?.());
  }

  /**
   * `totalMs` is the sum of all advances, including this one. `isDue` must become true for all nodes at once, and only
   * after all are prepared.
   */
  async prepare(totalMs: number, isDue: () => boolean): Promise<void> {
    const { clock, hybridClock, timers } = this.deps;
    // Requests that have already arrived begin at the old time.
    await sleep(timers, 0);
    clock.beforeReading = () => {
      if (!isDue()) return;
      clock.beforeReading = undefined;
      clock.advance(totalMs);
      hybridClock.advanceTo(clock.nowMs() * COUNTERS_PER_MS);
    };
    await sleep(timers, 0);
  }

  async run(phase: AdvancePhase): Promise<void> {
    const { clientTimers, clock, deliver, expirySteps, timers } = this.deps;
    if (phase === 'expire') {
      clock.beforeReading?.();
      await sleep(timers, ROUNDING_MS);
      await clientTimers.catchUp();
      for (const step of expirySteps) await endOfTick(timers).then(step);
    } else await deliver();
    // Replies and messages are written at the end of the tick.
    await sleep(timers, 0);
  }
}
