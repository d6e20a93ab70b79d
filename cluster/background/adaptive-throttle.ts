/**
 * Throttles background work with a token bucket. `RateController` sets the refill rate, and queued slices of work
 * consume the tokens.
 *
 * ```
 *   admit() ──> SliceQueue ──(one slice per event loop iteration, while there are tokens)──> the slice runs
 *                                                              ^ rate, keys per second
 *   gets and puts ──> ClientLatency ──(every TICK_MS)──> RateController <── load of peers
 * ```
 *
 * Slices that a `WriteCredit` covers need no tokens, and do not wait for each other.
 *
 * The timer stops after a tick with no gets, puts or background work. The skipped ticks are replayed when activity
 * resumes.
 */
import type { LatencyRecorder } from '../ports/latency.js';
import type { Timer } from '../ports/timers.js';
import type { World } from '../ports/world.js';
import { ClientLatency } from './client-latency.js';
import { BURST_MS, FEW_SAMPLES_MIN, LOAD_POLL_TICKS, RECENT_TICKS, TICK_MS, WINDOWS_PER_MINUTE } from './limits.js';
import type { NodeLoad } from './node-load.js';
import { RateController, type RateOptions } from './rate-controller.js';
import { SliceQueue } from './slice-queue.js';
import { SlidingHistogram } from './sliding-histogram.js';
import { BACKGROUND_WORKS, type BackgroundWork, type Throttle } from './throttle.js';
import { WriteCredit } from './write-credit.js';

/** Statistics for INFO. */
export interface ThrottleStats {
  /** The current limit for background work, in keys per second and as a fraction of the maximum rate. */
  readonly rate: number;
  readonly share: number;
  /** The p99 of the clients' gets and puts, in µs. Undefined if there were too few. */
  readonly minuteP99Us: number | undefined;
  readonly recentP99Us: number | undefined;
  readonly targetUs: number;
  /** The p90 event loop delay over the last few seconds. */
  readonly loopDelayUs: number | undefined;
  /** Keys admitted since the start, by kind of work. */
  readonly admitted: ReadonlyMap<BackgroundWork, number>;
}

/** Reports the load of the peers that this node's background work affects. */
export interface PeerLoadSource {
  /** Requests fresh load reports from the peers. */
  poll(): void;
  /** The highest load among recent reports. */
  worst(): NodeLoad;
}

const P90 = 0.9;
const MS_PER_S = 1000;
const US_PER_MS = 1000;
const TICK_US = TICK_MS * US_PER_MS;
/** After this many idle ticks, all earlier measurements have left the windows. */
const TICKS_REMEMBERED = RECENT_TICKS * (WINDOWS_PER_MINUTE + 2);

export class AdaptiveThrottle implements Throttle {
  readonly #controller: RateController;
  readonly #foreground: ClientLatency;
  readonly #loopDelay = new SlidingHistogram(RECENT_TICKS);
  readonly #queue = new SliceQueue();
  readonly #credits = new Map<BackgroundWork, WriteCredit>();
  readonly #admitted = new Map<BackgroundWork, number>(BACKGROUND_WORKS.map((work) => [work, 0]));
  /** Undefined while the timer is stopped for idleness. */
  #ticking: Timer | undefined;
  /** The time of the last tick, including replayed ticks. */
  #tickedUs: number;
  /** Ticks since the current background work began. */
  #workTicks = 0;
  #admittedInTick = 0;
  #wasBaseline = true;
  /** Tokens in the bucket, one per key. If negative, the debt must be refilled before the next slice runs. */
  #tokens = 0;
  #filledUs: number;
  #pumping = false;
  #pause: Timer | undefined;
  #stopped = false;

  /** `dirtyShare` returns the unflushed bytes as a fraction of the object memory limit. */
  constructor(
    private readonly world: Pick<World, 'clock' | 'timers'>,
    options: RateOptions,
    requestTimeoutMs: number,
    private readonly peers: PeerLoadSource,
    private readonly dirtyShare: () => number,
  ) {
    this.#controller = new RateController(options);
    this.#foreground = new ClientLatency(requestTimeoutMs);
    this.#filledUs = world.clock.monotonicUs();
    this.#tickedUs = this.#filledUs;
    this.#ticking = world.timers.every(TICK_MS, () => this.#tick());
  }

  /** Wraps a get or put latency recorder, so that each sample reaches both `next` and the throttle. */
  wrapRecorder(next: LatencyRecorder): LatencyRecorder {
    const watched = this.#foreground.wrapRecorder(next);
    return {
      record: (us) => {
        if (this.#ticking === undefined) this.#wake();
        watched.record(us);
      },
    };
  }

  /** Lets writes pay for this kind of work, in addition to the rate. For `written`, see `WriteCredit`. */
  creditWrites(work: BackgroundWork, written: () => number): void {
    this.#credits.set(work, new WriteCredit(written, () => this.world.clock.monotonicUs()));
  }

  admit(work: BackgroundWork, units: number): Promise<boolean> {
    if (this.#stopped) return Promise.resolve(false);
    if (this.#ticking === undefined) this.#wake();
    // Operators wait for data copies, so these run unthrottled while there is no client traffic.
    if (work === 'copies' && !this.#isBusy) {
      this.#recordAdmitted(work, units);
      return Promise.resolve(true);
    }
    return new Promise((resolve) => {
      this.#queue.add({ work, units: Math.max(1, units), resolve });
      if (this.#pause === undefined || this.#credits.has(work)) this.#pumpLater();
    });
  }

  load(): NodeLoad {
    this.#replayTicks();
    return this.#controller.load;
  }

  stats(): ThrottleStats {
    this.#replayTicks();
    return {
      rate: this.#controller.rate,
      share: this.#controller.share,
      minuteP99Us: this.#foreground.minuteP99Us(),
      recentP99Us: this.#foreground.recentP99Us(),
      targetUs: this.#controller.targetUs,
      loopDelayUs: this.#loopDelayUs(),
      admitted: this.#admitted,
    };
  }

  /** Admits no more work, and tells waiting work to stop. */
  stop(): void {
    this.#stopped = true;
    this.#ticking?.stop();
    this.#pause?.stop();
    for (let slice = this.#queue.take(); slice !== undefined; slice = this.#queue.take()) slice.resolve(false);
  }

  /** Whether this node or any peer has client traffic. */
  get #isBusy(): boolean {
    return this.#controller.load.isBusy || this.peers.worst().isBusy;
  }

  #recordAdmitted(work: BackgroundWork, units: number): void {
    this.#admittedInTick += units;
    this.#addToTotal(work, units);
  }

  #addToTotal(work: BackgroundWork, units: number): void {
    this.#admitted.set(work, (this.#admitted.get(work) ?? 0) + units);
  }

  #pumpLater(): void {
    if (this.#pumping) return;
    this.#pumping = true;
    this.world.timers.endOfTick(this.#pump);
  }

  /** Runs one slice. The next runs in a later event loop iteration, after any requests that arrive in between. */
  readonly #pump = (): void => {
    this.#pumping = false;
    this.#runCredited();
    if (this.#stopped || this.#queue.isEmpty || this.#pause !== undefined) return;
    this.#fill();
    if (this.#tokens <= 0) {
      this.#pauseFor(Math.max(1, Math.ceil((-this.#tokens / this.#controller.rate) * MS_PER_S)));
      return;
    }
    const slice = this.#queue.take();
    if (slice === undefined) return;
    this.#tokens -= slice.units;
    this.#recordAdmitted(slice.work, slice.units);
    slice.resolve(true);
    if (!this.#queue.isEmpty) this.#pumpLater();
  };

  /** This work is part of the cost of the writes, so it does not count as use of the rate. */
  #runCredited(): void {
    for (const [work, credit] of this.#credits) {
      for (const slice of this.#queue.takePaid(work, (units) => credit.spend(units))) {
        this.#addToTotal(work, slice.units);
        slice.resolve(true);
      }
    }
  }

  #fill(): void {
    const nowUs = this.world.clock.monotonicUs();
    const keysPerMs = this.#controller.rate / MS_PER_S;
    const gained = ((nowUs - this.#filledUs) / US_PER_MS) * keysPerMs;
    this.#tokens = Math.min(this.#tokens + gained, Math.max(1, keysPerMs * BURST_MS));
    this.#filledUs = nowUs;
  }

  #pauseFor(ms: number): void {
    const dueUs = this.world.clock.monotonicUs() + ms * US_PER_MS;
    this.#pause = this.world.timers.after(ms, () => {
      this.#pause = undefined;
      this.#loopDelay.record(this.world.clock.monotonicUs() - dueUs);
      this.#pumpLater();
    });
  }

  #tick(): void {
    const nowUs = this.world.clock.monotonicUs();
    this.#loopDelay.record(nowUs - this.#tickedUs - TICK_US);
    this.#tickedUs = nowUs;
    const isIdle = this.#admittedInTick === 0 && this.#queue.isEmpty;
    this.#adjustRate();
    this.#runCredited();
    if (!isIdle || this.#foreground.wasBusy) return;
    this.#ticking?.stop();
    this.#ticking = undefined;
  }

  #wake(): void {
    if (this.#stopped) return;
    this.#replayTicks();
    this.#tickedUs = this.world.clock.monotonicUs();
    this.#ticking = this.world.timers.every(TICK_MS, () => this.#tick());
  }

  /** Replays the ticks skipped while idle. */
  #replayTicks(): void {
    if (this.#ticking !== undefined || this.#stopped) return;
    const missed = Math.floor((this.world.clock.monotonicUs() - this.#tickedUs) / TICK_US);
    for (let left = Math.min(missed, TICKS_REMEMBERED); left > 0; left--) this.#adjustRate();
    this.#tickedUs += missed * TICK_US;
  }

  /** Sets the rate for the next tick, from the measurements since the last one. */
  #adjustRate(): void {
    this.#loopDelay.rotate();
    // At the lowest rate, clients are as fast as without background work.
    const isBaseline = this.#admittedInTick === 0 || this.#controller.isLowest;
    this.#foreground.tick(isBaseline && this.#wasBaseline);
    this.#wasBaseline = isBaseline;
    const isWorking = this.#admittedInTick > 0 || !this.#queue.isEmpty;
    if (isWorking && this.#workTicks % LOAD_POLL_TICKS === 0) this.peers.poll();
    this.#workTicks = isWorking ? this.#workTicks + 1 : 0;
    const rateBefore = this.#controller.rate;
    const shouldReset = this.#controller.tick({
      operations: this.#foreground.recentOperations,
      recentP99Us: this.#foreground.recentP99Us(),
      minuteP99Us: this.#foreground.minuteP99Us(),
      baselineP99Us: this.#foreground.baselineP99Us(),
      loopDelayUs: this.#loopDelayUs(),
      dirtyShare: this.dirtyShare(),
      isWorking,
      usedShare: (this.#admittedInTick * MS_PER_S) / (rateBefore * TICK_MS),
      peers: this.peers.worst(),
    });
    this.#admittedInTick = 0;
    if (shouldReset) {
      this.#foreground.restartRecent();
      this.#loopDelay.clear();
    }
    if (this.#controller.rate !== rateBefore) this.#reschedule();
  }

  /** The rate has changed, so the pause until the next slice is computed again. */
  #reschedule(): void {
    if (this.#pause === undefined) return;
    this.#pause.stop();
    this.#pause = undefined;
    this.#pumpLater();
  }

  #loopDelayUs(): number | undefined {
    return this.#loopDelay.quantileUs(P90, FEW_SAMPLES_MIN);
  }
}
