/**
 * The wall clock that a node goes by: its machine's own, unless that is off from the median of all clocks that the node knows. It runs
 * by the monotonic clock, so that a machine's clock that is set shows at most after the others were asked about it.
 *
 * Where as many clocks say one thing as another, or none is heard of, a node goes on by what it went by before.
 */
import type { Clock } from '../../ports/clock.js';
import type { NodeId } from '../../ring/ring.js';
import { ANSWER_US_MAX, ANSWERS_KEPT, CLOCK_OFF_US } from './limits.js';

/** A clock that another node has told. */
interface Answer {
  /** Its wall clock, ahead of the monotonic one of this node. */
  readonly offsetUs: number;
  readonly roundTripUs: number;
  /** When it came, on the monotonic clock. */
  readonly atUs: number;
}

/** What a node makes of its machine's clock. `undecided`: the clocks differ, and no majority says the same. */
export type ClockVerdict = 'right' | 'wrong' | 'undecided';

/** Readings of a clock of whole ms are this far apart at the most. */
const GRAIN_US = 2_000;

export class WallClock implements Clock {
  readonly #answers = new Map<NodeId, readonly Answer[]>();
  /** Ahead of the monotonic clock. */
  #offsetUs: number;
  #ownUs: number;
  #goesByOwn = true;
  #isUndecided = false;
  #hasOthers = false;
  #isSure = true;

  constructor(private readonly machine: Clock) {
    this.#ownUs = this.#readMachine();
    this.#offsetUs = this.#ownUs;
  }

  /** HOT PATH. */
  nowMs(): number {
    return Math.floor((this.machine.monotonicUs() + this.#offsetUs) / 1000);
  }

  /** HOT PATH. */
  monotonicUs(): number {
    return this.machine.monotonicUs();
  }

  get verdict(): ClockVerdict {
    if (this.#isUndecided) return 'undecided';
    return this.#goesByOwn ? 'right' : 'wrong';
  }

  /** How far the machine's clock is ahead of what this node goes by, in ms. */
  get machineAheadMs(): number {
    return Math.round((this.#ownUs - this.#offsetUs) / 1000);
  }

  /** How far the clock of another node is ahead of what this one goes by, in ms; undefined: it has not told. */
  aheadMs(node: NodeId): number | undefined {
    const answers = this.#answers.get(node);
    return answers && Math.round((bestOf(answers) - this.#offsetUs) / 1000);
  }

  /**
   * The time by which nothing may be destroyed that has not expired: that of this clock, or 1970 while no other node has agreed to it
   * since the start, or since the machine's clock was set.
   */
  readonly sure: Clock = {
    nowMs: () => (this.#isSure ? this.nowMs() : 0),
    monotonicUs: () => this.monotonicUs(),
  };

  /** There are other nodes, who may know better. */
  awaitOthers(): void {
    this.#hasOthers = true;
    this.#isSure = false;
    this.look();
  }

  /** What the machine's clock shows: this is told to others. */
  machineMs(): number {
    return this.machine.nowMs();
  }

  /** Another node has told its wall clock, in answer to a question of `askedUs` (monotonic). */
  heard(node: NodeId, wallUs: number, askedUs: number): void {
    const nowUs = this.machine.monotonicUs();
    const answer = { offsetUs: Math.round(wallUs - (askedUs + nowUs) / 2), roundTripUs: nowUs - askedUs, atUs: nowUs };
    // Those that both can't be true were before the clock was set.
    const before = (this.#answers.get(node) ?? []).filter(
      (each) => Math.abs(each.offsetUs - answer.offsetUs) <= (each.roundTripUs + answer.roundTripUs) / 2 + GRAIN_US,
    );
    this.#answers.set(node, [answer, ...before].slice(0, ANSWERS_KEPT));
    this.look();
  }

  /** The node is in the cluster no more. */
  forget(node: NodeId): void {
    this.#answers.delete(node);
  }

  /** Looks at the machine's clock, and decides anew what to go by. */
  look(): void {
    const readUs = this.#readMachine();
    if (Math.abs(readUs - this.#ownUs) > GRAIN_US) this.#ownUs = readUs;
    const others = this.#heardOfLate();
    // Alone it can only tell that its own clock is where the others were.
    const [lower, upper] = middleOf(others.length === 0 ? [this.#offsetUs] : [this.#ownUs, ...others]);
    this.#isUndecided = upper - lower > CLOCK_OFF_US;
    if (!this.#isUndecided && !(this.#goesByOwn && others.length === 0)) {
      const middleUs = Math.round((lower + upper) / 2);
      const offUs = Math.abs(this.#ownUs - middleUs);
      this.#goesByOwn = offUs <= (this.#goesByOwn ? CLOCK_OFF_US : CLOCK_OFF_US / 2);
      if (Math.abs(this.#offsetUs - middleUs) > CLOCK_OFF_US / 2) this.#offsetUs = middleUs;
    }
    const wasUs = this.#offsetUs;
    if (this.#goesByOwn) this.#offsetUs = this.#ownUs;
    if (!this.#hasOthers) return;
    if (this.#isUndecided) this.#isSure = false;
    else if (others.length > 0) this.#isSure = true;
    else if (Math.abs(this.#offsetUs - wasUs) > CLOCK_OFF_US) this.#isSure = false;
  }

  #heardOfLate(): number[] {
    const sinceUs = this.machine.monotonicUs() - ANSWER_US_MAX;
    return [...this.#answers.values()].flatMap((answers) =>
      (answers[0]?.atUs ?? 0) < sinceUs ? [] : [bestOf(answers)],
    );
  }

  #readMachine(): number {
    return this.machine.nowMs() * 1000 - this.machine.monotonicUs();
  }
}

/** The two in the middle; of an odd number both are the same. */
function middleOf(offsets: readonly number[]): [number, number] {
  const sorted = [...offsets].sort((a, b) => a - b);
  const lower = sorted[Math.floor((sorted.length - 1) / 2)] ?? 0;
  return [lower, sorted[Math.floor(sorted.length / 2)] ?? lower];
}

function bestOf(answers: readonly Answer[]): number {
  let best = answers[0];
  for (const answer of answers) if (best === undefined || answer.roundTripUs < best.roundTripUs) best = answer;
  return best?.offsetUs ?? 0;
}
