/** One change in a batch. Without a value it deletes the key. */
export interface StoreWrite {
  readonly key: Buffer;
  readonly value: Buffer | undefined;
}

/** One row of a scan. A damaged row has an empty value, which no valid row has. Its key may be wrong too. */
export interface StoreRow {
  readonly key: Buffer;
  readonly value: Buffer;
}

/** Reads rows in the order of their keys, or from the last one back, from a snapshot made when the scan was opened. Later writes are not seen. */
export interface StoreScan {
  /** Returns up to `count` further rows. Fewer than `count` means that this was the end. Rejects with `StoreError`. */
  next(count: number): Promise<StoreRow[]>;
  /** Frees the snapshot. Must be called once, also after an error. */
  close(): Promise<void>;
}

/** The store could not read, write or open. `message` is the engine's reason. */
export class StoreError extends Error {
  override readonly name = 'StoreError';

  /** Whether what was to be read is damaged: it can't be read later either. */
  get isDamage(): boolean {
    return /\bCorruption: /.test(this.message);
  }
}

export interface Room {
  /** HOT PATH. Whether the disk has only the room left that is kept for deletions. */
  readonly isShort: boolean;
}

/** An ordered map from bytes to bytes on a disk (or, in tests, in memory). */
export interface Store {
  /** Of its disk. A store around another one has the same. */
  readonly room: Room;
  /** Reads one key. `value` is undefined if it does not exist. The buffer belongs to the caller. */
  get(key: Buffer, done: (error: StoreError | undefined, value: Buffer | undefined) => void): void;
  /**
   * Applies all writes or none, but journal rows apart from the others: a crash may leave either part. Without `sync` the batch survives the death of the process, with `sync` also a loss of
   * power. Batches take effect in the order of the calls. Keys and values are copied during the call.
   */
  write(writes: readonly StoreWrite[], sync: boolean, done: (error: StoreError | undefined) => void): void;
  /** Opens a scan of all keys k with `from` <= k < `to`. `isBack`: the last comes first; then it ends at damage, with an error. */
  scan(from: Buffer, to: Buffer, isBack?: boolean): StoreScan;
  /** Waits for running writes, then closes the store. */
  close(): Promise<void>;
}
