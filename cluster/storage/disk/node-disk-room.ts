/**
 * HOT PATH (`isShort`). Keeps the last part of a disk for deletions. On a full disk RocksDB could not take them or start
 * again, and no value file could be removed, because what is still needed of it must be written again first.
 */
import { spaceOf } from './node-free-space.js';

/**
 * How much of the disk stays free: for what the journal has yet to hand over, and for logs. On a small disk it is this share, which on
 * one of 256 MiB is a whole journal.
 */
const KEPT_BYTES = 256 * 1024 * 1024;
const KEPT_SHARE = 0.45;
/** RocksDB writes tables anew before it removes the old ones, but hardly ever more than this at a time. */
const REWRITTEN_BYTES_MAX = 1024 * 1024 * 1024;
/** The disk is checked again before it could be full at this speed, and at each look while it is short of room. */
const FILLED_BYTES_A_MS = 1024 * 1024;
const ASK_AFTER_MS_MIN = 100;
const ASK_AFTER_MS_MAX = 5_000;

export class DiskRoom {
  readonly #space: ReturnType<typeof spaceOf>;
  readonly #tableBytes: () => number;
  readonly #changed: (isShort: boolean) => void;
  #isDue = true;
  #isAsking = false;
  #isShort = false;

  /** `tableBytes`: the size of RocksDB's tables. `changed` is told when the disk gets short of room, and when that is over. */
  constructor(folder: string, tableBytes: () => number, changed: (isShort: boolean) => void) {
    this.#space = spaceOf(folder);
    this.#tableBytes = tableBytes;
    this.#changed = changed;
  }

  /** Whether the disk has only the room left that is kept. The answer may be as old as the last look. */
  get isShort(): boolean {
    if (this.#isShort || this.#isDue) void this.#ask();
    return this.#isShort;
  }

  async #ask(): Promise<void> {
    if (this.#isAsking) return;
    this.#isAsking = true;
    this.#isDue = false;
    const spareBytes = await this.#spareBytes();
    this.#isAsking = false;
    const isShort = spareBytes < 0;
    if (isShort !== this.#isShort) this.#changed(isShort);
    this.#isShort = isShort;
    if (this.#isShort) return;
    const askAfterMs = Math.min(Math.max(spareBytes / FILLED_BYTES_A_MS, ASK_AFTER_MS_MIN), ASK_AFTER_MS_MAX);
    setTimeout(() => {
      this.#isDue = true;
    }, askAfterMs).unref();
  }

  async #spareBytes(): Promise<number> {
    try {
      const { freeBytes, allBytes } = await this.#space();
      const keptBytes = Math.min(KEPT_BYTES, allBytes * KEPT_SHARE);
      return freeBytes - keptBytes - Math.min(REWRITTEN_BYTES_MAX, this.#tableBytes());
    } catch {
      // If the system can't tell how full the disk is, nothing is refused.
      return Number.POSITIVE_INFINITY;
    }
  }
}
