/** The operations that wait for one key. */
interface Line {
  readonly waiting: (() => void)[];
  /** The index of the first waiting operation. */
  head: number;
  held: boolean;
  /** Whether the operation that was let go last has not called `waits` again yet. */
  letsGo: boolean;
  draining: boolean;
}

/** Replaces operations that were let go, so that they can be freed. */
const GONE = (): void => undefined;
const COMPACT_FROM = 1024;

/**
 * HOT PATH (`isEmpty`). Keeps the order of operations on each key. Some operations hold back all later ones until they
 * have ended. The waiting ones are let go one by one, in order and without recursion.
 */
export class KeyOrder {
  readonly #lines = new Map<string, Line>();

  /** Whether no key is held back. */
  get isEmpty(): boolean {
    return this.#lines.size === 0;
  }

  /** Whether nobody holds the key back or waits for it. */
  isFree(key: string): boolean {
    return !this.#lines.has(key);
  }

  isHeld(key: string): boolean {
    return this.#lines.get(key)?.held === true;
  }

  heldKeys(): string[] {
    return [...this.#lines.keys()];
  }

  /** Whether anything waits for the key. */
  isAwaited(key: string): boolean {
    const line = this.#lines.get(key);
    return line !== undefined && line.head < line.waiting.length;
  }

  /**
   * Whether the key is held back. If so, `again` is called when it is this operation's turn. It must then call `waits`
   * once more.
   */
  waits(key: string, again: () => void): boolean {
    const line = this.#lines.get(key);
    if (line === undefined) return false;
    if (line.letsGo) {
      line.letsGo = false;
      return false;
    }
    line.waiting.push(again);
    return true;
  }

  /** Holds the key back. Only for an operation that did not have to wait, or was let go. */
  hold(key: string): void {
    const line = this.#lines.get(key);
    if (line === undefined) {
      this.#lines.set(key, { waiting: [], head: 0, held: true, letsGo: false, draining: false });
    } else {
      line.held = true;
    }
  }

  /**
   * Holds the key back, and puts `first` in front of all waiting operations. Only for an operation that did not have to
   * wait, or was let go.
   */
  holdWith(key: string, first: () => void): void {
    this.hold(key);
    const line = this.#lines.get(key);
    // An operation that was let go has left a free place at the front.
    if (line === undefined || line.head === 0) line?.waiting.unshift(first);
    else line.waiting[--line.head] = first;
  }

  /** Ends the hold. Lets waiting operations go, up to the next one that holds the key. */
  release(key: string): void {
    const line = this.#lines.get(key);
    if (line === undefined) return;
    line.held = false;
    // Called from within `again`: the caller of `again` goes on.
    if (line.draining) return;
    line.draining = true;
    while (!line.held && line.head < line.waiting.length) {
      const again = line.waiting[line.head] ?? GONE;
      line.waiting[line.head++] = GONE;
      line.letsGo = true;
      again();
      line.letsGo = false;
    }
    line.draining = false;
    if (!line.held) {
      this.#lines.delete(key);
    } else if (line.head >= COMPACT_FROM && line.head * 2 >= line.waiting.length) {
      line.waiting.splice(0, line.head);
      line.head = 0;
    }
  }
}
