/** Finds the values that a path selects. Pure. */

import { RE2JS, RE2JSException } from 're2js';
import type { Budget } from './budget.js';
import { JsonError } from './json-error.js';
import { PATTERN_CHARS_MAX, STEPS_PER_FOLDED_RANGE, STEPS_PER_WRITE } from './limits.js';
import type { Filter, Operator, Selector, Step, Term } from './path-parser.js';
import { areEqual, isContainer, isNumber, type Json } from './value.js';

/** RE2 refuses more, also as the product of nested repetitions. */
const REPEATS_MAX = 1_000;

/** A value, and its place in the document. */
export interface Match {
  readonly value: Json;
  readonly parent: Match | undefined;
  /** Its index among the children of `parent`. */
  readonly index: number;
}

/** Returns the matches in document order. Throws `JsonError`. */
export function matchesOf(steps: readonly Step[], root: Json, budget: Budget): Match[] {
  return new Search(root, budget).run(steps, root);
}

class Search {
  /** Undefined for an invalid pattern, which matches nothing. */
  readonly #patterns = new Map<string, RE2JS | undefined>();

  constructor(
    private readonly root: Json,
    private readonly budget: Budget,
  ) {}

  run(steps: readonly Step[], value: Json): Match[] {
    let matches: Match[] = [{ value, parent: undefined, index: 0 }];
    for (const step of steps) {
      const next: Match[] = [];
      this.budget.spend(1);
      for (const match of matches) this.#apply(step, match, next);
      matches = next;
    }
    return matches;
  }

  #apply(step: Step, parent: Match, found: Match[]): void {
    const { selector, isRecursive } = step;
    const { value } = parent;
    if (!isContainer(value)) {
      // A filter tests the children of a container, but a scalar itself.
      if (selector.kind === 'filter' && !isRecursive && this.#holds(selector.filter, value)) found.push(parent);
      return;
    }
    const { names, values } = value;
    const indexes = this.#indexes(selector, names, values);
    this.budget.spend(1 + indexes.length + (isRecursive ? values.length / 2 : 0));
    for (const index of indexes) found.push({ value: values[index], parent, index });
    for (let index = 0; isRecursive && index < values.length; index++)
      if (isContainer(values[index])) this.#apply(step, { value: values[index], parent, index }, found);
  }

  #indexes(selector: Selector, names: readonly string[] | undefined, values: readonly Json[]): number[] {
    const { length } = values;
    const fromEnd = (index: number): number => (index < 0 ? index + length : index);
    switch (selector.kind) {
      case 'all':
        return [...values.keys()];
      case 'filter':
        return [...values.keys()].filter((index) => this.#holds(selector.filter, values[index]));
      case 'names':
        if (names === undefined) return [];
        this.budget.spend(selector.names.length - 1, selector.names.length * length);
        return selector.names.map((name) => names.indexOf(name)).filter((index) => index >= 0);
      case 'indexes':
        this.budget.spend(selector.indexes.length - 1);
        return names === undefined ? selector.indexes.map(fromEnd).filter((at) => at >= 0 && at < length) : [];
      case 'slice': {
        const indexes: number[] = [];
        const end = names === undefined ? Math.min(length, fromEnd(selector.end)) : 0;
        for (let at = Math.max(0, fromEnd(selector.start)); at < end; at += selector.stride) indexes.push(at);
        return indexes;
      }
    }
  }

  #holds(filter: Filter, value: Json): boolean {
    this.budget.spend(1);
    switch (filter.kind) {
      case '&&':
        return filter.parts.every((part) => this.#holds(part, value));
      case '||':
        return filter.parts.some((part) => this.#holds(part, value));
      case 'exists':
        return this.#valueOf(filter.term, value) !== undefined;
      case 'compare':
        return this.#compare(this.#valueOf(filter.left, value), filter.operator, this.#valueOf(filter.right, value));
    }
  }

  /** Undefined unless the term has exactly one value. */
  #valueOf(term: Term, current: Json): Json | undefined {
    if ('literal' in term) return term.literal;
    const matches = this.run(term.steps, term.from === '@' ? current : this.root);
    return matches.length === 1 ? matches[0].value : undefined;
  }

  #compare(left: Json | undefined, operator: Operator, right: Json | undefined): boolean {
    if (operator === '!=') return !this.#compare(left, '==', right);
    if (left === undefined || right === undefined) return false;
    if (operator === '=~') return typeof left === 'string' && typeof right === 'string' && this.#finds(right, left);
    if (isContainer(left) || isContainer(right)) return operator === '==' && areEqual(left, right, this.budget);
    if (typeof left !== typeof right && !(isNumber(left) && isNumber(right))) return false;
    this.budget.spend(0, typeof left === 'string' ? left.length : 0);
    if (left === null || right === null) return operator.includes('=');
    return operator.includes(left < right ? '<' : left > right ? '>' : '=');
  }

  #finds(pattern: string, text: string): boolean {
    if (!this.#patterns.has(pattern)) this.#patterns.set(pattern, this.#compiled(pattern));
    const compiled = this.#patterns.get(pattern);
    // Matching is linear in the text and in the compiled pattern.
    this.budget.spend(STEPS_PER_WRITE, 2 * text.length * (compiled?.programSize() ?? 0));
    return compiled?.matcher(text).find() === true;
  }

  #compiled(pattern: string): RE2JS | undefined {
    if (pattern.length > PATTERN_CHARS_MAX)
      throw new JsonError(`ERR a regular expression may have at most ${PATTERN_CHARS_MAX} characters`);
    this.budget.spend(compileSteps(pattern));
    try {
      const compiled = RE2JS.compile(pattern);
      this.budget.spend(STEPS_PER_WRITE * compiled.programSize());
      return compiled;
    } catch (error) {
      if (error instanceof RE2JSException) return undefined;
      throw error;
    }
  }
}

/** An estimate that is available before the work is done. */
function compileSteps(pattern: string): number {
  const repeats = Array.from(pattern.matchAll(/\{(?:\d*,)?(\d+),?\}/g), ([, count]) => Math.max(1, Number(count)));
  const copies = Math.min(
    REPEATS_MAX,
    repeats.reduce((product, count) => product * count, 1),
  );
  const foldedRanges = /\(\?[a-zA-Z-]*i/.test(pattern) ? (pattern.match(/-(?:\\x|[^ -~])|\\[pP]/g)?.length ?? 0) : 0;
  return pattern.length * STEPS_PER_WRITE * (STEPS_PER_WRITE + copies / 4) + foldedRanges * STEPS_PER_FOLDED_RANGE;
}
