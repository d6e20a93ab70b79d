/**
 * HOT PATH. Collects the frames of a turn and writes them to a link together. If a turn has a few frames, the next
 * turns will probably have more. So a few frames wait for them, which saves both ends a system call and a turn. A
 * single frame, many frames, and long ones are written at the end of their turn.
 */
import type { Timers } from '../ports/timers.js';
import type { Link } from '../ports/transport.js';
import { HELD_BYTES_MAX, HELD_FRAMES_MAX, HELD_TURNS_MAX, OUT_BYTES_FLUSH } from './limits.js';
import { OutBuffer } from './out-buffer.js';

export class BatchedWriter {
  readonly out = new OutBuffer();
  private scheduled = false;
  private open = true;
  /** Frames since the last write, how many of them came in this turn, and how many turns they have waited. */
  private frames = 0;
  private framesOfTurn = 0;
  private heldTurns = 0;
  private readonly atEndOfTurn = (): void => {
    if (this.isWorthHolding()) {
      this.heldTurns++;
      this.framesOfTurn = 0;
      this.timers.endOfTurn(this.atEndOfTurn);
      return;
    }
    this.scheduled = false;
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
    return this.scheduled;
  }

  /** Must be called after each frame that was appended to `out`. */
  appended(): void {
    this.frames++;
    this.framesOfTurn++;
    if (!this.scheduled) {
      this.scheduled = true;
      this.timers.endOfTurn(this.atEndOfTurn, true);
    }
    if (this.out.length >= OUT_BYTES_FLUSH) this.flush();
  }

  /**
   * As `appended`, for a frame that is followed by `bytes`. They are not copied, and must not change until the other
   * end has received them.
   */
  appendedWith(bytes: Buffer): void {
    this.frames++;
    this.flush();
    if (this.open && !this.link.write(bytes)) this.queued(this.link.queuedBytes());
  }

  /** Writes the appended frames now. */
  flush(): void {
    const { out } = this;
    this.frames = 0;
    this.framesOfTurn = 0;
    this.heldTurns = 0;
    if (out.length === 0 || !this.open) return;
    const taken = this.link.write(out.bytes.subarray(0, out.length));
    out.clear(taken);
    if (!taken) this.queued(this.link.queuedBytes());
  }

  /** Drops the appended frames, and writes nothing any more. */
  stop(): void {
    this.open = false;
    this.out.clear(true);
  }

  private isWorthHolding(): boolean {
    const { frames, framesOfTurn, heldTurns, out } = this;
    return framesOfTurn > 1 && frames < HELD_FRAMES_MAX && heldTurns < HELD_TURNS_MAX && out.length < HELD_BYTES_MAX;
  }
}
