/**
 * The governor of a node. A bucket fills at the rate that `Pace` sets, and a queue of slices empties it.
 *
 * ```
 *   admit() ──> SliceQueue ──(end of turn, one slice a turn, while the bucket is not empty)──> the slice runs
 *                                                  ^ rate, keys a second
 *   gets and puts ──> Foreground ──(every tick)──> Pace <── how peers bear it
 * ```
 *
 * After a tick without gets, puts and background work, the ticks rest until there is something again. The missed ticks
 * are then made up for.
 */
import type { LatencyRecorder } from '../ports/latency.js';
import type { Timer } from '../ports/timers.js';
import type { World } from '../ports/world.js';
import { Foreground } from './foreground.js';
import { BACKGROUND_WORKS, type BackgroundWork, type Governor } from './governor.js';
import { BURST_MS, FEW_SAMPLES_MIN, MINUTE_STRETCHES, RECENT_TICKS, STRAIN_PERIOD_TICKS, TICK_MS } from './limits.js';
import { Pace, type PaceOptions } from './pace.js';
import { SliceQueue } from './slice-queue.js';
import { SlidingHistogram } from './sliding-histogram.js';
import type { Strain } from './strain.js';

/** Figures for INFO. */
export interface GovernorFigures {
  /** Keys a second that background work may handle now, and the same as a share of the highest rate. */
  readonly rate: number;
  readonly share: number;
  /** The p99 of the clients' gets and puts, in µs. Undefined if there were too few. */
  readonly minuteP99Us: number | undefined;
  readonly recentP99Us: number | undefined;
  readonly targetUs: number;
  /** The p90 of the delay of timers in the last seconds. */
  readonly loopDelayUs: number | undefined;
  /** Keys admitted since the start, by kind of work. */
  readonly admitted: ReadonlyMap<BackgroundWork, number>;
}

/** Tells how loaded the peers are that this node's background work burdens. */
export interface StrainSource {
  /** Asks the peers. */
  askAll(): void;
  /** The worst of the recent answers. */
  worst(): Strain;
}

const P90 = 0.9;
const MS_PER_S = 1000;
const US_PER_MS = 1000;
const TICK_US = TICK_MS * US_PER_MS;
/** After this many ticks without events, no earlier measurements are left. */
const TICKS_REMEMBERED = RECENT_TICKS * (MINUTE_STRETCHES + 2);

export class ForegroundGovernor implements Governor {
  readonly #pace: Pace;
  readonly #foreground: Foreground;
  readonly #loopDelay = new SlidingHistogram(RECENT_TICKS);
  readonly #queue = new SliceQueue();
  readonly #admitted = new Map<BackgroundWork, number>(BACKGROUND_WORKS.map((work) => [work, 0]));
  /** Undefined while the ticks rest. */
  #ticking: Timer | undefined;
  /** The time of the last tick, including ticks that were made up for. */
  #tickedUs: number;
  /** Ticks since the present background work began. */
  #workTicks = 0;
  #admittedInTick = 0;
  #wasAlone = true;
  /** Keys that may be handled at once. Negative: a debt that the rate has to pay off first. */
  #keys = 0;
  #filledUs: number;
  #pumping = false;
  #pause: Timer | undefined;
  #stopped = false;

  /** `dirtyShare`: unwritten bytes as a share of the memory for objects. */
  constructor(
    private readonly world: Pick<World, 'clock' | 'timers'>,
    options: PaceOptions,
    requestTimeoutMs: number,
    private readonly peers: StrainSource,
    private readonly dirtyShare: () => number,
  ) {
    this.#pace = new Pace(options);
    this.#foreground = new Foreground(requestTimeoutMs);
    this.#filledUs = world.clock.monotonicUs();
    this.#tickedUs = this.#filledUs;
    this.#ticking = world.timers.every(TICK_MS, () => this.#tick());
  }

  /** Wraps a recorder of gets or puts: passes each time on to `next`, and records it for the governor. */
  watching(next: LatencyRecorder): LatencyRecorder {
    const watched = this.#foreground.watching(next);
    return {
      record: (us) => {
        if (this.#ticking === undefined) this.#wake();
        watched.record(us);
      },
    };
  }

  admit(work: BackgroundWork, units: number): Promise<boolean> {
    if (this.#stopped) return Promise.resolve(false);
    if (this.#ticking === undefined) this.#wake();
    // People wait for these. While no client has to, they take all that there is.
    if (work === 'copies' && !this.#isBusy) {
      this.#note(work, units);
      return Promise.resolve(true);
    }
    return new Promise((resolve) => {
      this.#queue.add({ work, units: Math.max(1, units), resolve });
      if (this.#pause === undefined) this.#pumpLater();
    });
  }

  /** How loaded this node is. */
  strain(): Strain {
    this.#makeUp();
    return this.#pace.strain;
  }

  figures(): GovernorFigures {
    this.#makeUp();
    return {
      rate: this.#pace.rate,
      share: this.#pace.share,
      minuteP99Us: this.#foreground.minuteP99Us(),
      recentP99Us: this.#foreground.recentP99Us(),
      targetUs: this.#pace.targetUs,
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

  /** Whether there are clients, here or at peers. */
  get #isBusy(): boolean {
    return this.#pace.strain.isBusy || this.peers.worst().isBusy;
  }

  #note(work: BackgroundWork, units: number): void {
    this.#admittedInTick += units;
    this.#admitted.set(work, (this.#admitted.get(work) ?? 0) + units);
  }

  #pumpLater(): void {
    if (this.#pumping) return;
    this.#pumping = true;
    this.world.timers.endOfTurn(this.#pump);
  }

  /** Runs one slice. The next one runs in another turn, after the requests that have arrived by then. */
  readonly #pump = (): void => {
    this.#pumping = false;
    if (this.#stopped || this.#queue.isEmpty) return;
    this.#fill();
    if (this.#keys <= 0) {
      this.#pauseFor(Math.max(1, Math.ceil((-this.#keys / this.#pace.rate) * MS_PER_S)));
      return;
    }
    const slice = this.#queue.take();
    if (slice === undefined) return;
    this.#keys -= slice.units;
    this.#note(slice.work, slice.units);
    slice.resolve(true);
    if (!this.#queue.isEmpty) this.#pumpLater();
  };

  #fill(): void {
    const nowUs = this.world.clock.monotonicUs();
    const keysAMs = this.#pace.rate / MS_PER_S;
    const gained = ((nowUs - this.#filledUs) / US_PER_MS) * keysAMs;
    this.#keys = Math.min(this.#keys + gained, Math.max(1, keysAMs * BURST_MS));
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
    this.#look();
    if (!isIdle || this.#foreground.wasBusy) return;
    this.#ticking?.stop();
    this.#ticking = undefined;
  }

  #wake(): void {
    if (this.#stopped) return;
    this.#makeUp();
    this.#tickedUs = this.world.clock.monotonicUs();
    this.#ticking = this.world.timers.every(TICK_MS, () => this.#tick());
  }

  /** Does the work of the ticks that were left out. */
  #makeUp(): void {
    if (this.#ticking !== undefined || this.#stopped) return;
    const missed = Math.floor((this.world.clock.monotonicUs() - this.#tickedUs) / TICK_US);
    for (let left = Math.min(missed, TICKS_REMEMBERED); left > 0; left--) this.#look();
    this.#tickedUs += missed * TICK_US;
  }

  /** Sets the rate for the next tick, from the measurements since the last one. */
  #look(): void {
    this.#loopDelay.rotate();
    // At the lowest rate, clients are as fast as without background work.
    const isAlone = this.#admittedInTick === 0 || this.#pace.isLowest;
    this.#foreground.tick(isAlone && this.#wasAlone);
    this.#wasAlone = isAlone;
    const isWorking = this.#admittedInTick > 0 || !this.#queue.isEmpty;
    if (isWorking && this.#workTicks % STRAIN_PERIOD_TICKS === 0) this.peers.askAll();
    this.#workTicks = isWorking ? this.#workTicks + 1 : 0;
    const rateBefore = this.#pace.rate;
    const isAnew = this.#pace.tick({
      operations: this.#foreground.recentOperations,
      recentP99Us: this.#foreground.recentP99Us(),
      minuteP99Us: this.#foreground.minuteP99Us(),
      aloneP99Us: this.#foreground.aloneP99Us(),
      loopDelayUs: this.#loopDelayUs(),
      dirtyShare: this.dirtyShare(),
      isWorking,
      usedShare: (this.#admittedInTick * MS_PER_S) / (rateBefore * TICK_MS),
      peers: this.peers.worst(),
    });
    this.#admittedInTick = 0;
    if (isAnew) {
      this.#foreground.restartRecent();
      this.#loopDelay.clear();
    }
    if (this.#pace.rate !== rateBefore) this.#pauseAnew();
  }

  /** The rate has changed, so the pause until the next slice is computed again. */
  #pauseAnew(): void {
    if (this.#pause === undefined) return;
    this.#pause.stop();
    this.#pause = undefined;
    this.#pumpLater();
  }

  #loopDelayUs(): number | undefined {
    return this.#loopDelay.quantileUs(P90, FEW_SAMPLES_MIN);
  }
}
