/** Finds the values that a path selects, by the rules of RedisJSON's evaluator. */

import { isInt64 } from '../../../cluster/types/decimal.js';
import type { Budget } from './budget.js';
import { STEPS_PER_COMPARISON } from './limits.js';
import type { Filter, Operator, Selector, Step, Term } from './path-parser.js';
import { Patterns } from './pattern.js';
import { areEqual, compareText, isContainer, isNumber, type Json } from './value.js';

/** A value, and its place in the document. */
export interface Match {
  readonly value: Json;
  readonly parent: Match | undefined;
  /** Its index among the children of `parent`. */
  readonly index: number;
}

/** Returns the matches in the order of RedisJSON's replies. Throws `JsonError`. */
export function matchesOf(steps: readonly Step[], root: Json, budget: Budget): Match[] {
  const patterns = new Patterns(budget);
  try {
    return new Search(root, budget, patterns).run(steps);
  } finally {
    patterns.release();
  }
}

class Search {
  /** The values of the terms that start at `$`, which are the same for every child that a filter tests. */
  #fromRoot: Map<Term, readonly Json[]> | undefined;

  constructor(
    private readonly root: Json,
    private readonly budget: Budget,
    private readonly patterns: Patterns,
  ) {}

  run(steps: readonly Step[]): Match[] {
    let matches: Match[] = [{ value: this.root, parent: undefined, index: 0 }];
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
    if (!isContainer(parent.value)) return;
    const { names, values } = parent.value;
    const indexes = this.#indexes(selector, names, values);
    this.budget.spend(1 + indexes.length + (isRecursive ? values.length / 2 : 0));
    for (const index of indexes) found.push({ value: values[index], parent, index });
    for (let index = 0; isRecursive && index < values.length; index++)
      if (isContainer(values[index])) this.#apply(step, { value: values[index], parent, index }, found);
  }

  #indexes(selector: Selector, names: readonly string[] | undefined, values: readonly Json[]): number[] {
    const { length } = values;
    // An index before the start means the first item.
    const fromEnd = (index: number): number => (index < 0 ? Math.max(0, index + length) : index);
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
        return names === undefined ? selector.indexes.map(fromEnd).filter((at) => at < length) : [];
      case 'slice': {
        const indexes: number[] = [];
        const end = names === undefined ? Math.min(length, fromEnd(selector.end)) : 0;
        for (let at = fromEnd(selector.start); at < end; at += selector.stride) indexes.push(at);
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
        return this.#valuesOf(filter.term, value).length > 0;
      case 'compare': {
        const { left, operator, right } = filter;
        if (operator === '=~' && 'literal' in left) return false;
        const [lefts, rights] = [this.#valuesOf(left, value), this.#valuesOf(right, value)];
        const arePaths = 'steps' in left && 'steps' in right;
        // A comparison holds if any two values satisfy it, but != holds if no two are equal.
        const tested = operator === '!=' ? '==' : operator;
        const isSatisfied = lefts.some((a) => rights.some((b) => this.#compare(a, tested, b, arePaths)));
        return isSatisfied !== (operator === '!=');
      }
    }
  }

  #valuesOf(term: Term, current: Json): readonly Json[] {
    if ('literal' in term) return [term.literal];
    // In a filter inside a path from `@`, RedisJSON's `$` is that `@`.
    if (term.from === '@') return new Search(current, this.budget, this.patterns).run(term.steps).map(valueIn);
    this.#fromRoot ??= new Map();
    const values = this.#fromRoot.get(term) ?? this.run(term.steps).map(valueIn);
    this.#fromRoot.set(term, values);
    return values;
  }

  #compare(left: Json, operator: Operator, right: Json, arePaths: boolean): boolean {
    this.budget.spend(STEPS_PER_COMPARISON);
    if (operator === '=~')
      return typeof left === 'string' && typeof right === 'string' && this.patterns.isFound(right, left);
    if (isContainer(left) || isContainer(right)) return operator === '==' && areEqual(left, right, this.budget);
    let order: number;
    if (isNumber(left) && isNumber(right)) order = compareNumbers(left, right, arePaths && operator === '==');
    else if (typeof left === 'string' && typeof right === 'string') {
      this.budget.spend(0, STEPS_PER_COMPARISON * Math.min(left.length, right.length));
      if (operator === '==') return left === right;
      order = compareText(left, right);
    } else if (typeof left === typeof right) order = Number(left) - Number(right);
    else return false;
    return operator.includes(order < 0 ? '<' : order > 0 ? '>' : '=');
  }
}

function valueIn({ value }: Match): Json {
  return value;
}

/** Unless `isExact`, only two signed 64-bit integers are compared as integers. */
function compareNumbers(a: bigint | number, b: bigint | number, isExact: boolean): number {
  const areIntegers = typeof a === 'bigint' && typeof b === 'bigint' && isInt64(a) && isInt64(b);
  const [left, right] = isExact || areIntegers ? [a, b] : [Number(a), Number(b)];
  return left < right ? -1 : Number(left > right);
}
