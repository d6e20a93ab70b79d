/**
 * The ordered elements of a list or stream of which some ranges, the gap, may not be loaded. Ranks include the unloaded
 * elements. Any access that depends on them throws `NotLoaded`, so commands need not handle the gap themselves.
 */

import { binarySearch } from '../../cluster/bytes/binary-search.js';
import { AFTER_ALL, type Gap, type GapRange, NotLoaded } from '../../cluster/collections/data-type.js';
import type { Element } from '../../cluster/versioning/collection.js';
import type { Elements } from '../../cluster/versioning/element-list.js';
import { OrderedElements } from './ordered-elements.js';

/** Loaded names in [from, to) whose ranks are known, because `unloaded` elements come before them. */
interface Ranked {
  readonly from: string;
  readonly to: string;
  readonly unloaded: number;
}

const EVERYTHING: readonly Ranked[] = [{ from: '', to: AFTER_ALL, unloaded: 0 }];
const NO_RANGES: readonly GapRange[] = [];

export class PartialElements {
  /** May include some elements inside the gap, whose ranks are unknown. */
  readonly #loaded: OrderedElements;
  #ranges = NO_RANGES;
  #ranked = EVERYTHING;
  #unloaded = 0;

  constructor(elements: Elements) {
    this.#loaded = new OrderedElements(elements);
  }

  get size(): number {
    return this.#loaded.size + this.#unloaded;
  }

  get bytes(): number {
    return this.#loaded.bytes;
  }

  get isComplete(): boolean {
    return this.#ranges.length === 0;
  }

  setGap(gap: Gap | undefined): void {
    const ranges = gap?.ranges ?? NO_RANGES;
    this.#ranges = ranges;
    this.#unloaded = gap?.count ?? 0;
    this.#ranked = [...ranges, { from: AFTER_ALL, before: this.#unloaded }].flatMap(({ from: to, before }, at) =>
      before === undefined ? [] : { from: ranges[at - 1]?.to ?? '', to, unloaded: before },
    );
  }

  at(rank: number): Element | undefined {
    return rank < 0 || rank >= this.size ? undefined : this.#loaded.at(rank - this.#rankedAt(rank).unloaded);
  }

  get(name: string): Element | undefined {
    const element = this.#loaded.get(name);
    if (element === undefined && this.#isInGap(name)) throw new NotLoaded({ kind: 'entries', names: [name] });
    return element;
  }

  /** Throws unless `get` would succeed for all these names. That costs one rerun, instead of one for each. */
  require(names: readonly string[]): void {
    const missing = names.filter((name) => this.#isInGap(name) && this.#loaded.get(name) === undefined);
    if (missing.length > 0) throw new NotLoaded({ kind: 'entries', names: missing });
  }

  /** A result of `enough` or more may be too low. */
  countBefore(name: string, enough: number): number {
    const ranked = this.#ranked.find(({ from, to }) => from <= name && name <= to);
    if (ranked !== undefined) return this.#loaded.countBefore(name) + ranked.unloaded;
    const [{ to }] = this.#ranked;
    const count = this.#loaded.countBefore(to);
    if (count < enough) throw gapAt(to, false);
    return count;
  }

  /** The caller must already have read the element's neighbours. */
  insert(rank: number, element: Element): void {
    if (this.isComplete) this.#loaded.insert(rank, element);
    else this.#loaded.put(element);
  }

  put(element: Element): void {
    this.#loaded.put(element);
  }

  remove(rank: number): Element | undefined {
    return rank < 0 || rank >= this.size ? undefined : this.#loaded.remove(rank - this.#rankedAt(rank).unloaded);
  }

  applyChanges(changes: Iterable<readonly [string, Element | undefined]>): void {
    this.#loaded.applyChanges(changes);
  }

  from(rank: number, isReverse = false): Iterable<Element> {
    if (this.isComplete) return this.#loaded.from(rank, isReverse);
    const name = this.at(rank)?.name;
    if (name === undefined) return [];
    return isReverse ? this.between('', `${name}\0`, true) : this.between(name, AFTER_ALL);
  }

  /** Yields the elements with names in [from, to). It throws only if the caller continues into the gap. */
  *between(from: string, to: string, isReverse = false): Generator<Element, void> {
    if (from >= to) return;
    const stop = isReverse ? this.#lastUnloaded(from, to) : this.#firstUnloaded(from, to);
    const first = isReverse ? this.#loaded.countBefore(to) - 1 : this.#loaded.countBefore(from);
    for (const element of first < 0 || first >= this.#loaded.size ? [] : this.#loaded.from(first, isReverse)) {
      if (isReverse ? element.name < (stop ?? from) : element.name >= (stop ?? to)) break;
      yield element;
    }
    if (stop !== undefined) throw gapAt(stop, isReverse);
  }

  values(rank: number, count: number): readonly Buffer[] {
    if (count === 0) return [];
    const { to, unloaded } = this.#rankedAt(rank);
    if (to !== AFTER_ALL && rank - unloaded + count > this.#loaded.countBefore(to)) throw gapAt(to, false);
    return this.#loaded.values(rank - unloaded, count);
  }

  all(): Elements {
    if (!this.isComplete) throw gapAt(this.#ranges[0].from, false);
    return this.#loaded.all();
  }

  #isInGap(name: string): boolean {
    return !this.isComplete && this.#firstUnloaded(name, `${name}\0`) !== undefined;
  }

  #firstUnloaded(from: string, to: string): string | undefined {
    const ranges = this.#ranges;
    const range = ranges.at(binarySearch(ranges.length, (at) => ranges[at].to <= from));
    if (range === undefined || range.from >= to) return undefined;
    return range.from > from ? range.from : from;
  }

  /** Returns an exclusive bound. */
  #lastUnloaded(from: string, to: string): string | undefined {
    const ranges = this.#ranges;
    const range: GapRange | undefined = ranges[binarySearch(ranges.length, (at) => ranges[at].from < to) - 1];
    if (range === undefined || range.to <= from) return undefined;
    return range.to < to ? range.to : to;
  }

  /** The rank must exist. */
  #rankedAt(rank: number): Ranked {
    const [all, loaded] = [this.#ranked, this.#loaded];
    for (let at = 0; at < all.length - 1; at++) {
      const [one, next] = [all[at], all[at + 1]];
      const end = loaded.countBefore(one.to);
      if (rank < end + one.unloaded) return one;
      const start = loaded.countBefore(next.from);
      if (rank >= start + next.unloaded) continue;
      const [ahead, behind] = [rank - end - one.unloaded, start + next.unloaded - 1 - rank];
      const skip = Math.min(ahead, behind) - (start - end);
      throw ahead <= behind ? gapAt(one.to, false, skip) : gapAt(next.from, true, skip);
    }
    return all[all.length - 1];
  }
}

function gapAt(name: string, isReverse: boolean, skip = 0): NotLoaded {
  return new NotLoaded({ kind: 'gap', name, isReverse, skip });
}
