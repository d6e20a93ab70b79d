import type { Clock } from '../../ports/clock.js';
import type { Address } from '../../ring/address.js';
import { KeyOrder } from '../key-order.js';

export interface QueuedChange {
  /** Of the key that this node has to lead then. Undefined: it need not. */
  readonly address?: Address | undefined;
  begin(): void;
  /** Another node leads the key. Nothing was done. */
  goesElsewhere?(): void;
}

/** Begins changes, at once or when this node may lead their keys. */
interface BeginsChanges {
  begin(change: QueuedChange): void;
}

const AT_ONCE: BeginsChanges = { begin: (change) => change.begin() };

/** The waiting changes, by key. */
export class KeyLines {
  readonly #leading: () => BeginsChanges;
  readonly #order = new KeyOrder();
  /** Until then others may ask for changes who have not seen yet what this node lacks; monotonic µs. */
  #lacksUntilUs = 0;

  constructor(leading: () => BeginsChanges = () => AT_ONCE) {
    this.#leading = leading;
  }

  /** Whether nobody changes the key or waits to. */
  isFree(key: string): boolean {
    return this.#order.isFree(key);
  }

  /** Whether changes wait behind the one that has the key. */
  isAwaited(key: string): boolean {
    return this.#order.isAwaited(key);
  }

  /** Others have written keys, and this node may lack that. `untilUs`: by then all has arrived that was asked for before (monotonic). */
  mayLack(untilUs: number): void {
    this.#lacksUntilUs = untilUs;
  }

  /** HOT PATH. Whether what a node has seen that asks for a change counts as a read. */
  countsSeen(clock: Clock): boolean {
    return this.#lacksUntilUs === 0 || clock.monotonicUs() > this.#lacksUntilUs;
  }

  /** Calls `done` once all changes of these keys have ended that have come by now. */
  whenEnded(isMeant: (key: string) => boolean, done: () => void): void {
    let left = 1;
    const ended = (): void => {
      if (--left === 0) done();
    };
    for (const key of this.#order.heldKeys()) if (isMeant(key) && this.#order.waits(key, ended)) left++;
    ended();
  }

  /** Begins `change` now, or after the earlier changes of the same key. */
  enter(key: string, change: QueuedChange): void {
    if (this.#order.waits(key, () => this.enter(key, change))) return;
    this.#order.hold(key);
    this.#leading().begin(change);
  }

  /** Holds back all changes of the key, of which none may be under way, until `leave`. */
  hold(key: string): void {
    this.#order.hold(key);
  }

  /** Lets the next change of the key begin. */
  leave(key: string): void {
    this.#order.release(key);
  }
}
