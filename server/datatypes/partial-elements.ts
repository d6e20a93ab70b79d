/**
 * The ordered elements of a list or stream whose middle, the gap, may not be loaded. Ranks include the unloaded
 * elements. Any access that depends on them throws `NotLoaded`, so commands need not handle the gap themselves.
 */
import type { Gap } from '../../cluster/collections/data-type.js';
import { NotLoaded } from '../../cluster/collections/data-type.js';
import type { Element } from '../../cluster/versioning/collection.js';
import { OrderedElements } from './ordered-elements.js';

export class PartialElements {
  gap: Gap | undefined;
  /** May include some elements inside the gap, whose ranks are unknown. */
  readonly #loaded: OrderedElements;

  constructor(elements: readonly Element[]) {
    this.#loaded = new OrderedElements(elements);
  }

  get size(): number {
    return this.#loaded.size + (this.gap?.count ?? 0);
  }

  at(rank: number): Element | undefined {
    return rank < 0 || rank >= this.size ? undefined : this.#loaded.at(this.#loadedRank(rank));
  }

  get(name: string): Element | undefined {
    const { gap } = this;
    if (gap !== undefined && name >= gap.from && name < gap.to) throw new NotLoaded('both');
    return this.#loaded.get(name);
  }

  countBefore(name: string): number {
    const { gap } = this;
    if (gap === undefined || name <= gap.from) return this.#loaded.countBefore(name);
    if (name < gap.to) throw new NotLoaded('both');
    return this.#loaded.countBefore(name) + gap.count;
  }

  /** The caller must already have read the element's neighbours. */
  insert(rank: number, element: Element): void {
    if (this.gap === undefined) this.#loaded.insert(rank, element);
    else this.#loaded.put(element);
  }

  put(element: Element): void {
    this.#loaded.put(element);
  }

  remove(rank: number): Element | undefined {
    return rank < 0 || rank >= this.size ? undefined : this.#loaded.remove(this.#loadedRank(rank));
  }

  applyChanges(changes: Iterable<readonly [string, Element | undefined]>): void {
    this.#loaded.applyChanges(changes);
  }

  from(rank: number, isReverse = false): Iterable<Element> {
    return this.gap === undefined ? this.#loaded.from(rank, isReverse) : this.#upToGap(this.gap, rank, isReverse);
  }

  values(rank: number, count: number): readonly Buffer[] {
    if (count === 0) return [];
    const first = this.#loadedRank(rank);
    const last = this.#loadedRank(rank + count - 1);
    if (last - first !== count - 1) throw new NotLoaded('both');
    return this.#loaded.values(first, count);
  }

  all(): readonly Element[] {
    if (this.gap !== undefined) throw new NotLoaded('both');
    return this.#loaded.all();
  }

  *#upToGap({ from, to }: Gap, rank: number, isReverse: boolean): Generator<Element, void> {
    if (rank < 0 || rank >= this.size) return;
    const first = this.#loadedRank(rank);
    const meetsGap = (first === rank) !== isReverse;
    for (const element of this.#loaded.from(first, isReverse)) {
      if (meetsGap && (isReverse ? element.name < to : element.name >= from)) break;
      yield element;
    }
    if (meetsGap) throw new NotLoaded(isReverse ? 'back' : 'front');
  }

  #loadedRank(rank: number): number {
    const { gap } = this;
    if (gap === undefined) return rank;
    const before = this.#loaded.countBefore(gap.from);
    if (rank < before) return rank;
    const gapEnd = this.#loaded.countBefore(gap.to) + gap.count;
    if (rank >= gapEnd) return rank - gap.count;
    throw new NotLoaded(rank - before < gapEnd - rank ? 'front' : 'back');
  }
}
