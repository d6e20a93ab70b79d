/**
 * The elements of a list or a stream, as `in-order.ts` has them, of which those in the middle may not be here. Ranks count these too. Whoever
 * needs one, or a rank that depends on them, gets `NotRead`: so no command has to know of the gap.
 */
import type { Gap } from '../../cluster/collections/data-type.js';
import { NotRead } from '../../cluster/collections/data-type.js';
import type { Element } from '../../cluster/versioning/collection.js';
import { InOrder } from './in-order.js';

export class WithGap {
  gap: Gap | undefined;
  /** Some that lie in the gap may be here too. Their ranks are not known. */
  readonly #here: InOrder;

  constructor(elements: readonly Element[]) {
    this.#here = new InOrder(elements);
  }

  get size(): number {
    return this.#here.size + (this.gap?.count ?? 0);
  }

  at(rank: number): Element | undefined {
    return rank < 0 || rank >= this.size ? undefined : this.#here.at(this.#rankHere(rank));
  }

  get(name: string): Element | undefined {
    const { gap } = this;
    if (gap !== undefined && name >= gap.from && name < gap.to) throw new NotRead('both');
    return this.#here.get(name);
  }

  countBefore(name: string): number {
    const { gap } = this;
    if (gap === undefined || name <= gap.from) return this.#here.countBefore(name);
    if (name < gap.to) throw new NotRead('both');
    return this.#here.countBefore(name) + gap.count;
  }

  /** The caller has seen its neighbours. */
  insert(rank: number, element: Element): void {
    if (this.gap === undefined) this.#here.insert(rank, element);
    else this.#here.put(element);
  }

  put(element: Element): void {
    this.#here.put(element);
  }

  remove(rank: number): Element | undefined {
    return rank < 0 || rank >= this.size ? undefined : this.#here.remove(this.#rankHere(rank));
  }

  take(changes: Iterable<readonly [string, Element | undefined]>): void {
    this.#here.take(changes);
  }

  from(rank: number, isBack = false): Iterable<Element> {
    return this.gap === undefined ? this.#here.from(rank, isBack) : this.#upToGap(this.gap, rank, isBack);
  }

  values(rank: number, count: number): readonly Buffer[] {
    if (count === 0) return [];
    const first = this.#rankHere(rank);
    const last = this.#rankHere(rank + count - 1);
    if (last - first !== count - 1) throw new NotRead('both');
    return this.#here.values(first, count);
  }

  all(): readonly Element[] {
    if (this.gap !== undefined) throw new NotRead('both');
    return this.#here.all();
  }

  *#upToGap({ from, to }: Gap, rank: number, isBack: boolean): Generator<Element, void> {
    if (rank < 0 || rank >= this.size) return;
    const first = this.#rankHere(rank);
    const meetsGap = (first === rank) !== isBack;
    for (const element of this.#here.from(first, isBack)) {
      if (meetsGap && (isBack ? element.name < to : element.name >= from)) break;
      yield element;
    }
    if (meetsGap) throw new NotRead(isBack ? 'back' : 'front');
  }

  #rankHere(rank: number): number {
    const { gap } = this;
    if (gap === undefined) return rank;
    const before = this.#here.countBefore(gap.from);
    if (rank < before) return rank;
    const behind = this.#here.countBefore(gap.to) + gap.count;
    if (rank >= behind) return rank - gap.count;
    throw new NotRead(rank - before < behind - rank ? 'front' : 'back');
  }
}
