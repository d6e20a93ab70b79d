/**
 * HOT PATH (`isShort`). Reserves disk space so that deletions keep working. On a full disk, RocksDB can neither delete
 * nor restart, and value files cannot be collected, because their live values must be rewritten first.
 */
import { spaceOf } from './node-free-space.js';

/**
 * Space reserved for journal checkpoints and logs, capped at `RESERVED_SHARE` of a small disk. On a 256 MiB disk, that
 * still holds a full journal.
 */
const RESERVED_BYTES = 256 * 1024 * 1024;
const RESERVED_SHARE = 0.45;
/**
 * Headroom for RocksDB compaction, which writes new tables before deleting old ones, but rarely more than this at a
 * time.
 */
const COMPACTION_BYTES_MAX = 1024 * 1024 * 1024;
/**
 * Assumed maximum fill rate: the disk is rechecked before it could fill at this rate. While space is low, every read of
 * `isShort` rechecks.
 */
const FILL_BYTES_PER_MS = 1024 * 1024;
const POLL_MS_MIN = 100;
const POLL_MS_MAX = 5_000;

export class DiskReserve {
  readonly #space: ReturnType<typeof spaceOf>;
  readonly #tableBytes: () => number;
  readonly #changed: (isShort: boolean) => void;
  #isDue = true;
  #isPolling = false;
  #isShort = false;

  /**
   * `tableBytes` returns the size of RocksDB's tables. `changed` is called when space becomes low and when it recovers.
   */
  constructor(dir: string, tableBytes: () => number, changed: (isShort: boolean) => void) {
    this.#space = spaceOf(dir);
    this.#tableBytes = tableBytes;
    this.#changed = changed;
  }

  /** Whether only the reserve was free at the last check. */
  get isLow(): boolean {
    if (this.#isShort || this.#isDue) void this.#poll();
    return this.#isShort;
  }

  async #poll(): Promise<void> {
    if (this.#isPolling) return;
    this.#isPolling = true;
    this.#isDue = false;
    const spareBytes = await this.spareBytes();
    this.#isPolling = false;
    const isShort = spareBytes < 0;
    if (isShort !== this.#isShort) this.#changed(isShort);
    this.#isShort = isShort;
    if (this.#isShort) return;
    const pollMs = Math.min(Math.max(spareBytes / FILL_BYTES_PER_MS, POLL_MS_MIN), POLL_MS_MAX);
    setTimeout(() => {
      this.#isDue = true;
    }, pollMs).unref();
  }

  spareBytes(): Promise<number> {
    return spareBytesOf(this.#space, this.#tableBytes);
  }
}

/** Measures the free space beyond the reserve. */
export async function spareBytesOf(space: ReturnType<typeof spaceOf>, tableBytes = (): number => 0): Promise<number> {
  try {
    const { freeBytes, allBytes } = await space();
    const reservedBytes = Math.min(RESERVED_BYTES, allBytes * RESERVED_SHARE);
    return freeBytes - reservedBytes - Math.min(COMPACTION_BYTES_MAX, tableBytes());
  } catch {
    // If free space cannot be determined, do not reject writes.
    return Number.POSITIVE_INFINITY;
  }
}
