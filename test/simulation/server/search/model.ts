/** The states that each key may have had at each time, from the clients' writes and their replies. */
import type { IndexDefinition } from '../../../../server/search/definition/definition.js';
import { EPOCH_MS } from '../../world/machine.js';
import type { Outcome } from '../client.js';
import type { Effect } from './random-writes.js';
import { deadlinesOf, distinct, type State, stateAt } from './values.js';

const NEVER = Number.POSITIVE_INFINITY;

/** `any`: the write may have merged with others, or was not ordered by a leader. */
export type States = readonly State[] | 'any';

/** The result of a write. Searches may see it from its request until the reply to the next. */
export interface Version {
  states: States;
  readonly fromUs: number;
  untilUs: number;
  /** The counter that breaks ties. Only the server knows it, so it is read from there afterwards. */
  readonly writtenAt: Map<IndexDefinition, number>;
}

export interface Possibilities {
  readonly states: States;
  /** Set if only one version is possible. */
  readonly version: Version | undefined;
}

export class Model {
  readonly #versions = new Map<string, Version[]>();
  /** Keys with a write in flight or in doubt. Further writes would have no known base. */
  readonly #busy = new Set<string>();
  #isOrdered = true;

  /** The nodes' clocks are within `marginMs` of the true time. */
  constructor(
    readonly keys: readonly string[],
    private readonly nowUs: () => number,
    private readonly marginMs: number,
  ) {
    for (const key of keys)
      this.#versions.set(key, [{ states: [undefined], fromUs: 0, untilUs: NEVER, writtenAt: new Map() }]);
  }

  get nowMs(): number {
    return EPOCH_MS + Math.floor(this.nowUs() / 1000);
  }

  get isOrdered(): boolean {
    return this.#isOrdered;
  }

  isFree(key: string): boolean {
    return !this.#isOrdered || !this.#busy.has(key);
  }

  /** The key's version, if it has only one. */
  current(key: string): Version | undefined {
    const open = this.#openVersions(key);
    return open.length === 1 && !this.#busy.has(key) ? open[0] : undefined;
  }

  /** Until `reorder`, nothing is known of a key that is written, or was within `recentUs`. */
  disorder(recentUs: number): void {
    this.#isOrdered = false;
    const sinceUs = this.nowUs() - recentUs;
    for (const key of this.keys) if (this.#versionsBetween(key, sinceUs, NEVER).length > 1) this.#add(key, 'any');
  }

  reorder(): void {
    this.#isOrdered = true;
  }

  /** Records what a key has been found to hold, while nothing is written. */
  learn(key: string, states: States): void {
    for (const version of this.#openVersions(key)) version.untilUs = this.nowUs();
    this.#add(key, states);
    this.#busy.delete(key);
  }

  /** Call when the effects are sent as one atomic request. Returns the function to call with its outcome. */
  begin(effects: readonly Effect[]): (outcome: Outcome) => void {
    const keys = [...new Set(effects.flatMap((effect) => effect.keys))];
    const sentUs = this.nowUs();
    const before = keys.map((key) => this.#openVersions(key).map(({ states }) => states));
    const isKnown = this.#isOrdered && !before.flat().includes('any');
    const bases = before.map((all) => all.flatMap((states) => (states === 'any' ? [] : states)));
    return this.#begin(keys, (untilUs) =>
      isKnown ? this.#results(keys, bases, effects, sentUs, untilUs) : keys.map(() => 'any'),
    );
  }

  /** Like `begin`, for a request whose result does not depend on the key's state. */
  beginReplacement(key: string, states: States): (outcome: Outcome) => void {
    return this.#begin([key], () => [states]);
  }

  #begin(keys: readonly string[], resultsUntil: (untilUs: number) => States[]): (outcome: Outcome) => void {
    const before = keys.map((key) => this.#openVersions(key));
    const added = resultsUntil(NEVER).map((states, at) => this.#add(keys[at], states));
    for (const key of keys) this.#busy.add(key);
    return (outcome) => {
      if (outcome === 'unknown' || !this.#isOrdered) return;
      const results = resultsUntil(this.nowUs());
      for (const [at, key] of keys.entries()) {
        this.#busy.delete(key);
        added[at].states = results[at];
        if (outcome === 'refused') added[at].untilUs = -1;
        else for (const version of before[at]) version.untilUs = this.nowUs();
      }
    };
  }

  possibilities(key: string, fromUs: number, untilUs: number): Possibilities {
    const versions = this.#versionsBetween(key, fromUs, untilUs);
    const known = versions.flatMap(({ states }) => (states === 'any' ? [] : states));
    if (versions.some(({ states }) => states === 'any')) return { states: 'any', version: undefined };
    const times = this.#timesBetween(known.flatMap(deadlinesOf), fromUs, untilUs);
    const states = distinct(known.flatMap((state) => times.map((ms) => stateAt(state, ms))));
    return { states, version: versions.length === 1 ? versions[0] : undefined };
  }

  /** The states of each key after the effects, for every base and every instant at which they may have run. */
  #results(keys: string[], bases: State[][], effects: readonly Effect[], fromUs: number, untilUs: number): States[] {
    const deadlines = [...bases.flat().flatMap(deadlinesOf), ...effects.flatMap(({ expiresMs }) => expiresMs ?? [])];
    const combinations = bases.reduce<State[][]>(
      (all, states) => all.flatMap((combination) => states.map((state) => [...combination, state])),
      [[]],
    );
    const results = this.#timesBetween(deadlines, fromUs, untilUs).flatMap((ms) =>
      combinations.map((combination) => {
        const states = new Map(keys.map((key, at) => [key, combination[at]]));
        for (const effect of effects) {
          const after = effect.apply(effect.keys.map((key) => stateAt(states.get(key), ms)));
          for (const [at, key] of effect.keys.entries()) states.set(key, after[at]);
        }
        return states;
      }),
    );
    return keys.map((key) => distinct(results.map((states) => states.get(key))));
  }

  /** The first instant, and each deadline that may pass after it. */
  #timesBetween(deadlines: readonly number[], fromUs: number, untilUs: number): number[] {
    const firstMs = EPOCH_MS + Math.floor(fromUs / 1000) - this.marginMs;
    const lastMs = EPOCH_MS + Math.ceil(untilUs / 1000) + this.marginMs;
    return [firstMs, ...new Set(deadlines.filter((ms) => ms > firstMs && ms <= lastMs))];
  }

  #add(key: string, states: States): Version {
    const version = { states, fromUs: this.nowUs(), untilUs: NEVER, writtenAt: new Map() };
    this.#versions.get(key)?.push(version);
    return version;
  }

  #openVersions(key: string): Version[] {
    return this.#versionsBetween(key, Number.MAX_VALUE, NEVER);
  }

  #versionsBetween(key: string, fromUs: number, untilUs: number): Version[] {
    return (this.#versions.get(key) ?? []).filter((version) => version.fromUs < untilUs && version.untilUs > fromUs);
  }
}
