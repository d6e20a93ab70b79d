/**
 * A link that can be temporarily blocked in one or both directions. It behaves like TCP under packet loss: data sent
 * during the outage arrives afterwards if the link is still open. Closing and dialling are delayed in the same way.
 *
 * ```
 *   user --write--> [ out: held while the outage is on ] --> link --> peer
 *   user <-received- [ in: held, and the link is paused ] <-- link <-- peer
 * ```
 */
import type { Timers } from '../../../cluster/ports/timers.js';
import type { Link, LinkEvents } from '../../../cluster/ports/transport.js';
import type { Outage } from './outage.js';

/** Injected outages of the inbound and outbound traffic with one peer. */
export interface PeerOutages {
  readonly in: Outage;
  readonly out: Outage;
}

export class GatedLink implements Link, LinkEvents {
  readonly remoteAddress: string;
  readonly #timers: Pick<Timers, 'endOfTick'>;
  #outages: PeerOutages;
  #events: LinkEvents | undefined;
  #inner: Link | undefined;
  #heldEvents: (() => void)[] = [];
  #unsent: Buffer[] = [];
  #unsentBytes = 0;
  #isPaused = false;
  /** Whether the link is closed from its user's point of view. */
  #isClosed = false;

  constructor(remoteAddress: string, timers: Pick<Timers, 'endOfTick'>, outages: PeerOutages) {
    this.remoteAddress = remoteAddress;
    this.#timers = timers;
    this.#outages = outages;
  }

  get lookupUs(): number {
    return this.#inner?.lookupUs ?? 0;
  }

  /** Sets the event listener. Must be called before anything can arrive. */
  watch(events: LinkEvents): void {
    this.#events = events;
  }

  /** Sets the outages, once it is known which node is at the other end. */
  setOutages(outages: PeerOutages): void {
    this.#outages = outages;
  }

  /** Connects once neither direction has an injected outage. */
  dialWhenPossible(dial: () => Link): void {
    const outage = [this.#outages.in, this.#outages.out].find(({ isOn }) => isOn);
    if (this.#isClosed) return;
    if (outage === undefined) this.attach(dial());
    else outage.whenOver(() => this.dialWhenPossible(dial));
  }

  /** Sets the underlying link. */
  attach(inner: Link): void {
    this.#inner = inner;
  }

  write(bytes: Buffer): boolean {
    const inner = this.#inner;
    if (this.#isClosed || inner === undefined) return true;
    const { out } = this.#outages;
    if (!out.isOn && this.#unsent.length === 0) return inner.write(bytes);
    if (this.#unsent.length === 0) out.whenOver(() => this.#flushOutbound());
    this.#unsent.push(bytes);
    this.#unsentBytes += bytes.length;
    return false;
  }

  queuedBytes(): number {
    return this.#unsentBytes + (this.#inner?.queuedBytes() ?? 0);
  }

  pause(): void {
    this.#isPaused = true;
    this.#inner?.pause();
  }

  resume(): void {
    this.#isPaused = false;
    if (this.#heldEvents.length === 0) this.#inner?.resume();
  }

  close(reason: string): void {
    if (this.#isClosed) return;
    const inner = this.#inner;
    if (inner !== undefined && !this.#outages.out.isOn) {
      inner.close(reason);
      // During an inbound outage the inner link's close event is held back, so report it below instead.
      if (!this.#outages.in.isOn) return;
    } else if (inner !== undefined) {
      inner.pause();
      this.#outages.out.whenOver(() => inner.close(reason));
    }
    this.#isClosed = true;
    this.#timers.endOfTick(() => this.#events?.closed(reason));
  }

  opened(): void {
    this.#emitOrHold(() => this.#events?.opened());
  }

  received(chunk: Buffer): void {
    if (!this.#isHeld()) this.#deliver(chunk);
    else {
      const kept = Buffer.from(chunk);
      this.#emitOrHold(() => this.#deliver(kept));
    }
  }

  closed(reason: string): void {
    this.#emitOrHold(() => {
      if (this.#isClosed) return;
      this.#isClosed = true;
      this.#events?.closed(reason);
    });
  }

  #deliver(chunk: Buffer): void {
    if (!this.#isClosed) this.#events?.received(chunk);
  }

  #isHeld(): boolean {
    return this.#outages.in.isOn || this.#heldEvents.length > 0;
  }

  #emitOrHold(emit: () => void): void {
    if (!this.#isHeld()) {
      emit();
      return;
    }
    if (this.#heldEvents.length === 0) {
      // Leave further input in the socket buffers, to bound memory.
      this.#inner?.pause();
      this.#outages.in.whenOver(() => this.#flushInbound());
    }
    this.#heldEvents.push(emit);
  }

  #flushInbound(): void {
    for (let at = 0; at < this.#heldEvents.length; at++) this.#heldEvents[at]?.();
    this.#heldEvents = [];
    if (!this.#isPaused && !this.#isClosed) this.#inner?.resume();
  }

  #flushOutbound(): void {
    const unsent = this.#unsent;
    this.#unsent = [];
    this.#unsentBytes = 0;
    if (!this.#isClosed) for (const bytes of unsent) this.#inner?.write(bytes);
  }
}
