import { addTo } from '../../../cluster/bytes/add-to.js';

/** HOT PATH. Numbers operations that may end in any order, and tells when all before a given number have ended. */
export class Sequence {
  /** The number of the next operation, and of the first that has not ended. */
  next = 0;
  #first = 0;
  #endedEarly: Set<number> | undefined;
  #waiters: Map<number, (() => void)[]> | undefined;

  get isEmpty(): boolean {
    return this.#first === this.next;
  }

  begin(): number {
    return this.next++;
  }

  end(number: number): void {
    if (number !== this.#first) {
      this.#endedEarly ??= new Set();
      this.#endedEarly.add(number);
      return;
    }
    do this.#notify(++this.#first);
    while (this.#first < this.next && this.#endedEarly?.delete(this.#first) === true);
  }

  /** Calls `waiter` once all operations below `number` have ended, which may be now. It must not end an operation. */
  before(number: number, waiter: () => void): void {
    if (number <= this.#first) {
      waiter();
      return;
    }
    this.#waiters ??= new Map();
    addTo(this.#waiters, number, waiter);
  }

  /** The first operation from `from` on that has not ended and is not in `ignored`. The search stops at `limit`. */
  firstOpen(from: number, limit: number, ignored: ReadonlySet<number>): number {
    let number = Math.max(from, this.#first);
    while (number < limit && (ignored.has(number) || this.#endedEarly?.has(number) === true)) number++;
    return number;
  }

  #notify(number: number): void {
    const waiters = this.#waiters?.get(number);
    if (waiters === undefined) return;
    this.#waiters?.delete(number);
    for (const waiter of waiters) waiter();
  }
}
