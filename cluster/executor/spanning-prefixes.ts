/**
 * Finds the key prefixes whose programs often need several leaders, so that the operator can place their keys together.
 */

import type { QuorumDependencies } from '../quorum/dependencies.js';
import { leaderOf } from '../quorum/key-placement.js';
import { commonPrefix } from '../ring/key-pattern.js';
import { SPANNING } from './limits.js';
import type { WantedKey } from './locked-key.js';

export interface SpanningPrefix {
  /** Binary string. */
  readonly prefix: string;
  readonly jobsPerSecond: number;
}

export class SpanningPrefixes {
  /** Samples by prefix, in the current time window and in the one before. */
  #current = new Map<string, number>();
  #last = new Map<string, number>();
  #window = 0;
  #skipped = 0;

  constructor(private readonly quorum: QuorumDependencies) {}

  /** HOT PATH. */
  note(keys: readonly WantedKey[]): void {
    if (keys.length < 2 || ++this.#skipped < SPANNING.sampleEvery) return;
    this.#skipped = 0;
    const declared = keys.flatMap(({ address, isGuess }) => (isGuess === true ? [] : address));
    if (new Set(declared.map((address) => leaderOf(this.quorum, address)?.id)).size < 2) return;
    const prefix = commonPrefix(declared.map(({ key }) => key.slice(0, SPANNING.prefixBytesMax)));
    this.#advance();
    const count = this.#current.get(prefix);
    if (prefix !== '' && (count !== undefined || this.#current.size < SPANNING.countedMax))
      this.#current.set(prefix, (count ?? 0) + 1);
  }

  /** The busiest prefixes of the last complete window. */
  busiest(): SpanningPrefix[] {
    this.#advance();
    return [...this.#last]
      .filter(([, samples]) => samples * SPANNING.sampleEvery >= SPANNING.jobsMin)
      .sort(([, a], [, b]) => b - a)
      .slice(0, SPANNING.reportedMax)
      .map(([prefix, samples]) => ({
        prefix,
        jobsPerSecond: Math.round((samples * SPANNING.sampleEvery * 1000) / SPANNING.windowMs),
      }));
  }

  #advance(): void {
    const window = Math.floor(this.quorum.world.clock.monotonicUs() / 1000 / SPANNING.windowMs);
    if (window === this.#window) return;
    this.#last = window === this.#window + 1 ? this.#current : new Map();
    [this.#current, this.#window] = [new Map(), window];
  }
}
