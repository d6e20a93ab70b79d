/** HOT PATH: every reply passes from its slot through the connection's reply queue to the socket. */
import type { Duplex } from 'node:stream';
import type { Command } from '../../protocol/catalog/command-table.js';
import { SHARED_BYTES_MIN } from '../../protocol/resp/limits.js';
import { ReplyBuffer, type RespVersion } from '../../protocol/resp/reply-buffer.js';
import type { OrderedReply } from './delayed-commands.js';
import {
  ALL_OUTPUT_BYTES_MAX,
  ALL_OUTSTANDING_MAX,
  EXPECTED_REPLY_BYTES_MAX,
  FREE_SLOTS_MAX,
  OUTPUT_HOLD_BYTES,
  OUTPUT_HOLD_BYTES_SMALL,
  OUTPUT_HOLD_SHARE,
  OUTSTANDING_MAX,
  OUTSTANDING_REQUEST_BYTES_MAX,
  OUTSTANDING_SMALL,
  REPLY_BYTES_ESTIMATE,
  TICK_WRITE_BYTES_MAX,
  WRITE_BYTES_MAX,
} from './limits.js';
import { PushedMessages } from './pushed-messages.js';
import type { QueueContext } from './queue-context.js';
import type { Sequence } from './sequence.js';
import { SocketWriter } from './socket-writer.js';
import type { ReadKeys } from './tracker.js';

const NO_ARGUMENTS: readonly Buffer[] = [];

/** The connection that owns a reply queue. */
interface ReplyClient {
  readonly address: string;
  readonly name: string;
  readonly resp: RespVersion;
  readonly lastInteractionUs: number;
  lastReplyUs: number;
  /** Total bytes received from the client. */
  readonly bytesIn: number;
  /** Notified of each completed reply. */
  readonly requests: {
    readonly isExclusive: boolean;
    onReply(slot: ReplySlot): void;
    onDiscarded(slot: ReplySlot): void;
  };
  /** Notified of each dequeued reply, with the tracked keys that it read. */
  readonly tracker: { onReply(reads: ReadKeys | undefined): void } | undefined;
  /** Continues work that was waiting for output to drain. */
  checkEmpty(): void;
  close(reason: string): void;
}

/** The part of the queue that a slot uses. */
type SlotQueue = Pick<ReplyQueue, 'out' | 'isNext' | 'newBuffer' | 'complete'>;

/**
 * Reserves a reply's position in a connection's output. Replies are sent in the order in which their slots were opened.
 * Slots are reused: do not touch one after completing it.
 */
export class ReplySlot implements OrderedReply {
  sequence: Sequence | undefined = undefined;
  number = 0;
  limits: readonly number[] | undefined = undefined;
  /** When the request arrived, on the monotonic clock. */
  startedUs = 0;
  /** The command being executed. Set by the dispatcher, but not for commands called by a script. */
  command: Command | undefined = undefined;
  /** The request, kept until the reply is complete, for the slow log. */
  args: readonly Buffer[] = NO_ARGUMENTS;
  skipsSlowLog = false;
  /** Size of the values that the reply was computed from, if much larger than the reply. */
  readBytes = 0;

  /** The keys that the command read, if the client has tracking on. */
  reads: ReadKeys | undefined = undefined;
  /** Called once by `complete`. If it returns a promise, the slot completes when that resolves. */
  completesAfter: (() => Promise<unknown> | undefined) | undefined = undefined;

  /**
   * The size of the replies directly before this one that are useless without it. They are sent together with it, unless
   * other output is waiting too.
   */
  heldBackBytes = 0;
  /** Called once when the reply is complete. Only valid on a slot that cannot be dequeued yet. */
  onComplete: (() => void) | undefined = undefined;

  /** The next slot. This field and those below are internal to the queue. */
  next: ReplySlot | undefined = undefined;
  isComplete = false;
  isMuted = false;
  resp: RespVersion = 2;
  /** How many bytes the connection had received when the slot was opened. */
  bytesInBefore = 0;
  #buffer: ReplyBuffer | undefined = undefined;
  #isBuffered = false;

  constructor(private readonly queue: SlotQueue) {}

  /** Whether the command belongs to a script, which already has its place in the connection's order. */
  get isDetached(): boolean {
    return false;
  }

  /**
   * The buffer to write this reply to, stable until `complete`. It is the queue's output buffer if all earlier replies
   * are complete, otherwise a private buffer that is appended later. `HELLO` sets `resp` both here and on the
   * connection.
   */
  get out(): ReplyBuffer {
    if (!this.#isBuffered) {
      if (this.queue.isNext(this)) return this.queue.out;
      this.#isBuffered = true;
      this.#buffer ??= this.queue.newBuffer();
      this.#buffer.resp = this.resp;
    }
    return this.#buffer ?? this.queue.out;
  }

  /** Completes the reply. Must be called exactly once, even if the connection has closed. */
  complete(): void {
    if (this.isComplete) throw new Error(`a reply to ${this.command?.fullName ?? 'a request'} was completed twice`);
    if (this.completesAfter !== undefined && this.#postpone()) return;
    this.isComplete = true;
    const { onComplete } = this;
    this.onComplete = undefined;
    this.queue.complete(this);
    onComplete?.();
  }

  #postpone(): boolean {
    const awaited = this.completesAfter?.();
    this.completesAfter = undefined;
    void awaited?.then(() => this.complete());
    return awaited !== undefined;
  }

  /** Completes the slot with an encoded reply. */
  send(reply: Buffer): void {
    this.out.raw(reply);
    this.complete();
  }

  /** Bytes in the slot's own buffer, which are not in the connection's buffer yet. */
  get bufferedBytes(): number {
    return this.#isBuffered && this.#buffer !== undefined ? this.#buffer.length : 0;
  }

  /** Whether this reply alone exceeds the client's output buffer limit. */
  get isOverfull(): boolean {
    return this.#isBuffered && this.#buffer?.isOverfull === true;
  }

  open(startedUs: number, resp: RespVersion, isMuted: boolean, bytesInBefore: number): void {
    this.startedUs = startedUs;
    this.command = undefined;
    this.next = undefined;
    this.isComplete = false;
    this.heldBackBytes = 0;
    this.skipsSlowLog = false;
    this.isMuted = isMuted;
    this.resp = resp;
    this.bytesInBefore = bytesInBefore;
    this.readBytes = 0;
  }

  /** Appends the content of the slot's own buffer to `out`. */
  drainInto(out: ReplyBuffer): void {
    if (!this.#isBuffered || this.#buffer === undefined) return;
    if (!this.isMuted) out.append(this.#buffer);
    this.#buffer.clear();
    this.#isBuffered = false;
  }

  discard(): void {
    this.#buffer?.clear();
    this.#isBuffered = false;
  }
}

/**
 * The ordered replies to one client. Each request opens a slot, and replies are sent in slot order, with one write per
 * tick.
 */
export class ReplyQueue {
  /** Complete replies to be sent, followed by the unfinished reply of the first slot. */
  readonly out: ReplyBuffer;
  readonly #client: ReplyClient;
  readonly #context: QueueContext;
  readonly #writer: SocketWriter;
  /** Bytes that were sent since the connection began. */
  bytesSent = 0;
  /** The pooled buffer of a write that the kernel has not fully accepted yet. */
  #inFlightBuffer: Buffer | undefined;
  #tickBytes = 0;
  /** This client's contribution to `totals.queuedBytes`. */
  #countedBytes = 0;
  #isDirty = false;
  #mode: 'on' | 'off' | 'skip next' = 'on';
  #head: ReplySlot | undefined;
  #tail: ReplySlot | undefined;
  /** Free slots, as a linked list: most connections have only one, for which an array would waste memory. */
  #free: ReplySlot | undefined;
  #freeCount = 0;
  #count = 0;
  #isAbandoned = false;
  /** Bytes of completed replies that are queued behind unfinished ones. */
  #waitingBytes = 0;
  #replyBytesExpected = REPLY_BYTES_ESTIMATE;
  /** Where the last complete reply in `out` ends. Negative if a part of the next one has already been sent. */
  #replyEnd = 0;
  /** Pending push messages. Allocated only for clients that have subscribed. */
  #pushed: PushedMessages | undefined;

  constructor(client: ReplyClient, socket: Duplex, context: QueueContext) {
    this.#client = client;
    this.#context = context;
    this.#writer = new SocketWriter(socket, context.clock, () => this.#onDrain());
    this.out = this.newBuffer();
  }

  /** Number of replies that are unfinished or queued behind unfinished ones. */
  get count(): number {
    return this.#count;
  }

  /** The most recently opened slot, if it is still queued. */
  get last(): ReplySlot | undefined {
    return this.#tail;
  }

  /** Returns the slots whose replies are not complete. */
  unfinished(): ReplySlot[] {
    const slots: ReplySlot[] = [];
    for (let slot = this.#head; slot !== undefined; slot = slot.next) if (!slot.isComplete) slots.push(slot);
    return slots;
  }

  /** Reply bytes not yet accepted by the kernel. */
  get bytes(): number {
    return this.out.length + this.#waitingBytes + this.#writer.unsentBytes + (this.#pushed?.bytes ?? 0);
  }

  /** How long the client has left pending replies unread, in µs. */
  stalledUs(nowUs: number): number {
    return this.#writer.stalledUs(nowUs);
  }

  /** Reads the memory that the next reply needs. The result means nothing. */
  prefetch(): number {
    const slot = this.#free;
    const ofSlot = slot === undefined ? 0 : slot.startedUs ^ slot.resp;
    return this.bytes ^ this.#replyBytesExpected ^ ofSlot ^ this.#writer.prefetch();
  }

  /** Whether `slot` is at the head of the queue. */
  isFirst(slot: OrderedReply): boolean {
    return this.#head === slot;
  }

  /** Whether `slot` is at the head of the queue and may write directly to `out`. */
  isNext(slot: ReplySlot): boolean {
    return this.#head === slot && !slot.isMuted;
  }

  newBuffer(): ReplyBuffer {
    return new ReplyBuffer(this.#context.pool, this.#context.limits);
  }

  /** Implements `CLIENT REPLY`, starting with the reply in `slot`. 'skip' also mutes the next reply. */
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
    // Slots can still be opened after a disconnect, because a started transaction runs to completion.
    if (!this.#isAbandoned) this.#context.totals.outstanding++;
    this.#context.window.enter(slot);
    return slot;
  }

  /**
   * Sends a push message, after the current reply if that is partly written. Disconnects a client that exceeds its
   * output limit.
   */
  push(message: Buffer): void {
    if (this.#isAbandoned) return;
    this.#pushed ??= new PushedMessages();
    const isMidReply = this.#head !== undefined && this.out.length !== this.#replyEnd;
    // An exclusive command may have published the message, and its reply comes first.
    if (isMidReply || this.#pushed.isHolding || this.#client.requests.isExclusive) this.#pushed.add(message);
    else this.#append(message);
    if (this.out.length >= WRITE_BYTES_MAX) this.#send();
    this.flushSoon();
    this.checkPushed();
  }

  /**
   * Makes the push messages from now on follow the reply in `slot`, whose command changes which ones the client expects.
   * It must not be part of a transaction.
   */
  holdPushes(slot: ReplySlot): void {
    this.#pushed ??= new PushedMessages();
    this.#pushed.holdBehind(slot);
  }

  /** Disconnects the client if it exceeds the hard or soft pub/sub output limit. */
  checkPushed(): void {
    const { clock, limits, totals } = this.#context;
    const isOverfull = this.out.isOverfull || this.#pushed?.exceedsLimits(this.bytes, limits.messages, clock) === true;
    if (!isOverfull || this.#isAbandoned) return;
    totals.outputBufferCloses++;
    this.#client.close('it does not read its messages: they outgrew client-output-buffer-limit');
  }

  /** Keeps the queue working without a socket. */
  discardOutput(): void {
    this.#writer.discard();
    this.flushSoon();
  }

  /** Drops all output after the client has disconnected. Call only once. */
  abandon(): void {
    const { totals } = this.#context;
    this.#isAbandoned = true;
    totals.outstanding -= this.#count;
    totals.queuedBytes -= this.#countedBytes;
    this.out.clear();
  }

  /**
   * Called by a slot when its reply is complete. If it is at the head, dequeues it and any complete slots that follow.
   */
  complete(slot: ReplySlot): void {
    this.measure(slot);
    // Clear this first, because the slot may be reused before this method returns.
    slot.args = NO_ARGUMENTS;
    if (this.#isAbandoned) {
      slot.discard();
      this.out.clear();
      this.#client.requests.onDiscarded(slot);
      return;
    }
    const isOverfull = slot.isOverfull || this.out.isOverfull;
    if (this.#head === slot) {
      this.#release(slot);
      // Send full chunks immediately instead of waiting for the end of the tick.
      if (this.out.length >= WRITE_BYTES_MAX) this.#send();
      this.flushSoon();
    } else {
      this.#waitingBytes += slot.bufferedBytes;
    }
    this.#client.requests.onReply(slot);
    if (isOverfull || this.out.isOverfull || this.bytes > this.#context.limits.outputBytesMax) {
      this.#context.totals.outputBufferCloses++;
      this.#client.close('its replies outgrew client-output-buffer-limit');
    }
  }

  /** Sends the buffered output. Called only by the flush queue. */
  flush(): void {
    this.#isDirty = false;
    const heldBackBytes = this.#head?.heldBackBytes ?? 0;
    if (heldBackBytes === 0 || this.out.length > heldBackBytes) this.#resumeSending();
  }

  /** Records the duration of the slot's command. */
  measure(slot: ReplySlot): void {
    const { command } = slot;
    if (command === undefined) return;
    const { clock, scheduler, timings } = this.#context;
    const nowUs = clock.monotonicUs();
    scheduler.recordReply(nowUs);
    this.#client.lastReplyUs = nowUs;
    const replyBytes = this.#head === slot ? this.out.length - this.#replyEnd : slot.bufferedBytes;
    timings.observe(command, slot.args, nowUs - slot.startedUs, this.#client, replyBytes, slot.skipsSlowLog);
  }

  /** Schedules `flush` for the end of the tick. */
  flushSoon(): void {
    if (this.#isDirty) return;
    this.#isDirty = true;
    this.#context.flushes.add(this);
  }

  /** Writes `out` to the socket chunk by chunk, until a write is incomplete or the per-tick limit is reached. */
  #send(): void {
    const { out } = this;
    const { pool, totals } = this.#context;
    while (out.length > 0 && this.#writer.unsentBytes === 0 && !out.isOverfull) {
      if (this.#tickBytes >= TICK_WRITE_BYTES_MAX) {
        this.flushSoon();
        return;
      }
      const chunk = out.soleBuffer ?? out.first();
      const length = Math.min(chunk.length, out.length);
      const memory = out.dropFirst();
      this.#replyEnd -= length;
      this.#tickBytes += length;
      this.bytesSent += length;
      totals.bytesOut += length;
      totals.writes++;
      if (!this.#writer.write(chunk, length)) this.#inFlightBuffer = memory;
      else if (memory !== undefined) pool.release(memory);
    }
  }

  /** Called when the kernel has accepted the rest of an incomplete write. */
  #onDrain(): void {
    if (this.#inFlightBuffer !== undefined && !this.#isAbandoned) this.#context.pool.release(this.#inFlightBuffer);
    this.#inFlightBuffer = undefined;
    this.#resumeSending();
  }

  #resumeSending(): void {
    if (this.#isAbandoned) return;
    this.#tickBytes = 0;
    this.#send();
    const { bytes } = this;
    this.#context.totals.queuedBytes += bytes - this.#countedBytes;
    this.#countedBytes = bytes;
    this.#client.checkEmpty();
  }

  /**
   * Whether the client has too many commands in flight, or too many bytes pending or expected. `factor` scales the
   * limits.
   */
  isOverfull(factor: number): boolean {
    const count = this.#count;
    const queued = this.bytes;
    if (count > OUTSTANDING_MAX * factor) return true;
    const { limits, totals } = this.#context;
    if (count > OUTSTANDING_SMALL * factor && totals.outstanding > ALL_OUTSTANDING_MAX) return true;
    const holdBytes = Math.min(OUTPUT_HOLD_BYTES, limits.outputBytesMax / OUTPUT_HOLD_SHARE) * factor;
    if (queued + (count - 1) * this.#replyBytesExpected > holdBytes) return true;
    if (queued > OUTPUT_HOLD_BYTES_SMALL * factor && totals.queuedBytes > ALL_OUTPUT_BYTES_MAX) return true;
    const head = this.#head;
    return (
      head !== undefined &&
      count > 1 &&
      this.#client.bytesIn - head.bytesInBefore > OUTSTANDING_REQUEST_BYTES_MAX * factor
    );
  }

  /** Whether the estimated size of the in-flight replies exceeds the limit, scaled by `factor`. */
  expectsTooMuch(factor: number): boolean {
    return (this.#count - 1) * this.#replyBytesExpected > EXPECTED_REPLY_BYTES_MAX * factor;
  }

  #release(first: ReplySlot): void {
    let slot: ReplySlot | undefined = first;
    const { tracker } = this.#client;
    do {
      if (slot !== first) this.#waitingBytes -= slot.bufferedBytes;
      slot.drainInto(this.out);
      this.#updateEstimate(Math.max(this.out.length - this.#replyEnd, slot.readBytes));
      this.#replyEnd = this.out.length;
      this.#count--;
      this.#context.totals.outstanding--;
      const next: ReplySlot | undefined = slot.next;
      const { reads } = slot;
      slot.reads = undefined;
      if (this.#freeCount < FREE_SLOTS_MAX) {
        slot.next = this.#free;
        this.#free = slot;
        this.#freeCount++;
      }
      if (tracker !== undefined) {
        this.#head = next;
        if (next === undefined) this.#tail = undefined;
        tracker.onReply(reads);
        // The tracker's invalidations may have exceeded the output limit and closed the client.
        if (this.#isAbandoned) return;
      }
      if (this.#pushed !== undefined) for (const message of this.#pushed.takeAfter(slot)) this.#append(message);
      slot = next;
    } while (slot?.isComplete);
    this.#head = slot;
    if (slot === undefined) this.#tail = undefined;
    else this.out.resp = slot.resp;
  }

  /** Appends a push message at a reply boundary. */
  #append(message: Buffer): void {
    if (message.length < SHARED_BYTES_MIN) this.out.raw(message);
    else this.out.share(message);
    this.#replyEnd = this.out.length;
  }

  /** Updates the estimated reply size, which rises quickly and falls slowly. */
  #updateEstimate(replyBytes: number): void {
    const delta = replyBytes - this.#replyBytesExpected;
    this.#replyBytesExpected += delta > 0 ? delta / 2 : delta / 4;
  }
}
