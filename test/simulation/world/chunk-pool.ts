/** Larger buffers are not pooled. */
const REUSED_BYTES_MAX = 64;
const KEPT_MAX = 256;

/** A pool of buffers for bytes in flight on the simulated network. Most chunks are as small as a heartbeat. */
export class ChunkPool {
  /** Free lists, indexed by buffer length. */
  readonly #free: Buffer[][] = Array.from({ length: REUSED_BYTES_MAX + 1 }, () => []);

  copyOf(bytes: Buffer): Buffer {
    const free = this.#free[bytes.length]?.pop();
    if (free === undefined) return Buffer.from(bytes);
    free.set(bytes);
    return free;
  }

  /** Returns a delivered buffer to the pool. It must not be read afterwards. */
  release(buffer: Buffer): void {
    const free = this.#free[buffer.length];
    if (free !== undefined && free.length < KEPT_MAX) free.push(buffer);
  }
}
