/** The operations that wait for one key. */
interface WaitQueue {
  readonly waiting: (() => void)[];
  /** The index of the first waiting operation. */
  head: number;
  held: boolean;
  /** True from when an operation is dequeued until it calls `waits` again. */
  isResuming: boolean;
  draining: boolean;
}

/** Overwrites dequeued callbacks, so that they can be garbage collected. */
const NOOP = (): void => undefined;
const COMPACT_FROM = 1024;

/**
 * HOT PATH (`isEmpty`). Orders operations per key. An operation can hold a key, which blocks later operations until it
 * is released. Waiters then resume one at a time, in order and without recursion.
 */
export class KeyOrder {
  readonly #queues = new Map<string, WaitQueue>();
  /** The size of `#queues`, which would take two more cache misses to read. */
  #count = 0;
  #waiterCount = 0;

  /** Whether no key is held. */
  get isEmpty(): boolean {
    return this.#count === 0;
  }

  /** The number of waiting operations, on all keys. */
  get waiterCount(): number {
    return this.#waiterCount;
  }

  /** Whether the key has no holder and no waiter. */
  isFree(key: string): boolean {
    return !this.#queues.has(key);
  }

  isHeld(key: string): boolean {
    return this.#queues.get(key)?.held === true;
  }

  heldKeys(): string[] {
    return [...this.#queues.keys()];
  }

  waitersOn(key: string): number {
    const queue = this.#queues.get(key);
    return queue === undefined ? 0 : queue.waiting.length - queue.head;
  }

  /**
   * Returns true if the operation must wait. `retry` is then called when it reaches the front of the queue, and must
   * call `waits` again.
   */
  waits(key: string, retry: () => void): boolean {
    const queue = this.#queues.get(key);
    if (queue === undefined) return false;
    if (queue.isResuming) {
      queue.isResuming = false;
      return false;
    }
    queue.waiting.push(retry);
    this.#waiterCount++;
    return true;
  }

  /** Holds the key. Only for an operation for which `waits` returned false. */
  hold(key: string): void {
    const queue = this.#queues.get(key);
    if (queue === undefined) {
      this.#queues.set(key, { waiting: [], head: 0, held: true, isResuming: false, draining: false });
      this.#count++;
    } else {
      queue.held = true;
    }
  }

  /** Like `hold`, and also puts `first` at the front of the queue. */
  holdWith(key: string, first: () => void): void {
    this.hold(key);
    this.#waiterCount++;
    const queue = this.#queues.get(key);
    // Reuse the array entry freed by a dequeued operation, if there is one.
    if (queue === undefined || queue.head === 0) queue?.waiting.unshift(first);
    else queue.waiting[--queue.head] = first;
  }

  /** Releases the key, and resumes waiting operations until one of them holds it. */
  release(key: string): void {
    const queue = this.#queues.get(key);
    if (queue === undefined) return;
    queue.held = false;
    // A reentrant call from `retry`. The outer call continues draining.
    if (queue.draining) return;
    queue.draining = true;
    while (!queue.held && queue.head < queue.waiting.length) {
      const retry = queue.waiting[queue.head] ?? NOOP;
      queue.waiting[queue.head++] = NOOP;
      this.#waiterCount--;
      queue.isResuming = true;
      retry();
      queue.isResuming = false;
    }
    queue.draining = false;
    if (!queue.held) {
      this.#queues.delete(key);
      this.#count--;
    } else if (queue.head >= COMPACT_FROM && queue.head * 2 >= queue.waiting.length) {
      queue.waiting.splice(0, queue.head);
      queue.head = 0;
    }
  }
}
