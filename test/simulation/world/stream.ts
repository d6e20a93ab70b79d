/** One direction of a simulated connection. */
import type { LinkEvents } from '../../../cluster/ports/transport.js';
import type { Network } from './network.js';
import type { Process } from './scheduler.js';

/** The size of the simulated kernel send buffer. Only bytes beyond it count as queued. */
const SYSTEM_BUFFER_BYTES = 128 * 1024;
/** Chunks are filled with this byte after delivery, so that a receiver that retains a slice reads garbage. */
const OVERWRITTEN = 0xdd;

interface Packet {
  readonly bytes: Buffer;
  /** The sender's buffer, if the stream retained it. The sender must not modify it before delivery. */
  readonly kept: Buffer | undefined;
  readonly dueUs: number;
}

export class Stream {
  readonly #network: Network;
  readonly #from: string;
  readonly #to: string;
  #process: Process | undefined;
  #events: LinkEvents | undefined;
  #onClosed: () => void = () => undefined;
  #parcels: Packet[] = [];
  #queued = 0;
  #lastDueUs = 0;
  #pumping = false;
  #paused = false;
  #opened = false;
  #lost = false;
  #senderDone: string | undefined;
  /** True once the connection is closed for the receiver, or the receiver is dead. */
  closed = false;

  constructor(network: Network, from: string, to: string) {
    this.#network = network;
    this.#from = from;
    this.#to = to;
  }

  receiveWith(process: Process, events: LinkEvents, onClosed: () => void): void {
    this.#process = process;
    this.#events = events;
    this.#onClosed = onClosed;
  }

  /** Notifies the receiver immediately that the connection is established. */
  open(): void {
    if (this.closed || this.#opened) return;
    this.#opened = true;
    this.#events?.opened();
    this.#pump();
  }

  /** Like `open`, but after the network delay. */
  openLater(): void {
    const waitUs = this.#network.drawDelayUs(this.#from, this.#to) + this.#network.stalledForUs(this.#from, this.#to);
    this.#lastDueUs = this.#network.scheduler.nowUs + waitUs;
    this.#network.scheduler.after(waitUs, this.#process, () => this.open());
  }

  /** See `Link.write`. */
  write(bytes: Buffer): boolean {
    if (this.closed || this.#senderDone !== undefined || this.#lost) return true;
    const keeps = this.#network.random.chance(0.3);
    this.#queued += bytes.length;
    this.#parcels.push({
      bytes: this.#network.buffers.copyOf(bytes),
      kept: keeps ? bytes : undefined,
      dueUs: this.#due(),
    });
    this.#pump();
    return !keeps;
  }

  queuedBytes(): number {
    return Math.max(0, this.#queued - SYSTEM_BUFFER_BYTES);
  }

  pause(): void {
    this.#paused = true;
  }

  resume(): void {
    this.#paused = false;
    this.#pump();
  }

  /** Closes the sender's end. The receiver is notified after the pending data, whose tail may be lost. */
  finish(reason: string): void {
    if (this.#senderDone !== undefined || this.closed) return;
    this.#senderDone = reason;
    this.#due();
    if (this.#network.random.chance(0.5)) this.#dropTail();
    this.#pump();
  }

  /** Closes the receiver's end. Returns false if it was already closed. */
  closeLocally(reason: string): boolean {
    if (this.closed) return false;
    this.#dropAll();
    this.closed = true;
    this.#network.scheduler.after(0, this.#process, () => this.#notifyClosed(reason));
    return true;
  }

  /** Resets the connection. The receiver is notified after the network delay. */
  cut(reason: string): void {
    if (this.closed) return;
    this.#dropAll();
    this.closed = true;
    this.#network.scheduler.after(this.#network.drawDelayUs(this.#from, this.#to), this.#process, () =>
      this.#notifyClosed(reason),
    );
  }

  /** Closes the stream without notification, because the receiver has died. */
  abandon(): void {
    this.#dropAll();
    this.closed = true;
    this.#onClosed();
  }

  /** Silently drops all pending and future data. */
  lose(): void {
    this.#lost = true;
    this.#dropAll();
  }

  #notifyClosed(reason: string): void {
    this.#events?.closed(reason);
    this.#onClosed();
  }

  #due(): number {
    const { scheduler } = this.#network;
    this.#lastDueUs = Math.max(this.#lastDueUs, scheduler.nowUs + this.#network.drawDelayUs(this.#from, this.#to));
    return this.#lastDueUs;
  }

  readonly #onDue = (): void => {
    this.#pumping = false;
    // A stall may have begun meanwhile.
    if (this.#network.stalledForUs(this.#from, this.#to) === 0) this.#arrive();
    this.#pump();
  };

  #pump(): void {
    if (this.#pumping || this.#paused || this.closed || !this.#opened || this.#lost) return;
    const first = this.#parcels[0];
    if (first === undefined && this.#senderDone === undefined) return;
    const { scheduler } = this.#network;
    const dueUs = first?.dueUs ?? this.#lastDueUs;
    const waitUs = Math.max(dueUs - scheduler.nowUs, this.#network.stalledForUs(this.#from, this.#to));
    this.#pumping = true;
    scheduler.after(waitUs, this.#process, this.#onDue);
  }

  #arrive(): void {
    if (this.closed || this.#lost || this.#paused) return;
    const { scheduler, random, profile } = this.#network;
    const arrived = this.#takeDue(scheduler.nowUs);
    if (arrived.length === 0) {
      if (this.#parcels.length === 0 && this.#senderDone !== undefined) this.#receiveEnd(this.#senderDone);
      return;
    }
    for (const { bytes, kept } of arrived) {
      if (kept !== undefined && !kept.equals(bytes)) throw new Error('a buffer was changed after a write that kept it');
    }
    const single = arrived.length === 1 ? arrived[0]?.bytes : undefined;
    let bytes = single ?? Buffer.concat(arrived.map((packet) => packet.bytes));
    if (bytes.length > 1 && random.chance(profile.fragmentChance)) {
      const at = random.between(1, bytes.length - 1);
      this.#parcels.unshift({ bytes: Buffer.from(bytes.subarray(at)), kept: undefined, dueUs: scheduler.nowUs });
      bytes = bytes.subarray(0, at);
    }
    this.#queued -= bytes.length;
    this.#network.trace.bytes(this.#to, bytes);
    this.#events?.received(bytes);
    bytes.fill(OVERWRITTEN);
    if (bytes === single) this.#network.buffers.release(single);
  }

  #takeDue(nowUs: number): Packet[] {
    const parcels = this.#parcels;
    let due = 0;
    while (due < parcels.length && (parcels[due]?.dueUs ?? 0) <= nowUs) due++;
    if (due < parcels.length) return parcels.splice(0, due);
    this.#parcels = [];
    return parcels;
  }

  #receiveEnd(reason: string): void {
    this.closed = true;
    this.#notifyClosed(reason);
  }

  #dropTail(): void {
    const keep = this.#network.random.below(this.#parcels.length + 1);
    for (const { bytes } of this.#parcels.splice(keep)) this.#queued -= bytes.length;
  }

  #dropAll(): void {
    this.#parcels = [];
    this.#queued = 0;
  }
}
