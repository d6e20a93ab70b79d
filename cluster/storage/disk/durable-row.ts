import type { Store, StoreError } from '../../ports/store.js';

/** The storage key and encoding of a row. */
export interface RowFormat<State> {
  readonly key: Buffer;
  encode(state: State): Buffer;
}

/**
 * Persists a piece of node state in one synced row. Only one write runs at a time, and saves requested meanwhile share
 * the next one.
 */
export class DurableRow<State> {
  readonly #store: Store;
  readonly #format: RowFormat<State>;
  readonly #current: () => State;
  readonly #onSaved: (saved: State) => void;
  #waiting: ((error: StoreError | undefined) => void)[] = [];
  #isWriting = false;

  /**
   * `current` returns the state when a write begins. `saved` receives the state once it is durable, before any `save`
   * call resolves.
   */
  constructor(store: Store, format: RowFormat<State>, current: () => State, saved: (saved: State) => void) {
    this.#store = store;
    this.#format = format;
    this.#current = current;
    this.#onSaved = saved;
  }

  /** Resolves when the current state is durable, or to the error if the write fails. */
  save(): Promise<StoreError | undefined> {
    return new Promise((resolve) => {
      this.#waiting.push(resolve);
      if (!this.#isWriting) this.#write();
    });
  }

  /** Waits for any write in flight. */
  async idle(): Promise<void> {
    if (this.#isWriting) await this.save();
  }

  #write(): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    this.#isWriting = true;
    const current = this.#current();
    const { key, encode } = this.#format;
    this.#store.write([{ key, value: encode(current) }], true, (error) => {
      this.#isWriting = false;
      if (error === undefined) this.#onSaved(current);
      if (this.#waiting.length > 0) this.#write();
      for (const resolve of waiting) resolve(error);
    });
  }
}
