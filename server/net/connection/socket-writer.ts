/** HOT PATH. */
import type { Duplex } from 'node:stream';
import type { Clock } from '../../../cluster/ports/clock.js';
import type { Timers } from '../../../cluster/ports/timers.js';
import { DirectWriter } from '../../../cluster/wire/direct-writes.js';
import type { TurnShare } from '../admission/turn-share.js';

/** Writes to a socket, one lot of bytes at a time, because a socket reports a write only when all of it is gone. */
export class SocketWriter {
  /** When the kernel last took bytes, by the monotonic clock. Only valid while there are unsent bytes. */
  private progressUs = 0;
  private unsent = 0;
  private writesPending = 0;
  private readonly direct: DirectWriter;
  /** Whether the present lot was written past the stream. The stream's callbacks are then about earlier lots. */
  private isDirect = false;
  private readonly written = (error?: Error | null): void => this.writeDone(error);
  private readonly sentLater = (): void => {
    this.unsent = 0;
    this.onSent();
  };

  /** @param onSent called when the kernel has taken all of a lot that `write` could not send at once. */
  constructor(
    private readonly socket: Duplex,
    private readonly clock: Clock,
    private readonly onSent: () => void,
  ) {
    this.direct = new DirectWriter(socket);
  }

  /** Bytes of the present lot that the kernel has not taken. The next lot may be written only when this is 0. */
  get unsentBytes(): number {
    return this.unsent;
  }

  /** How long the kernel has taken no bytes, in µs, although there are some. */
  stalledUs(nowUs: number): number {
    return this.unsent === 0 ? 0 : nowUs - this.progressUs;
  }

  /**
   * Sends `bytes`. True: the kernel has taken all, and the memory can be reused. False: the memory belongs to the
   * writer until `onSent`.
   */
  write(bytes: Buffer): boolean {
    // A failed socket accepts all bytes and drops them. So they are left unsent here, and no more replies are made.
    if (!this.socket.destroyed) {
      this.isDirect = true;
      const isTaken = this.direct.write(bytes, this.sentLater) ?? this.writeToStream(bytes);
      if (isTaken) return true;
    }
    this.unsent = bytes.length;
    this.progressUs = this.clock.monotonicUs();
    return false;
  }

  private writeToStream(bytes: Buffer): boolean {
    this.isDirect = false;
    this.writesPending++;
    this.socket.write(bytes, this.written);
    return this.socket.writableLength === 0;
  }

  private writeDone(error?: Error | null): void {
    this.writesPending--;
    if (error || this.isDirect) return;
    // Callbacks of writes that were taken at once arrive late, and say nothing new.
    if (this.writesPending > 0 || this.unsent === 0) return;
    this.unsent = 0;
    this.onSent();
  }
}

/** Something that gathers output during a turn of the event loop. */
export interface Flushable {
  flush(): void;
}

/** Flushes all writers together at the end of a turn, with one write for each. */
export class FlushQueue {
  private dirty: Flushable[] = [];
  private spare: Flushable[] = [];
  private isFlushing = false;
  private readonly flushAll = (): void => {
    this.share.turnEnded();
    const due = this.dirty;
    this.dirty = this.spare;
    this.spare = due;
    this.isFlushing = true;
    for (const flushable of due) flushable.flush();
    this.isFlushing = false;
    while (due.length > 0) due.pop();
  };

  /** `share`: is told when a turn has ended. */
  constructor(
    private readonly timers: Timers,
    private readonly share: Pick<TurnShare, 'turnEnded'>,
  ) {}

  /** Adds a writer, at most once until it is flushed. What is added during a flush waits for the next turn. */
  add(flushable: Flushable): void {
    if (this.dirty.length === 0) this.timers.endOfTurn(this.flushAll, !this.isFlushing);
    this.dirty.push(flushable);
  }
}
