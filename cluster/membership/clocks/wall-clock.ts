/**
 * The node's wall clock. It follows the system clock, unless that deviates from the median of all known clocks. It
 * advances with the monotonic clock, so a jump of the system clock takes effect only after a comparison with the peers'
 * clocks.
 *
 * If the clocks are evenly split, or no peer has reported, the node keeps its previous time source.
 */
import type { Clock } from '../../ports/clock.js';
import type { NodeId } from '../../ring/ring.js';
import { ADVANCES_KEPT, SAMPLE_TTL_US, SAMPLES_KEPT, SKEW_US_MAX } from './limits.js';

/** One reading of a peer's clock. */
interface Sample {
  /** The peer's wall clock minus the local monotonic clock. */
  readonly offsetUs: number;
  readonly roundTripUs: number;
  /** Monotonic time of arrival. */
  readonly atUs: number;
}

/** An advance of time by a test. */
interface Advance {
  /** Monotonic time. */
  readonly atUs: number;
  /** The sum of the earlier advances. */
  readonly beforeMs: number;
}

/** The assessment of the system clock. 'undecided' means that the nodes' clocks differ and no majority agrees. */
export type ClockVerdict = 'right' | 'wrong' | 'undecided';

/** Maximum difference between readings that millisecond resolution can explain. */
const RESOLUTION_US = 2_000;

export class WallClock implements Clock {
  /** Set while an advance of time is pending, which it may then apply. */
  beforeReading: (() => void) | undefined = undefined;
  /** Oldest first. */
  readonly #advances: Advance[] = [];
  readonly #samples = new Map<NodeId, readonly Sample[]>();
  /** This clock's offset from the monotonic clock. */
  #offsetUs: number;
  #systemOffsetUs: number;
  #usesSystemClock = true;
  #isUndecided = false;
  #hasOthers = false;
  #isConfirmed = true;
  #skewMs = 0;

  /** The comparison with other clocks leaves out `advancedMs`. */
  constructor(
    private readonly machine: Clock,
    public advancedMs = 0,
  ) {
    this.#systemOffsetUs = this.#readMachine();
    this.#offsetUs = this.#systemOffsetUs;
    // The advances before this start may be recent, and a job at another node may have begun before them.
    if (advancedMs > 0) this.#advances.push({ atUs: this.monotonicUs(), beforeMs: 0 });
  }

  /** HOT PATH. */
  nowMs(): number {
    this.beforeReading?.();
    return Math.floor((this.machine.monotonicUs() + this.#offsetUs) / 1000) + this.advancedMs;
  }

  /** HOT PATH. */
  monotonicUs(): number {
    return this.machine.monotonicUs();
  }

  get advancedAtUs(): number {
    return this.#advances.at(-1)?.atUs ?? Number.NEGATIVE_INFINITY;
  }

  /** HOT PATH. */
  advancedWithinMs(realMs: number): number {
    if (this.#advances.length === 0) return 0;
    const sinceUs = this.monotonicUs() - realMs * 1000;
    for (const { atUs, beforeMs } of this.#advances) if (atUs >= sinceUs) return this.advancedMs - beforeMs;
    return 0;
  }

  /** `totalMs` is the sum of all advances, including this one. */
  advance(totalMs: number): void {
    const advances = this.#advances;
    advances.push({ atUs: this.monotonicUs(), beforeMs: this.advancedMs });
    if (advances.length > ADVANCES_KEPT) advances.splice(0, 2, { ...advances[0], atUs: advances[1].atUs });
    this.advancedMs = totalMs;
  }

  /** HOT PATH. The most by which a peer's wall clock may differ from this one, including the error of measurement. */
  get skewMs(): number {
    return this.#skewMs;
  }

  get verdict(): ClockVerdict {
    if (this.#isUndecided) return 'undecided';
    return this.#usesSystemClock ? 'right' : 'wrong';
  }

  /** How far the system clock is ahead of this clock, in ms. */
  get machineAheadMs(): number {
    return Math.round((this.#systemOffsetUs - this.#offsetUs) / 1000);
  }

  /** How far a peer's clock is ahead of this clock, in ms. Undefined if the peer has not reported. */
  aheadMs(node: NodeId): number | undefined {
    const samples = this.#samples.get(node);
    return samples && Math.round((bestOf(samples) - this.#offsetUs) / 1000);
  }

  /**
   * The clock to use for deleting expired data. It returns 0 (1970), so that nothing is deleted, until a peer has
   * confirmed the time after startup or after a jump of the system clock.
   */
  readonly confirmed: Clock = {
    nowMs: () => (this.#isConfirmed ? this.nowMs() : 0),
    monotonicUs: () => this.monotonicUs(),
  };

  /** Marks the time as unconfirmed until a peer reports its clock. */
  expectPeers(): void {
    this.#hasOthers = true;
    this.#isConfirmed = false;
    this.check();
  }

  /** The raw system time, which is reported to peers. */
  machineMs(): number {
    return this.machine.nowMs();
  }

  /** Records a peer's wall clock, from the response to a query sent at `sentUs` (monotonic). */
  addSample(node: NodeId, wallUs: number, sentUs: number): void {
    const nowUs = this.machine.monotonicUs();
    const sample = { offsetUs: Math.round(wallUs - (sentUs + nowUs) / 2), roundTripUs: nowUs - sentUs, atUs: nowUs };
    // Drop samples that contradict the new one: they predate a change of the peer's clock.
    const before = (this.#samples.get(node) ?? []).filter(
      (each) =>
        Math.abs(each.offsetUs - sample.offsetUs) <= (each.roundTripUs + sample.roundTripUs) / 2 + RESOLUTION_US,
    );
    this.#samples.set(node, [sample, ...before].slice(0, SAMPLES_KEPT));
    this.check();
  }

  /** Drops the samples of a node that has left the cluster. */
  removePeer(node: NodeId): void {
    this.#samples.delete(node);
  }

  /** Reads the system clock and re-evaluates which time source to use. */
  check(): void {
    const readUs = this.#readMachine();
    if (Math.abs(readUs - this.#systemOffsetUs) > RESOLUTION_US) this.#systemOffsetUs = readUs;
    const others = this.#recentOffsets();
    // Without peer samples, the system clock can only be compared with the last agreed offset.
    const [lower, upper] = mediansOf(others.length === 0 ? [this.#offsetUs] : [this.#systemOffsetUs, ...others]);
    this.#isUndecided = upper - lower > SKEW_US_MAX;
    if (!this.#isUndecided && !(this.#usesSystemClock && others.length === 0)) {
      const middleUs = Math.round((lower + upper) / 2);
      const skewUs = Math.abs(this.#systemOffsetUs - middleUs);
      this.#usesSystemClock = skewUs <= (this.#usesSystemClock ? SKEW_US_MAX : SKEW_US_MAX / 2);
      if (Math.abs(this.#offsetUs - middleUs) > SKEW_US_MAX / 2) this.#offsetUs = middleUs;
    }
    const wasUs = this.#offsetUs;
    if (this.#usesSystemClock) this.#offsetUs = this.#systemOffsetUs;
    this.#skewMs = Math.ceil(this.#skewUs() / 1000);
    if (!this.#hasOthers) return;
    if (this.#isUndecided) this.#isConfirmed = false;
    else if (others.length > 0) this.#isConfirmed = true;
    else if (Math.abs(this.#offsetUs - wasUs) > SKEW_US_MAX) this.#isConfirmed = false;
  }

  /** Each node stays within `SKEW_US_MAX` of the median, even if its system clock does not. */
  #skewUs(): number {
    if (this.#samples.size === 0) return this.#hasOthers ? SKEW_US_MAX : 0;
    const boundOf = ({ offsetUs, roundTripUs }: Sample): number =>
      Math.abs(offsetUs - this.#offsetUs) + roundTripUs / 2;
    const bounds = Array.from(this.#samples.values(), (samples) => Math.min(...samples.map(boundOf)));
    return Math.min(2 * SKEW_US_MAX, Math.max(...bounds) + 2 * RESOLUTION_US);
  }

  #recentOffsets(): number[] {
    const sinceUs = this.machine.monotonicUs() - SAMPLE_TTL_US;
    return [...this.#samples.values()].flatMap((samples) =>
      (samples[0]?.atUs ?? 0) < sinceUs ? [] : [bestOf(samples)],
    );
  }

  #readMachine(): number {
    return this.machine.nowMs() * 1000 - this.machine.monotonicUs();
  }
}

/** Returns the lower and upper median, which are equal for an odd count. */
function mediansOf(offsets: readonly number[]): [number, number] {
  const sorted = [...offsets].sort((a, b) => a - b);
  const lower = sorted[Math.floor((sorted.length - 1) / 2)] ?? 0;
  return [lower, sorted[Math.floor(sorted.length / 2)] ?? lower];
}

function bestOf(samples: readonly Sample[]): number {
  let best = samples[0];
  for (const sample of samples) if (best === undefined || sample.roundTripUs < best.roundTripUs) best = sample;
  return best?.offsetUs ?? 0;
}
