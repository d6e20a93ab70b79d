/** Computes how many keys a second background work may handle. Without time or timers. */
import {
  DIRTY_SHARE_TARGET,
  EASY,
  GROWTH,
  LOOK_PERIOD_TICKS,
  LOOK_TICKS,
  NEAR,
  QUIET_GROWTH,
  QUIET_OPERATIONS,
  SETTLE_TICKS,
  SHRINK_MOST,
  TARGET_FACTOR,
  TARGET_US_MAX,
  TARGET_US_MIN,
  USED_SHARE_MIN,
} from './limits.js';
import { AT_REST, type Strain } from './strain.js';

export interface PaceOptions {
  /** The target for the clients' p99. 0: it follows from the p99 without background work. */
  readonly targetMs: number;
  /** Keys a second that are always allowed, so that healing comes to an end. */
  readonly rateMin: number;
  /** Keys a second for a node without clients. */
  readonly rateMax: number;
}

/** The measurements of a tick. Undefined values: too little was measured. */
export interface Sight {
  /** Clients' gets and puts in the last seconds. */
  readonly operations: number;
  readonly recentP99Us: number | undefined;
  readonly minuteP99Us: number | undefined;
  /** The clients' p99 without background work. */
  readonly aloneP99Us: number | undefined;
  /** The p90 of the delay of timers in the last seconds. */
  readonly loopDelayUs: number | undefined;
  /** Bytes that are not in the store yet, as a share of the memory for objects. */
  readonly dirtyShare: number;
  /** Whether there is background work. */
  readonly isWorking: boolean;
  /** How much of the rate was used in the last tick. */
  readonly usedShare: number;
  /** The worst load that peers have reported. */
  readonly peers: Strain;
}

/**
 * ```
 *            0        EASY      NEAR   target
 *   pressure ├──────────┼─────────┼──────┼──────────>     the p99 of the last seconds, the loop's delay, the unwritten
 *              grow 10 %    hold    shrink to NEAR/pressure        bytes, each as a share of its target; or a peer's
 *              a second
 * ```
 */
export class Pace {
  /** The present target for the clients' p99. */
  targetUs: number;
  /** The load of this node, for its peers. */
  strain: Strain = AT_REST;
  #rate: number;
  /** The last rate that did not hurt clients. When clients come back, the rate begins here. */
  #borne: number;
  #settling = 0;
  #sinceLook = 0;

  constructor(private readonly options: PaceOptions) {
    // It is not known yet whether clients would suffer.
    this.#rate = options.rateMin;
    this.#borne = options.rateMin;
    this.targetUs = this.#target(undefined);
  }

  /** Keys a second, now. */
  get rate(): number {
    return this.#isLooking ? this.options.rateMin : this.#rate;
  }

  /** Whether the rate is the lowest possible. */
  get isLowest(): boolean {
    return this.rate <= this.options.rateMin;
  }

  /** The rate as a share of the highest rate. */
  get share(): number {
    return this.rate / this.options.rateMax;
  }

  /** Sets the rate for the next tick. Returns whether the measurements of the last seconds no longer count. */
  tick(sight: Sight): boolean {
    this.targetUs = this.#target(sight.aloneP99Us);
    this.strain = this.#ownStrain(sight);
    const isBusy = this.strain.isBusy || sight.peers.isBusy;
    if (this.#look(isBusy)) return !this.#isLooking;
    if (this.#settling > 0) {
      this.#settling--;
      return false;
    }
    const pressure = Math.max(this.strain.pressure, sight.peers.pressure);
    if (pressure > NEAR) return this.#shrinkTo(this.#rate * Math.max(SHRINK_MOST, NEAR / pressure), isBusy);
    if (!isBusy) {
      // Peers are asked only while there is work. So new work begins with a rate that their clients have borne before.
      this.#rate = sight.isWorking ? this.#bounded(this.#rate * QUIET_GROWTH) : Math.min(this.#rate, this.#borne);
      return false;
    }
    if (this.#rate > this.#borne) return this.#shrinkTo(this.#borne, isBusy);
    // The last minute is the promise. While it exceeds the target nothing grows, whatever the last seconds say.
    const isKept = this.strain.isMinuteKept && sight.peers.isMinuteKept;
    if (isKept && pressure < EASY && sight.usedShare >= USED_SHARE_MIN) this.#rate = this.#bounded(this.#rate * GROWTH);
    this.#borne = this.#rate;
    return false;
  }

  get #isLooking(): boolean {
    return this.#sinceLook > LOOK_PERIOD_TICKS;
  }

  /** Whether this tick is part of a measurement without background work, or ends one. */
  #look(isBusy: boolean): boolean {
    const isDue = this.options.targetMs === 0 && isBusy && this.#rate > this.options.rateMin;
    if (!isDue) {
      this.#sinceLook = 0;
      return false;
    }
    const wasLooking = this.#isLooking;
    this.#sinceLook++;
    if (this.#sinceLook > LOOK_PERIOD_TICKS + LOOK_TICKS) this.#sinceLook = 0;
    return wasLooking || this.#isLooking;
  }

  #ownStrain({ operations, recentP99Us = 0, loopDelayUs = 0, dirtyShare, minuteP99Us }: Sight): Strain {
    const isBusy = operations >= QUIET_OPERATIONS;
    return {
      isBusy,
      pressure: Math.max(recentP99Us / this.targetUs, loopDelayUs / this.targetUs, dirtyShare / DIRTY_SHARE_TARGET),
      isMinuteKept: !isBusy || (minuteP99Us !== undefined && minuteP99Us <= this.targetUs),
    };
  }

  #shrinkTo(rate: number, isBusy: boolean): boolean {
    const before = this.#rate;
    this.#rate = this.#bounded(rate);
    if (isBusy) this.#borne = this.#rate;
    if (this.#rate === before) return false;
    this.#settling = SETTLE_TICKS;
    return true;
  }

  #bounded(rate: number): number {
    return Math.min(this.options.rateMax, Math.max(this.options.rateMin, rate));
  }

  #target(aloneP99Us: number | undefined): number {
    if (this.options.targetMs > 0) return this.options.targetMs * 1000;
    return Math.min(TARGET_US_MAX, Math.max(TARGET_US_MIN, TARGET_FACTOR * (aloneP99Us ?? 0)));
  }
}
