/** Computes the rate limit for background work, in keys per second. Uses no clock or timers. */
import {
  COOLDOWN_TICKS,
  DIRTY_SHARE_TARGET,
  GROWTH,
  PRESSURE_HIGH,
  PRESSURE_LOW,
  PROBE_PERIOD_TICKS,
  PROBE_TICKS,
  QUIET_GROWTH,
  QUIET_OPERATIONS,
  SHRINK_FACTOR_MIN,
  TARGET_FACTOR,
  TARGET_US_MAX,
  TARGET_US_MIN,
  USED_SHARE_MIN,
} from './limits.js';
import { IDLE_LOAD, type NodeLoad } from './node-load.js';

export interface RateOptions {
  /** Target for the client p99. If 0, it is derived from the p99 without background work. */
  readonly targetMs: number;
  /** Minimum keys per second, which guarantees that repairs finish. */
  readonly rateMin: number;
  /** Maximum keys per second, reached when there is no client traffic. */
  readonly rateMax: number;
}

/** The measurements of one tick. A value is undefined if there were too few samples. */
export interface Measurements {
  /** Number of client gets and puts in the last few seconds. */
  readonly operations: number;
  readonly recentP99Us: number | undefined;
  readonly minuteP99Us: number | undefined;
  /** The clients' p99 without background work. */
  readonly baselineP99Us: number | undefined;
  /** The p90 event loop delay over the last few seconds. */
  readonly loopDelayUs: number | undefined;
  /** Unflushed bytes as a fraction of the object memory limit. */
  readonly dirtyShare: number;
  /** Whether there is background work. */
  readonly isWorking: boolean;
  /** How much of the rate was used in the last tick. */
  readonly usedShare: number;
  /** The worst load that peers have reported. */
  readonly peers: NodeLoad;
}

/**
 * Pressure is the highest of the recent p99, the event loop delay and the unflushed bytes, each as a fraction of its
 * target, on this node or any peer.
 *
 * ```
 *            0         LOW      HIGH   target
 *   pressure ├──────────┼─────────┼──────┼──────────>
 *   rate      +10 % / s    hold     × HIGH / pressure
 * ```
 */
export class RateController {
  /** The current target for the client p99. */
  targetUs: number;
  /** This node's load, as reported to peers. */
  load: NodeLoad = IDLE_LOAD;
  #rate: number;
  /** The last rate that did not hurt client latency. The rate drops back to it when client traffic resumes. */
  #safeRate: number;
  #cooldownTicks = 0;
  #ticksSinceProbe = 0;

  constructor(private readonly options: RateOptions) {
    // Start at the minimum, because the effect on clients is still unknown.
    this.#rate = options.rateMin;
    this.#safeRate = options.rateMin;
    this.targetUs = this.#target(undefined);
  }

  /** The current limit, in keys per second. */
  get rate(): number {
    return this.#isProbing ? this.options.rateMin : this.#rate;
  }

  get isLowest(): boolean {
    return this.rate <= this.options.rateMin;
  }

  /** The rate as a share of the highest rate. */
  get share(): number {
    return this.rate / this.options.rateMax;
  }

  /** Sets the rate for the next tick. Returns true if the caller should discard its recent measurements. */
  tick(measured: Measurements): boolean {
    this.targetUs = this.#target(measured.baselineP99Us);
    this.load = this.#localLoad(measured);
    const isBusy = this.load.isBusy || measured.peers.isBusy;
    if (this.#advanceProbe(isBusy)) return !this.#isProbing;
    if (this.#cooldownTicks > 0) {
      this.#cooldownTicks--;
      return false;
    }
    const pressure = Math.max(this.load.pressure, measured.peers.pressure);
    if (pressure > PRESSURE_HIGH)
      return this.#shrinkTo(this.#rate * Math.max(SHRINK_FACTOR_MIN, PRESSURE_HIGH / pressure), isBusy);
    if (!isBusy) {
      // Peers are polled only while work is running, so new work must start at a rate known to be safe for their
      // clients.
      this.#rate = measured.isWorking ? this.#bounded(this.#rate * QUIET_GROWTH) : Math.min(this.#rate, this.#safeRate);
      return false;
    }
    if (this.#rate > this.#safeRate) return this.#shrinkTo(this.#safeRate, isBusy);
    // The target applies to the one-minute p99. While that is too high, the rate does not grow, however good the last
    // few seconds were.
    const isOnTarget = this.load.isMinuteOnTarget && measured.peers.isMinuteOnTarget;
    if (isOnTarget && pressure < PRESSURE_LOW && measured.usedShare >= USED_SHARE_MIN)
      this.#rate = this.#bounded(this.#rate * GROWTH);
    this.#safeRate = this.#rate;
    return false;
  }

  get #isProbing(): boolean {
    return this.#ticksSinceProbe > PROBE_PERIOD_TICKS;
  }

  /** Returns whether this tick belongs to, or ends, a probe of baseline latency. */
  #advanceProbe(isBusy: boolean): boolean {
    const isDue = this.options.targetMs === 0 && isBusy && this.#rate > this.options.rateMin;
    if (!isDue) {
      this.#ticksSinceProbe = 0;
      return false;
    }
    const wasProbing = this.#isProbing;
    this.#ticksSinceProbe++;
    if (this.#ticksSinceProbe > PROBE_PERIOD_TICKS + PROBE_TICKS) this.#ticksSinceProbe = 0;
    return wasProbing || this.#isProbing;
  }

  #localLoad({ operations, recentP99Us = 0, loopDelayUs = 0, dirtyShare, minuteP99Us }: Measurements): NodeLoad {
    const isBusy = operations >= QUIET_OPERATIONS;
    return {
      isBusy,
      pressure: Math.max(recentP99Us / this.targetUs, loopDelayUs / this.targetUs, dirtyShare / DIRTY_SHARE_TARGET),
      isMinuteOnTarget: !isBusy || (minuteP99Us !== undefined && minuteP99Us <= this.targetUs),
    };
  }

  #shrinkTo(rate: number, isBusy: boolean): boolean {
    const before = this.#rate;
    this.#rate = this.#bounded(rate);
    if (isBusy) this.#safeRate = this.#rate;
    if (this.#rate === before) return false;
    this.#cooldownTicks = COOLDOWN_TICKS;
    return true;
  }

  #bounded(rate: number): number {
    return Math.min(this.options.rateMax, Math.max(this.options.rateMin, rate));
  }

  #target(baselineP99Us: number | undefined): number {
    if (this.options.targetMs > 0) return this.options.targetMs * 1000;
    return Math.min(TARGET_US_MAX, Math.max(TARGET_US_MIN, TARGET_FACTOR * (baselineP99Us ?? 0)));
  }
}
