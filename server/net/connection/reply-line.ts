/** HOT PATH: each command has a reply here. It goes from its slot to the line, and from there to the socket. */
import type { Duplex } from 'node:stream';
import type { ReadKeys } from '../../notifications/tracking/tracker.js';
import type { Command } from '../../protocol/catalog/command-table.js';
import { SHARED_BYTES_MIN } from '../../protocol/resp/limits.js';
import { ReplyBuffer, type RespVersion } from '../../protocol/resp/reply-buffer.js';
import {
  ALL_OUTPUT_BYTES_MAX,
  ALL_OUTSTANDING_MAX,
  ANSWER_BYTES_GUESSED,
  AWAITED_BYTES_MAX,
  OUTPUT_HOLD_BYTES,
  OUTPUT_HOLD_BYTES_SMALL,
  OUTPUT_HOLD_SHARE,
  OUTSTANDING_MAX,
  OUTSTANDING_REQUEST_BYTES_MAX,
  OUTSTANDING_SMALL,
  SLOTS_KEPT,
  TURN_BYTES_MAX,
  WRITE_BYTES_MAX,
} from './limits.js';
import type { LineContext } from './line-context.js';
import { PushedMessages } from './pushed-messages.js';
import { SocketWriter } from './socket-writer.js';

const NO_ARGUMENTS: readonly Buffer[] = [];

/** Whom a line of replies belongs to. */
interface AnsweredClient {
  readonly address: string;
  readonly name: string;
  readonly resp: RespVersion;
  readonly lastInteractionUs: number;
  /** When a command was answered last. */
  answeredUs: number;
  /** All bytes that it has sent. */
  readonly bytesIn: number;
  /** Is told of each complete reply. */
  readonly requests: { readonly isAlone: boolean; answered(slot: ReplySlot): void };
  /** Is told of each reply that has left, and from which tracked keys it was made. */
  readonly tracker: { answered(reads: ReadKeys | undefined): void } | undefined;
  /** Checks what is possible now that bytes were sent. */
  settle(): void;
  close(reason: string): void;
}

/** Where a slot stands. */
type SlotLine = Pick<ReplyLine, 'out' | 'isNext' | 'newBuffer' | 'complete'>;

/**
 * The place of one reply among those of its connection. Replies leave in the order in which their slots were opened.
 * Slots are reused: do not touch one after you have completed it.
 */
export class ReplySlot {
  /** When the request arrived, on the monotonic clock. */
  startedUs = 0;
  /** The command that is answered. Set by the dispatcher; a script that calls one sets none. */
  command: Command | undefined = undefined;
  /** The request, kept until the reply is complete, for the slow log. */
  args: readonly Buffer[] = NO_ARGUMENTS;
  /** Bytes of the values that the answer is made from, if these are much longer than the answer. */
  readBytes = 0;

  /** Keys from which the reply is made, if the client tracks them. */
  reads: ReadKeys | undefined = undefined;

  /** Whether the replies before this one leave together with it. For one that comes soon, without which they are of no use. */
  takesAlong = false;
  /** Is called once, when the reply is complete. Only for a slot that can't leave yet. */
  whenComplete: (() => void) | undefined = undefined;

  /** The next slot. This and everything below is only for the line. */
  next: ReplySlot | undefined = undefined;
  isComplete = false;
  isMuted = false;
  resp: RespVersion = 2;
  /** How many bytes the connection had received when the slot was opened. */
  bytesInBefore = 0;
  private own: ReplyBuffer | undefined = undefined;
  private usesOwn = false;

  constructor(private readonly line: SlotLine) {}

  /**
   * The writer for this reply; it stays the same until `complete`. If all earlier commands are answered, it is the
   * line's own, else a buffer that is added later. `HELLO` sets `resp` both here and in the connection.
   */
  get out(): ReplyBuffer {
    if (!this.usesOwn) {
      if (this.line.isNext(this)) return this.line.out;
      this.usesOwn = true;
      this.own ??= this.line.newBuffer();
      this.own.resp = this.resp;
    }
    return this.own ?? this.line.out;
  }

  /** Completes the reply. To be called exactly once, now or later, also if the connection is gone. */
  complete(): void {
    if (this.isComplete) throw new Error(`a reply to ${this.command?.fullName ?? 'a request'} was completed twice`);
    this.isComplete = true;
    const { whenComplete } = this;
    this.whenComplete = undefined;
    this.line.complete(this);
    whenComplete?.();
  }

  /** Completes the slot with an encoded reply. */
  send(reply: Buffer): void {
    this.out.raw(reply);
    this.complete();
  }

  /** Bytes in the slot's own buffer, which are not in the connection's buffer yet. */
  get ownLength(): number {
    return this.usesOwn && this.own !== undefined ? this.own.length : 0;
  }

  /** Whether this reply alone is longer than the client may have waiting. */
  get isOverfull(): boolean {
    return this.usesOwn && this.own?.isOverfull === true;
  }

  open(startedUs: number, resp: RespVersion, isMuted: boolean, bytesInBefore: number): void {
    this.startedUs = startedUs;
    this.command = undefined;
    this.next = undefined;
    this.isComplete = false;
    this.takesAlong = false;
    this.isMuted = isMuted;
    this.resp = resp;
    this.bytesInBefore = bytesInBefore;
    this.readBytes = 0;
  }

  /** Appends the content of the slot's own buffer to `out`. */
  drainInto(out: ReplyBuffer): void {
    if (!this.usesOwn || this.own === undefined) return;
    if (!this.isMuted) out.append(this.own);
    this.own.clear();
    this.usesOwn = false;
  }

  discard(): void {
    this.own?.clear();
    this.usesOwn = false;
  }
}

/**
 * The replies to one client. Each request opens a slot, and the replies leave in the order of the slots, with one write
 * in each turn.
 */
export class ReplyLine {
  /** Complete replies to be sent, followed by the unfinished reply of the first slot. */
  readonly out: ReplyBuffer;
  readonly #client: AnsweredClient;
  readonly #context: LineContext;
  readonly #writer: SocketWriter;
  /** Bytes that were sent since the connection began. */
  bytesSent = 0;
  /** Memory whose bytes the kernel did not take at once. */
  #lent: Buffer | undefined;
  #turnBytes = 0;
  /** What `totals.queuedBytes` has of this client. */
  #countedBytes = 0;
  #isDirty = false;
  #mode: 'on' | 'off' | 'skip next' = 'on';
  #head: ReplySlot | undefined;
  #tail: ReplySlot | undefined;
  /** Each leads to the next one: most connections have one slot, for which a list would be large. */
  #free: ReplySlot | undefined;
  #freeCount = 0;
  #count = 0;
  #isAbandoned = false;
  /** Bytes of complete replies that wait for earlier ones. */
  #waitingBytes = 0;
  #answerBytesExpected = ANSWER_BYTES_GUESSED;
  /** Where the last complete reply in `out` ends. Negative if a part of the next one has already been sent. */
  #replyEnd = 0;
  /** Only for clients that have subscribed to something. */
  #pushed: PushedMessages | undefined;

  constructor(client: AnsweredClient, socket: Duplex, context: LineContext) {
    this.#client = client;
    this.#context = context;
    this.#writer = new SocketWriter(socket, context.clock, () => this.#sent());
    this.out = this.newBuffer();
  }

  /** Slots that are not complete, or wait for earlier ones. */
  get count(): number {
    return this.#count;
  }

  /** The slot that was opened last, if it has not left. */
  get last(): ReplySlot | undefined {
    return this.#tail;
  }

  /** Bytes of replies that the kernel has not taken. */
  get bytes(): number {
    return this.out.length + this.#waitingBytes + this.#writer.unsentBytes + (this.#pushed?.bytes ?? 0);
  }

  /** How long the client has read nothing although replies wait for it, in µs. */
  stalledUs(nowUs: number): number {
    return this.#writer.stalledUs(nowUs);
  }

  /** Whether `slot` is the next to leave. */
  isFirst(slot: ReplySlot): boolean {
    return this.#head === slot;
  }

  /** Whether `slot` is the next to leave, and may write to `out`. */
  isNext(slot: ReplySlot): boolean {
    return this.#head === slot && !slot.isMuted;
  }

  newBuffer(): ReplyBuffer {
    return new ReplyBuffer(this.#context.pool, this.#context.limits);
  }

  /** `CLIENT REPLY`: whether commands are answered, beginning with that of `slot`. 'skip': all but the next one. */
  setMode(mode: 'on' | 'off' | 'skip', slot: ReplySlot): void {
    slot.isMuted = mode !== 'on';
    if (mode !== 'skip') this.#mode = mode;
    else if (this.#mode === 'on') this.#mode = 'skip next';
  }

  /** Opens a slot for the next reply. To be called once for each request. */
  open(): ReplySlot {
    const isMuted = this.#mode !== 'on';
    if (this.#mode === 'skip next') this.#mode = 'on';
    const slot = this.#free ?? new ReplySlot(this);
    if (slot === this.#free) {
      this.#free = slot.next;
      this.#freeCount--;
    }
    const { lastInteractionUs, resp, bytesIn } = this.#client;
    slot.open(lastInteractionUs, resp, isMuted, bytesIn);
    if (this.#tail === undefined) {
      this.#head = slot;
      this.out.resp = resp;
    } else {
      this.#tail.next = slot;
    }
    this.#tail = slot;
    this.#count++;
    // A transaction that has begun runs to its end, even if its client has gone.
    if (!this.#isAbandoned) this.#context.totals.outstanding++;
    return slot;
  }

  /**
   * Sends a message that answers no request: now, or behind the reply that is being written. A client that does not read is
   * disconnected.
   */
  push(message: Buffer): void {
    if (this.#isAbandoned) return;
    this.#pushed ??= new PushedMessages();
    const isAmidReply = this.#head !== undefined && this.out.length !== this.#replyEnd;
    // What runs alone may be the subscription itself, whose reply comes first.
    if (isAmidReply || this.#client.requests.isAlone) this.#pushed.keep(message);
    else this.#append(message);
    if (this.out.length >= WRITE_BYTES_MAX) this.#send();
    this.flushSoon();
    this.checkPushed();
  }

  /** Disconnects the client if too many messages wait for it, or have done so for too long. */
  checkPushed(): void {
    const { clock, limits, totals } = this.#context;
    const isOverfull = this.out.isOverfull || this.#pushed?.isTooMuch(this.bytes, limits.messages, clock) === true;
    if (!isOverfull || this.#isAbandoned) return;
    totals.outputBufferCloses++;
    this.#client.close('it does not read its messages: they outgrew client-output-buffer-limit');
  }

  /** The client has gone, so nothing is sent any more. To be called once. */
  abandon(): void {
    const { totals } = this.#context;
    this.#isAbandoned = true;
    totals.outstanding -= this.#count;
    totals.queuedBytes -= this.#countedBytes;
    this.out.clear();
  }

  /**
   * The reply of `slot` is complete. If it is the next one, it leaves the line, together with complete ones behind it. Only for slots.
   */
  complete(slot: ReplySlot): void {
    this.measure(slot);
    // Now, because the slot may belong to another request when this returns.
    slot.args = NO_ARGUMENTS;
    if (this.#isAbandoned) {
      slot.discard();
      this.out.clear();
      return;
    }
    const isOverfull = slot.isOverfull || this.out.isOverfull;
    if (this.#head === slot) {
      this.#release(slot);
      // Long replies are sent in pieces, and do not wait for the end of the turn.
      if (this.out.length >= WRITE_BYTES_MAX) this.#send();
      this.flushSoon();
    } else {
      this.#waitingBytes += slot.ownLength;
    }
    this.#client.requests.answered(slot);
    if (isOverfull || this.out.isOverfull || this.bytes > this.#context.limits.outputBytesMax) {
      this.#context.totals.outputBufferCloses++;
      this.#client.close('its replies outgrew client-output-buffer-limit');
    }
  }

  /** Sends what was collected. Only for the flush queue. */
  flush(): void {
    this.#isDirty = false;
    if (this.#head?.takesAlong !== true) this.#sendOn();
  }

  /** Notes how long a command has taken. */
  measure(slot: ReplySlot): void {
    const { command } = slot;
    if (command === undefined) return;
    const { clock, share, times } = this.#context;
    const nowUs = clock.monotonicUs();
    share.note(nowUs);
    this.#client.answeredUs = nowUs;
    const replyBytes = this.#head === slot ? this.out.length - this.#replyEnd : slot.ownLength;
    times.note(command, slot.args, nowUs - slot.startedUs, this.#client, replyBytes);
  }

  /** Has `flush` called at the end of the turn. */
  flushSoon(): void {
    if (this.#isDirty) return;
    this.#isDirty = true;
    this.#context.flushes.add(this);
  }

  /** Passes `out` to the socket when the previous bytes are gone, but not more than one client may send in a turn. */
  #send(): void {
    const { out } = this;
    const { pool, totals } = this.#context;
    while (out.length > 0 && this.#writer.unsentBytes === 0 && !out.isOverfull) {
      if (this.#turnBytes >= TURN_BYTES_MAX) {
        this.flushSoon();
        return;
      }
      const lot = out.first();
      const memory = out.dropFirst();
      this.#replyEnd -= lot.length;
      this.#turnBytes += lot.length;
      this.bytesSent += lot.length;
      totals.bytesOut += lot.length;
      totals.writes++;
      if (!this.#writer.write(lot)) this.#lent = memory;
      else if (memory !== undefined) pool.give(memory);
    }
  }

  /** The kernel has taken all that it did not take at once. */
  #sent(): void {
    if (this.#lent !== undefined && !this.#isAbandoned) this.#context.pool.give(this.#lent);
    this.#lent = undefined;
    this.#sendOn();
  }

  #sendOn(): void {
    if (this.#isAbandoned) return;
    this.#turnBytes = 0;
    this.#send();
    const { bytes } = this;
    this.#context.totals.queuedBytes += bytes - this.#countedBytes;
    this.#countedBytes = bytes;
    this.#client.settle();
  }

  /** Whether the client has too many bytes of replies waiting or expected. `shares` multiplies the limits. */
  isOverfull(shares: number): boolean {
    const count = this.#count;
    const queued = this.bytes;
    if (count > OUTSTANDING_MAX * shares) return true;
    const { limits, totals } = this.#context;
    if (count > OUTSTANDING_SMALL * shares && totals.outstanding > ALL_OUTSTANDING_MAX) return true;
    const holdBytes = Math.min(OUTPUT_HOLD_BYTES, limits.outputBytesMax / OUTPUT_HOLD_SHARE) * shares;
    if (queued + (count - 1) * this.#answerBytesExpected > holdBytes) return true;
    if (queued > OUTPUT_HOLD_BYTES_SMALL * shares && totals.queuedBytes > ALL_OUTPUT_BYTES_MAX) return true;
    const head = this.#head;
    return (
      head !== undefined &&
      count > 1 &&
      this.#client.bytesIn - head.bytesInBefore > OUTSTANDING_REQUEST_BYTES_MAX * shares
    );
  }

  /** Whether too many bytes of answers are expected at a time. `shares` multiplies the limit. */
  awaitsMuch(shares: number): boolean {
    return (this.#count - 1) * this.#answerBytesExpected > AWAITED_BYTES_MAX * shares;
  }

  #release(first: ReplySlot): void {
    let slot: ReplySlot | undefined = first;
    const { tracker } = this.#client;
    do {
      if (slot !== first) this.#waitingBytes -= slot.ownLength;
      slot.drainInto(this.out);
      this.#learn(Math.max(this.out.length - this.#replyEnd, slot.readBytes));
      this.#replyEnd = this.out.length;
      this.#count--;
      this.#context.totals.outstanding--;
      const next: ReplySlot | undefined = slot.next;
      const { reads } = slot;
      slot.reads = undefined;
      if (this.#freeCount < SLOTS_KEPT) {
        slot.next = this.#free;
        this.#free = slot;
        this.#freeCount++;
      }
      slot = next;
      if (tracker !== undefined) {
        this.#head = next;
        if (next === undefined) this.#tail = undefined;
        tracker.answered(reads);
        // What it has to hear may have been too much.
        if (this.#isAbandoned) return;
      }
    } while (slot?.isComplete);
    this.#head = slot;
    if (slot === undefined) this.#tail = undefined;
    else this.out.resp = slot.resp;
    if (this.#pushed !== undefined && this.#pushed.bytes > 0) {
      for (const message of this.#pushed.takeAll()) this.#append(message);
    }
  }

  /** Appends a message behind a complete reply. */
  #append(message: Buffer): void {
    if (message.length < SHARED_BYTES_MIN) this.out.raw(message);
    else this.out.share(message);
    this.#replyEnd = this.out.length;
  }

  /** Updates the expected length of an answer: quickly if answers are longer, slowly if they are shorter. */
  #learn(answerBytes: number): void {
    const surprise = answerBytes - this.#answerBytesExpected;
    this.#answerBytesExpected += surprise > 0 ? surprise / 2 : surprise / 4;
  }
}
