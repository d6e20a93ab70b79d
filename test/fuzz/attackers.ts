import { Prng } from '../simulation/world/prng.js';
import type { Attack } from './attack.js';

const CONCURRENCY = 6;
const RECENT_ATTACKS = 12;

/** Determines the sequence of attacks and how long it runs. */
export interface AttackPlan {
  readonly seed: number;
  readonly durationMs: number;
  /** The number of the first attack; attacks before it are left out. */
  readonly first?: number;
}

/** Runs concurrent attackers, each sending one attack after another to a random target port. */
export class Attackers {
  /** Number of completed attacks, by name. */
  readonly counts = new Map<string, number>();
  /** When true, no new attack starts. Running attacks finish. */
  isOver = false;
  readonly #plan: AttackPlan;
  readonly #attacks: readonly Attack[];
  readonly #ports: readonly number[];
  readonly #fail: (text: string) => void;
  readonly #recent: string[] = [];
  #next: number;

  /** `fail` is called when an attacker observes incorrect behaviour. */
  constructor(plan: AttackPlan, attacks: readonly Attack[], ports: readonly number[], fail: (text: string) => void) {
    this.#plan = plan;
    this.#attacks = attacks;
    this.#ports = ports;
    this.#fail = fail;
    this.#next = plan.first ?? 0;
  }

  get count(): number {
    return [...this.counts.values()].reduce((sum, count) => sum + count, 0);
  }

  /** The numbers and names of the most recently started attacks. */
  get recent(): string {
    return this.#recent.join(', ');
  }

  /** Resolves when the duration has elapsed and the last attack has finished. */
  async run(): Promise<void> {
    const timer = setTimeout(() => {
      this.isOver = true;
    }, this.#plan.durationMs);
    await Promise.all(Array.from({ length: CONCURRENCY }, () => this.#attacker()));
    clearTimeout(timer);
    this.isOver = true;
  }

  /** Runs one attack after the other, each with its own seed, so that a later one can be repeated alone. */
  async #attacker(): Promise<void> {
    while (!this.isOver) {
      const number = this.#next++;
      const prng = new Prng((this.#plan.seed ^ Math.imul(number + 1, 0x9e3779b1)) >>> 0);
      const attack = pickWeighted(this.#attacks, prng);
      const port = prng.pick(this.#ports);
      this.#recent.push(`${number} ${attack.name}`);
      if (this.#recent.length > RECENT_ATTACKS) this.#recent.shift();
      await attack.run({ port, fail: (text) => this.#fail(`attack ${number}, ${attack.name}: ${text}`) }, prng);
      this.counts.set(attack.name, (this.counts.get(attack.name) ?? 0) + 1);
    }
  }
}

function pickWeighted(attacks: readonly Attack[], prng: Prng): Attack {
  let at = prng.below(attacks.reduce((sum, { weight }) => sum + weight, 0));
  for (const attack of attacks) {
    at -= attack.weight;
    if (at < 0) return attack;
  }
  throw new RangeError('there is no such attack');
}
