/** HOT PATH: every request passes through this queue. */

import type { Duplex } from 'node:stream';
import type { Prefetcher, Receiver } from '../../../cluster/wire/shared-reads.js';
import { ACQUIRE } from '../../protocol/catalog/order-class.js';
import { FirstKey } from '../../protocol/resp/first-key.js';
import { ownCopy } from '../../protocol/resp/request-bytes.js';
import { RequestReader, type RequestSink } from '../../protocol/resp/request-reader.js';
import type { Schedulable } from './client-scheduler.js';
import type { ClientState } from './client-state.js';
import { CommandOrder, type FenceKind, type HeldRequests } from './command-order.js';
import type { OrderedReply } from './delayed-commands.js';
import { BLOCKED_INPUT_BYTES_MAX, FULL_READ_BYTES, TICK_READ_BYTES_MAX } from './limits.js';
import type { QueueContext } from './queue-context.js';
import type { ReplyQueue, ReplySlot } from './reply-queue.js';

const FIRST_KEY = new FirstKey();
/** Keeps the prefetched values a small integer, which V8 stores without allocating. */
const SINK_MASK = 0xff;

/** The connection that owns a request queue. */
interface RequestingClient extends ClientState {
  /** Total bytes and requests received from the client. */
  bytesIn: number;
  commandCount: number;
  /** Number of requests awaiting a reply. */
  readonly outstanding: number;
  lastInteractionUs: number;
  readonly lastReplyUs: number;
  readonly replies: ReplyQueue;
  /** Whether the connection has stopped accepting requests, and whether replies can no longer be delivered. */
  readonly isClosed: boolean;
  readonly isDisconnected: boolean;
  /** Executes a request. */
  dispatch(args: Buffer[]): void;
  /** Replies with a protocol error and closes the connection. */
  refuse(text: string): void;
  /** Continues work that was waiting for output to drain or for requests to finish. */
  checkEmpty(): void;
  close(reason: string): void;
  closeAfterReplies(): void;
}

/**
 * The ordered requests of one client. Decides whether each is dispatched now, or waits for an earlier request, output
 * buffer space or the client's next time slice. Parsed requests are queued. Other input stays in the reader or the
 * socket.
 */
export class RequestQueue implements Schedulable, Receiver, RequestSink, HeldRequests {
  /** Admitted commands that wait for the next request, which may join them. Set only while `hasMore`. */
  pipeline: { run(): void } | undefined;
  /** The command that was admitted last. */
  lastRun: unknown;
  /** Whether the admission window has held back the input that is being run, which may therefore be old. */
  wasHeldBack = false;
  readonly order: CommandOrder = new CommandOrder(this);
  readonly #connection: RequestingClient;
  readonly #socket: Duplex;
  readonly #context: QueueContext;
  readonly #reader: RequestReader;
  /** Whether dispatch is stopped until `resume`. */
  #isSuspended = false;
  /** Parsed requests awaiting dispatch. There are few, because parsing stops in the meantime. */
  #waiting: Buffer[][] = [];
  /** A protocol error to report after the queued requests. No request can follow it. */
  #protocolError: string | undefined;
  #isDraining = false;
  #isDispatching = false;
  /** Whether dispatch is suspended while the socket is still read to detect a disconnect. */
  #isBlocked = false;
  /** Whether dispatch is paused until fewer replies are in flight. */
  #awaitsReplies = false;
  #inputEnded = false;
  #outlivesSocket = false;
  /** Bytes received in consecutive full-size socket reads. Used to limit how much is read per tick. */
  #burstBytes = 0;

  constructor(connection: RequestingClient, socket: Duplex, context: QueueContext) {
    this.#connection = connection;
    this.#socket = socket;
    this.#context = context;
    this.#reader = new RequestReader(context.limits, this);
  }

  /** Bytes that were read, but are not complete requests yet. */
  get bytes(): number {
    return this.#reader.bufferedBytes;
  }

  /** Whether another request will be dispatched right after the current one. */
  get hasMore(): boolean {
    const isLeft = this.#waiting.length > 0 || this.#reader.hasMore;
    return this.#isDispatching && isLeft && !this.#isSuspended && !this.#connection.isClosed;
  }

  runPipeline(): void {
    const { pipeline } = this;
    this.pipeline = undefined;
    pipeline?.run();
  }

  /** Whether reading is paused. */
  get isHeld(): boolean {
    return this.#reader.holding;
  }

  /** Whether the client has closed its side of the connection. */
  get hasInputEnded(): boolean {
    return this.#inputEnded;
  }

  /** Whether requests are still running although the socket has closed. */
  get hasOutlivedSocket(): boolean {
    return this.#outlivesSocket;
  }

  /** Whether an exclusive command is pending or running. Commands inside a transaction are exclusive. */
  get isExclusive(): boolean {
    return this.order.hasBarrier || this.#connection.execution !== undefined;
  }

  /** Stops dispatch until `resume`. For a command whose result affects the meaning of later requests. */
  suspend(): void {
    this.#isSuspended = true;
    this.hold();
  }

  /**
   * Like `suspend`, for long waits. Keeps reading up to a limit, because only a read detects a disconnect. As in Redis,
   * a half-close counts as a disconnect.
   */
  suspendBlocked(): void {
    this.#context.window.exempt(this.#connection.replies.last);
    this.#isSuspended = true;
    this.#reader.hold();
    this.#isBlocked = true;
  }

  /** Like `suspend`, but keeps reading up to a limit, so that `hasInputEnded` is current. */
  suspendAttempt(): void {
    this.#pauseDispatch();
    if (this.#reader.bufferedBytes <= BLOCKED_INPUT_BYTES_MAX) this.#socket.resume();
  }

  /**
   * Switches from `suspendAttempt` to the behavior of `suspendBlocked`, when the command starts a possibly unbounded
   * wait.
   */
  markBlocked(): void {
    this.#isBlocked = true;
    if (this.#inputEnded) this.ended();
    else this.watchDisconnect();
  }

  /** Dispatches the queued requests until one of them suspends the queue again. */
  resume(): void {
    const connection = this.#connection;
    this.#isBlocked = false;
    if (this.order.holdsRequests) return;
    this.#context.window.withdraw(this);
    this.#isSuspended = false;
    if (this.#isDraining) return;
    this.#isDraining = true;
    while (!this.#isSuspended && !connection.isClosed) {
      const args = this.#waiting.shift();
      if (args === undefined) break;
      this.#run(args);
    }
    this.#isDraining = false;
    if (!this.#isSuspended && this.#protocolError !== undefined && !connection.isClosed)
      connection.refuse(this.#protocolError);
    if (!connection.isDisconnected) connection.checkEmpty();
  }

  /** Runs the command that suspended the queue, then the later requests, unless the command suspends it again. */
  resumeWith(command: () => void): void {
    this.#isBlocked = false;
    if (!this.order.hasBarrier) this.#isSuspended = false;
    command();
    if (!this.#isSuspended) this.resume();
  }

  /**
   * Calls `begin` once all earlier commands have replied, and holds later requests until `slot` is completed. For
   * commands on the whole keyspace. Commands on a single key stay ordered without this.
   */
  runExclusive(slot: ReplySlot, begin: () => void, overtakes = false): void {
    if (this.isExclusive || slot.isDetached) begin();
    else this.order.runAlone(slot, begin, overtakes);
  }

  /**
   * Like `runExclusive`, but consecutive commands of one kind run together. It need not wait for the classes below
   * `lowestAwaited`.
   */
  runAsFence(slot: ReplySlot, kind: FenceKind, begin: () => void, lowestAwaited: number = ACQUIRE): void {
    if (this.isExclusive || slot.isDetached) begin();
    else this.order.runFence(slot, kind, this.order.hasReplied(lowestAwaited), begin);
  }

  /** Like `runAsFence`, for a command that has an order class, but may also use keys that it does not name. */
  runOnAnyKeys(slot: ReplySlot, kind: FenceKind, begin: () => void): void {
    const { order } = this;
    if (this.isExclusive) begin();
    else order.runFence(slot, kind, this.#connection.outstanding <= order.fenceCount(kind) + 1, begin);
  }

  /** Whether a script that may access any key is in flight. */
  get hasScripts(): boolean {
    return this.order.fenceCount('script') > 0;
  }

  isFirst(reply: OrderedReply): boolean {
    return this.#connection.replies.isFirst(reply);
  }

  /**
   * Resumes the requests that were waiting for the reply in `slot`. This method and those below are for the connection
   * and its reply queue only.
   */
  onReply(slot: ReplySlot): void {
    this.#context.window.leave(slot);
    // A read replies at the time of its evaluation. The requests that start now may have been sent after that.
    const { clusterSession } = this.#connection;
    const readMs = clusterSession.swapReadTime(0);
    this.order.onReply(slot);
    clusterSession.swapReadTime(readMs);
    if (!this.#awaitsReplies || this.#connection.replies.expectsTooMuch(0.5)) return;
    this.#awaitsReplies = false;
    this.#context.scheduler.defer(this);
  }

  onDiscarded(slot: ReplySlot): void {
    this.#context.window.leave(slot);
    this.order.onDiscarded(slot);
  }

  /** Handles input from the socket. `chunk` may be overwritten after this call. */
  received(chunk: Buffer): void {
    const connection = this.#connection;
    const { clock, scheduler, totals } = this.#context;
    connection.bytesIn += chunk.length;
    totals.bytesIn += chunk.length;
    totals.reads++;
    if (connection.isClosed) return;
    const nowUs = clock.monotonicUs();
    connection.lastInteractionUs = nowUs;
    this.wasHeldBack &&= this.#reader.holding;
    if (connection.replica !== undefined) {
      connection.replica.receive(chunk);
      return;
    }
    if (!scheduler.begin(nowUs) && !this.#reader.holding) this.#yieldTick();
    this.#reader.feed(chunk);
    scheduler.end();
    // Limit the bytes read per tick from a client that sends continuously, because parsing takes time too.
    this.#burstBytes = chunk.length < FULL_READ_BYTES ? 0 : this.#burstBytes + chunk.length;
    if (this.#burstBytes >= TICK_READ_BYTES_MAX && !this.#reader.holding) this.#yieldTick();
    if (this.#reader.holding && this.#reader.bufferedBytes > BLOCKED_INPUT_BYTES_MAX) this.#socket.pause();
  }

  /**
   * Prefetches what `received` is about to need: the input's likely key, and the objects of this connection. With many
   * clients, each of them has left the CPU cache since the last request.
   */
  prepareFor(bytes: Buffer, start: number, end: number): Prefetcher {
    const connection = this.#connection;
    const { clusterSession, login, replies } = connection;
    const { prefetcher } = clusterSession;
    const counts = connection.bytesIn ^ connection.lastInteractionUs ^ connection.lastReplyUs ^ connection.resp;
    const flags = Number(login.isUnrestricted) ^ Number(this.#reader.holding) ^ Number(this.order.mayWait(1));
    const own = this.#waiting.length ^ this.#burstBytes;
    prefetcher.sink ^= (counts ^ flags ^ own ^ replies.prefetch() ^ clusterSession.prefetch()) & SINK_MASK;
    if (FIRST_KEY.find(bytes, start, end)) prefetcher.expect(connection.job.db, bytes, FIRST_KEY.start, FIRST_KEY.end);
    return prefetcher;
  }

  /** This method and the next six are for the reader only. */
  request(args: Buffer[]): void {
    this.#connection.commandCount++;
    if (this.#mustQueue) this.#waiting.push(args);
    else this.#run(args);
  }

  /** A blocked client's input may be buffered for long. A private copy avoids pinning a buffer shared with others. */
  keep(bytes: Buffer): Buffer {
    return this.#isBlocked ? ownCopy(bytes) : this.#context.requestMemory.keepInput(bytes);
  }

  protocolError(text: string): void {
    this.#refuse(`ERR ${text}`);
  }

  queryBufferFull(): void {
    this.#context.totals.queryBufferCloses++;
    this.#refuse('ERR Protocol error: the request is larger than client-query-buffer-limit');
  }

  needsAuth(): boolean {
    return this.#connection.login.needsAuth;
  }

  expectKey(bytes: Buffer, start: number, end: number): void {
    const { clusterSession, job } = this.#connection;
    clusterSession.prefetcher.expect(job.db, bytes, start, end);
  }

  fetchKeys(): void {
    this.#connection.clusterSession.prefetcher.fetch();
  }

  /** Handles the end of the client's input. */
  ended(): void {
    this.#inputEnded = true;
    const { isClosed, block } = this.#connection;
    if (this.#isBlocked) this.#connection.close('it closed the connection');
    else if (!isClosed && (!this.#reader.holding || block !== undefined)) this.#connection.closeAfterReplies();
  }

  /**
   * Call when the socket has failed or closed. Returns true if received requests may be waiting, other than behind a
   * blocked command. Redis would have run them already, so they still run, and the connection closes afterwards.
   */
  outlivesSocket(): boolean {
    if (this.#outlivesSocket) return true;
    const { block, isClosed, replica } = this.#connection;
    if (!this.#reader.holding || isClosed || block !== undefined || replica !== undefined) return false;
    this.#outlivesSocket = this.#inputEnded = true;
    this.#connection.replies.discardOutput();
    return true;
  }

  /**
   * Pauses reading until `resumeReading`. A blocked client's socket is paused only once its input buffer is full: see
   * `watchDisconnect`.
   */
  hold(): void {
    this.#reader.hold();
    if (this.#connection.block === undefined) this.#socket.pause();
  }

  /**
   * Keeps reading the socket while requests are held, because only a read detects a disconnect. Call when a command
   * blocks.
   */
  watchDisconnect(): void {
    this.#context.window.exempt(this.#connection.replies.last);
    if (this.#outlivesSocket) this.#connection.close('it closed the connection');
    else if (this.#reader.holding && this.#reader.bufferedBytes <= BLOCKED_INPUT_BYTES_MAX) this.#socket.resume();
  }

  /** Resumes paused reading, unless something else still prevents it. */
  resumeReading(): void {
    if (!this.#reader.holding || !this.#canResumeReading()) return;
    const connection = this.#connection;
    const { clock, scheduler } = this.#context;
    connection.lastInteractionUs = clock.monotonicUs();
    const isFirst = !scheduler.isServing;
    if (isFirst) scheduler.begin(connection.lastInteractionUs);
    const isDrained = this.#reader.release();
    if (isFirst) scheduler.end();
    if (!isDrained || connection.isClosed) return;
    if (this.#inputEnded) connection.closeAfterReplies();
    else this.#socket.resume();
  }

  /** Stops accepting requests. */
  stop(): void {
    this.#reader.stop();
  }

  onDisconnected(): void {
    this.#reader.stop();
    this.#awaitsReplies = false;
  }

  /** Called only by the scheduler and the admission window. */
  resumeScheduled(): void {
    if (!this.#connection.isDisconnected) this.resume();
  }

  #canResumeReading(): boolean {
    const { isClosed, replies } = this.#connection;
    const hasInput = !this.#socket.destroyed || this.#outlivesSocket;
    return !isClosed && !this.#mustQueue && hasInput && !replies.isOverfull(0.5);
  }

  /** Whether new requests must be queued instead of dispatched. */
  get #mustQueue(): boolean {
    return this.#isSuspended || this.#waiting.length > 0;
  }

  #run(args: Buffer[]): void {
    const wasDispatching = this.#isDispatching;
    this.#isDispatching = true;
    this.#dispatch(args);
    if (this.pipeline !== undefined && !this.hasMore) this.runPipeline();
    this.#isDispatching = wasDispatching;
  }

  #dispatch(args: Buffer[]): void {
    const connection = this.#connection;
    // A command that waits for this request to join it must not start while the queue is suspended.
    if (this.pipeline === undefined && this.#context.window.holds(this, args[0])) {
      this.wasHeldBack = true;
      this.#waiting.unshift(args);
      this.#pauseDispatch();
      return;
    }
    connection.dispatch(args);
    this.#context.scheduler.recordRequest();
    if (connection.replies.isOverfull(1)) this.hold();
    if (this.#isSuspended || connection.isClosed) return;
    if (connection.replies.expectsTooMuch(1)) {
      this.#pauseDispatch();
      this.#awaitsReplies = true;
    } else if (this.#context.scheduler.shouldYield) {
      this.#yieldTick();
    }
  }

  /** Defers the client's remaining requests to a later tick. */
  #yieldTick(): void {
    this.#burstBytes = 0;
    this.#pauseDispatch();
    this.#context.scheduler.defer(this);
  }

  /** Stops dispatch until the scheduler calls `resumeScheduled`. */
  #pauseDispatch(): void {
    this.#isSuspended = true;
    this.#reader.hold();
  }

  /** Reports a protocol error, after any requests that are still queued. */
  #refuse(text: string): void {
    if (this.#mustQueue) this.#protocolError = text;
    else this.#connection.refuse(text);
  }
}
