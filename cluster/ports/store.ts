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

/** The value of a damaged row that stands for a corrupt table block, which no write can repair. Compare by identity. */
export const GAP: Buffer = Buffer.alloc(0);

/** Iterates over rows in key order, or in reverse, from a snapshot taken when the scan was opened. */
export interface StoreScan {
  /**
   * Returns up to `count` further rows. Fewer than `count` means that this was the end. With `bytesMax`, a page of
   * large values ends at about that size, and only an empty page means the end. Rejects with `StoreError`.
   */
  next(count: number, bytesMax?: number): Promise<StoreRow[]>;
  /** Frees the snapshot. Must be called once, also after an error. */
  close(): Promise<void>;
}

/** The store could not read, write or open. `message` is the engine's reason. */
export class StoreError extends Error {
  override readonly name = 'StoreError';

  /** Whether the data is corrupt, so that retrying the read will not help. */
  readonly isCorruption: boolean;

  constructor(message: string, { isCorruption = false } = {}) {
    super(message);
    this.isCorruption = isCorruption;
  }
}

export interface DiskSpace {
  /** HOT PATH. Whether free disk space is down to the reserve kept for deletions. */
  readonly isLow: boolean;
  /** Measures the free space beyond that reserve. Present only if the store has a disk. */
  spareBytes?(): Promise<number>;
  /** Present only if the store has no disk. It then loses everything when the process ends, synced or not. */
  readonly memory?: StoreMemory;
}

export interface StoreMemory {
  /** The memory that the rows occupy. */
  readonly bytes: number;
  /** The data size that the node aims to stay below. `isLow` is set if the rows take much more. */
  dataBytesMax: number;
  /** How much more data the store can take while it stays well clear of `isLow`. Negative if it has too much. */
  readonly roomBytes: number;
}

/** An ordered map from bytes to bytes on a disk or in memory. */
export interface Store {
  /** The free space state of the disk. A wrapping store shares it with the store that it wraps. */
  readonly diskSpace: DiskSpace;
  /** Reads one key. `value` is undefined if it does not exist. The buffer belongs to the caller. */
  get(key: Buffer, done: (error: StoreError | undefined, value: Buffer | undefined) => void): void;
  /**
   * Applies the writes atomically, except that journal rows and other rows form separate atomic parts, so a crash may
   * keep only one part. On a disk, the batch survives a process crash, and with `sync` also a power loss. Batches apply
   * in call order. Keys and values are copied during the call.
   */
  write(writes: readonly StoreWrite[], sync: boolean, done: (error: StoreError | undefined) => void): void;
  /**
   * Opens a scan of the keys in [from, to). A reverse scan stops with an error at corrupt data. With `skipsTombstones`,
   * it may omit records that have no value.
   */
  scan(from: Buffer, to: Buffer, isReverse?: boolean, skipsTombstones?: boolean): StoreScan;
  /** Waits for running writes, then closes the store. */
  close(): Promise<void>;
}
