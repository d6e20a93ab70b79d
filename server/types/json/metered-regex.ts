/**
 * A compiled regular expression that searches share. The work of matching varies a hundredfold for the same sizes,
 * because RE2 builds the transitions of its DFA on demand. A search therefore pays for each transition that it uses,
 * even if an earlier search has built it: whether a command exceeds its budget must not depend on a node's cache.
 */

import type { RE2JS } from 're2js';
import type { Budget } from './budget.js';
import { DFA_STEPS_KEPT_MAX, STEPS_PER_TRANSITION } from './limits.js';

export type Meter = Pick<Budget, 'spend'>;

type Dfa = ReturnType<RE2JS['re2']>['dfa'];
type State = Parameters<Dfa['step']>[0];

export class MeteredRegex {
  readonly #dfa: Dfa;
  readonly #step: Dfa['step'];
  /** The search that is using the expression, and the transitions that it has paid for. */
  #meter: Meter | undefined;
  #paid: (readonly [State, kind: number])[] = [];
  #paidSteps = 0;
  /** The transitions of all searches. The DFA's own tables show only those that are paid for. */
  readonly #built = new Map<State, Map<number, State>>();
  #builtSteps = 0;

  constructor(private readonly regex: RE2JS) {
    const { dfa } = regex.re2();
    const match = dfa.match.bind(dfa);
    this.#dfa = dfa;
    this.#step = dfa.step.bind(dfa);
    dfa.step = (state, kind, rune, anchor) => state.next?.[kind] ?? this.#firstUse(state, kind, rune, anchor);
    dfa.match = (input, at, anchor) => {
      const isFound = match(input, at, anchor);
      // If the DFA gives up, the search pays for the worst case.
      if (isFound === null) this.#meter?.spend(input.endPos() * regex.programSize());
      return isFound;
    };
  }

  /** Throws what `meter` throws. */
  test(text: string, meter: Meter): boolean {
    if (meter !== this.#meter) this.release();
    this.#meter = meter;
    return this.regex.test(text);
  }

  /** Ends a search. */
  release(): void {
    for (const [{ next }, kind] of this.#paid) if (next) next[kind] = null;
    if (Math.max(this.#builtSteps, this.#paidSteps) > DFA_STEPS_KEPT_MAX) {
      this.#dfa.clearCache();
      this.#built.clear();
      this.#builtSteps = 0;
    }
    this.#meter = undefined;
    this.#paid = [];
    this.#paidSteps = 0;
  }

  #firstUse(...[state, kind, rune, anchor]: Parameters<Dfa['step']>): ReturnType<Dfa['step']> {
    const steps = STEPS_PER_TRANSITION + 2 * state.nfaStates.length + this.#dfa.numClasses / 8;
    this.#meter?.spend(steps);
    if (this.#paidSteps > DFA_STEPS_KEPT_MAX) return this.#step(state, kind, rune, anchor);
    this.#paidSteps += steps;
    // A large search starts again with an empty DFA, so that it runs out of memory at the same point on every node.
    if (this.#paidSteps > DFA_STEPS_KEPT_MAX) return this.#step(this.#dfa.resetCache(state), kind, rune, anchor);
    this.#paid.push([state, kind]);
    const built = this.#built.get(state) ?? new Map<number, State>();
    const known = built.get(kind);
    if (known !== undefined && state.next) {
      state.next[kind] = known;
      return known;
    }
    const next = this.#step(state, kind, rune, anchor);
    this.#built.set(state, built.set(kind, next));
    this.#builtSteps += steps;
    return next;
  }
}
