/** HOT PATH. */
import type { Duplex } from 'node:stream';
import type { Clock } from '../../../cluster/ports/clock.js';
import type { Timers } from '../../../cluster/ports/timers.js';
import { DirectWrites } from '../../../cluster/wire/direct-writes.js';
import type { ClientScheduler } from './client-scheduler.js';

/** Writes to a socket one chunk at a time, because a socket reports progress only when an entire write completes. */
export class SocketWriter {
  /** When the kernel last accepted bytes, on the monotonic clock. Only valid while there are unsent bytes. */
  #progressUs = 0;
  #unsent = 0;
  #writesPending = 0;
  #discards = false;
  readonly #direct: DirectWrites;
  readonly #written = (error?: Error | null): void => this.#writeDone(error);

  /**
   * @param onSent called when the kernel has accepted the rest of a chunk that `write` could not send synchronously.
   */
  constructor(
    private readonly socket: Duplex,
    private readonly clock: Clock,
    private readonly onSent: () => void,
  ) {
    this.#direct = new DirectWrites(socket);
  }

  /** Size of the chunk still being written. The next chunk may be written only when this is 0. */
  get unsentBytes(): number {
    return this.#unsent;
  }

  /** Reads the memory that the next write needs. The result means nothing. */
  prefetch(): number {
    return this.#direct.socket.writableLength;
  }

  /** How long the current write has been pending, in µs. */
  stalledUs(nowUs: number): number {
    return this.#unsent === 0 ? 0 : nowUs - this.#progressUs;
  }

  /**
   * Returns true if the kernel accepted the first `length` bytes, so the memory can be reused. Otherwise the writer owns the
   * memory until `onSent`.
   */
  write(bytes: Buffer, length = bytes.length): boolean {
    if (this.#discards) return true;
    const sent = this.#direct.write(bytes, length);
    if (sent === length) return true;
    // A destroyed socket silently drops writes. Count the bytes as unsent, so that no more replies are produced.
    if (!this.socket.destroyed) {
      this.#writesPending++;
      this.socket.write(bytes.subarray(sent, length), this.#written);
      if (this.socket.writableLength === 0) return true;
    }
    this.#unsent = length;
    this.#progressUs = this.clock.monotonicUs();
    return false;
  }

  /** Treats the current chunk and all later ones as sent. */
  discard(): void {
    this.#discards = true;
    this.#unsent = 0;
  }

  #writeDone(error?: Error | null): void {
    this.#writesPending--;
    if (error) return;
    // Ignore late callbacks for writes that completed synchronously.
    if (this.#writesPending > 0 || this.#unsent === 0) return;
    this.#unsent = 0;
    this.onSent();
  }
}

/** A writer that buffers output during an event loop tick. */
export interface Flushable {
  flush(): void;
}

/** Flushes all writers together at the end of a tick, with one write each. */
export class FlushQueue {
  #dirty: Flushable[] = [];
  #spare: Flushable[] = [];
  #isFlushing = false;
  readonly #flushAll = (): void => {
    this.scheduler.endTick();
    const due = this.#dirty;
    this.#dirty = this.#spare;
    this.#spare = due;
    this.#isFlushing = true;
    for (const flushable of due) flushable.flush();
    this.#isFlushing = false;
    while (due.length > 0) due.pop();
  };

  /** `scheduler` is notified at the end of each tick. */
  constructor(
    private readonly timers: Timers,
    private readonly scheduler: Pick<ClientScheduler, 'endTick'>,
  ) {}

  /** Adds a writer. Call at most once per flush. A writer added during a flush waits for the next tick. */
  add(flushable: Flushable): void {
    if (this.#dirty.length === 0) this.timers.endOfTick(this.#flushAll, !this.#isFlushing);
    this.#dirty.push(flushable);
  }
}
