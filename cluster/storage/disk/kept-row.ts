import type { Store, StoreError } from '../../ports/store.js';

/** What a row keeps: where it stands, and its bytes. */
export interface RowFormat<State> {
  readonly key: Buffer;
  encode(state: State): Buffer;
}

/** Keeps a state of the node in one row, synced. There is one write at a time; requests during a write share the next one. */
export class KeptRow<State> {
  readonly #store: Store;
  readonly #format: RowFormat<State>;
  readonly #now: () => State;
  readonly #kept: (kept: State) => void;
  #waiting: ((error: StoreError | undefined) => void)[] = [];
  #flying = false;

  /** `now` returns what to store when a write begins. `kept` is told what is on disk, before those who wait for it. */
  constructor(store: Store, format: RowFormat<State>, now: () => State, kept: (kept: State) => void) {
    this.#store = store;
    this.#format = format;
    this.#now = now;
    this.#kept = kept;
  }

  /** Resolves when the present state is on disk, or with the reason why it could not be written. */
  save(): Promise<StoreError | undefined> {
    return new Promise((resolve) => {
      this.#waiting.push(resolve);
      if (!this.#flying) this.#write();
    });
  }

  /** Resolves when no write is under way. */
  async idle(): Promise<void> {
    if (this.#flying) await this.save();
  }

  #write(): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    this.#flying = true;
    const now = this.#now();
    const { key, encode } = this.#format;
    this.#store.write([{ key, value: encode(now) }], true, (error) => {
      this.#flying = false;
      if (error === undefined) this.#kept(now);
      if (this.#waiting.length > 0) this.#write();
      for (const resolve of waiting) resolve(error);
    });
  }
}
