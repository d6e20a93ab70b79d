/**
 * HOT PATH. Batches the frames of one event loop tick into a single write. A tick with a few frames suggests that more
 * will follow, so those are held for the next ticks, saving both ends a system call and a tick. A single frame or a
 * large batch is written at the end of its own tick.
 */
import type { Timers } from '../ports/timers.js';
import type { Link } from '../ports/transport.js';
import { HELD_BYTES_MAX, HELD_FRAMES_MAX, HELD_TICKS_MAX, OUT_BYTES_FLUSH } from './limits.js';
import { OutBuffer } from './out-buffer.js';

export class BatchedWriter {
  readonly out = new OutBuffer();
  #scheduled = false;
  #open = true;
  /** Frames buffered since the last write, how many were added in this tick, and how many ticks they have been held. */
  #frames = 0;
  #framesThisTick = 0;
  #heldTicks = 0;
  readonly #atEndOfTick = (): void => {
    if (this.#shouldDelay()) {
      this.#heldTicks++;
      this.#framesThisTick = 0;
      this.timers.endOfTick(this.#atEndOfTick);
      return;
    }
    this.#scheduled = false;
    this.flush();
  };

  /** `queued` is called with the number of waiting bytes if the link could not send everything at once. */
  constructor(
    private readonly timers: Timers,
    private readonly link: Link,
    private readonly queued: (bytes: number) => void,
  ) {}

  /** Whether frames wait to be written. */
  get pending(): boolean {
    return this.#scheduled;
  }

  /** Must be called after each frame that was appended to `out`. */
  appended(): void {
    this.#frames++;
    this.#framesThisTick++;
    if (!this.#scheduled) {
      this.#scheduled = true;
      this.timers.endOfTick(this.#atEndOfTick, true);
    }
    if (this.out.length >= OUT_BYTES_FLUSH) this.flush();
  }

  /**
   * Like `appended`, for a frame whose body continues in `bytes`. The buffer is not copied and must not change until
   * the peer has received it.
   */
  appendedWith(bytes: Buffer): void {
    this.#frames++;
    this.flush();
    if (this.#open && !this.link.write(bytes)) this.queued(this.link.queuedBytes());
  }

  /** Writes the appended frames now. */
  flush(): void {
    const { out } = this;
    this.#frames = 0;
    this.#framesThisTick = 0;
    this.#heldTicks = 0;
    if (out.length === 0 || !this.#open) return;
    const isSent = this.link.write(out.bytes.subarray(0, out.length));
    out.clear(isSent);
    if (!isSent) this.queued(this.link.queuedBytes());
  }

  /** Discards buffered frames and disables further writes. */
  stop(): void {
    this.#open = false;
    this.out.clear(true);
  }

  #shouldDelay(): boolean {
    const { out } = this;
    const frames = this.#frames;
    const framesThisTick = this.#framesThisTick;
    const heldTicks = this.#heldTicks;
    return framesThisTick > 1 && frames < HELD_FRAMES_MAX && heldTicks < HELD_TICKS_MAX && out.length < HELD_BYTES_MAX;
  }
}
