/**
 * HOT PATH. The client side of the peer protocol: sends requests to one node and dispatches the replies. Requests
 * allocate nothing, and are written in batches covering one or a few event loop ticks. `PeerLink` maintains the link.
 */

import { partOf } from '../bytes/short-bytes.js';
import type { LatencyRecorder } from '../ports/latency.js';
import type { PeerAddress } from '../ports/transport.js';
import type { World } from '../ports/world.js';
import { type Address, NO_ADDRESS } from '../ring/address.js';
import type { NodeId } from '../ring/ring.js';
import type { RowGroup } from '../versioning/row-group.js';
import { FRAME_HEADER_BYTES } from './frames.js';
import { EARLIER_ELEMENT_KEY_BYTES_MAX, keyError, OUTSTANDING_MAX, PATIENCE, TICK_BATCH_MAX } from './limits.js';
import type { LinkLag } from './link-lag.js';
import { LinkMonitor } from './link-monitor.js';
import {
  appendForwardTogether,
  appendFrame,
  appendGet,
  appendPut,
  appendPutHeader,
  appendPutHinted,
  DECLINED,
  FIRST_REQUEST_ID,
  FORWARD,
  FORWARD_REPLY,
  GET_REPLY,
  GetReplyFields,
  getBodyBytes,
  messageName,
  PUT_REPLY,
  putBodyBytes,
  putHintedBodyBytes,
  QUERY,
  TOGETHER_COUNT_BYTES,
} from './messages.js';
import type { PeerConnection } from './peer-connection.js';
import { PeerLink } from './peer-link.js';
import { RequestTable } from './request-table.js';
import { RoundTrips } from './round-trips.js';
import { appendPutTogether, rowGroupBytes } from './row-group.js';
import { FEATURE_VERSIONS } from './versions.js';
import type { WireOptions } from './wire-options.js';

/**
 * Receives the result of a request: exactly one of the four methods is called once. Buffers are valid only during the
 * call.
 */
export interface ReplyHandler {
  /** `status` is 0 on success, and otherwise the replica's error code. */
  putReplied(peer: Peer, status: number): void;
  /**
   * `same` means that the peer's version matches the fingerprint sent. Otherwise an undefined `object` means that the
   * key is missing.
   */
  getReplied(peer: Peer, same: boolean, object: Buffer | undefined): void;
  /** The answer to a `forward` or a `query`. */
  forwardReplied(peer: Peer, body: Buffer): void;
  /** `unreachable` and `timeout`: the request may have taken effect. `refused`: it has not. */
  failed(peer: Peer, reason: 'unreachable' | 'timeout' | 'refused'): void;
  /** True if the operation no longer depends on the reply. A busy peer then gets no extra time. */
  readonly isDecided?: boolean;
}

type FailureHandler = Pick<ReplyHandler, 'failed' | 'isDecided'>;
export type PutHandler = Pick<ReplyHandler, 'putReplied' | 'failed'>;
export type GetHandler = Pick<ReplyHandler, 'getReplied' | 'failed'>;
export type QueryHandler = Pick<ReplyHandler, 'forwardReplied' | 'failed'>;

/** Requests time out this many monitor ticks early (detected up to one tick later), leaving time to retry elsewhere. */
const TIMEOUT_MARGIN_TICKS = 1.5;

export class Peer extends PeerLink {
  /** Handlers may be partial, because the table returns one only for the reply kind that its request expects. */
  #table = new RequestTable<FailureHandler & Partial<ReplyHandler>>(FIRST_REQUEST_ID);
  /** Round-trip times of GETs only, because their cost to the peer is roughly constant. */
  readonly #gets = new RoundTrips();
  readonly #recorder: LatencyRecorder;
  readonly #getReply = new GetReplyFields();
  readonly #timeoutUs: number;
  /** Start time and request count of the current write batch. */
  #batchStartUs = 0;
  #batchRequests = 0;
  #lastGetUs = 0;
  #lastRoundTripUs = 0;

  constructor(
    world: World,
    options: WireOptions,
    id: NodeId,
    address: PeerAddress,
    monitor = new LinkMonitor(world, options.requestTimeoutMs),
  ) {
    super(world, options, id, address, monitor);
    const { requestTimeoutMs } = options;
    const { tickMs } = monitor;
    this.#timeoutUs = Math.max(requestTimeoutMs - TIMEOUT_MARGIN_TICKS * tickMs, tickMs) * 1000;
    this.#recorder = world.latencies.recorder(`peer ${address.host}:${address.port}`);
  }

  /** Returns the number of in-flight requests. */
  outstanding(): number {
    return this.#table.count;
  }

  /** Returns how many requests are ahead of a new one. Excludes its own write batch, which arrives at the same time. */
  queueAhead(): number {
    return (
      this.#table.count - (this.ready?.writer.pending === true ? Math.min(this.#batchRequests, TICK_BATCH_MAX) : 0)
    );
  }

  /** Returns the approximate p99 latency of recent GETs, or a default before the first. */
  p99Us(): number {
    return this.#gets.p99Us();
  }

  /** Returns the moving average of GET latency, or 0 before the first. */
  recentGetUs(): number {
    return this.#gets.recentUs();
  }

  /** Estimates GET latency as the greater of the recent average and the age of the oldest in-flight request. */
  expectedUs(nowUs: number): number {
    return Math.max(this.#gets.recentUs(), nowUs - this.#table.oldestStartUs());
  }

  /** Returns the age of the oldest in-flight request, or 0 if there is none. */
  unansweredUs(nowUs: number): number {
    return Math.max(0, nowUs - this.#table.oldestStartUs());
  }

  /** Returns the round-trip time of the latest reply of any kind, or 0 before the first. */
  roundTripUs(): number {
    return this.#lastRoundTripUs;
  }

  /** By what factor the link's lag lengthens timeouts. It is 1 unless one of the two nodes is overloaded. */
  stretch(nowUs: number): number {
    return Math.max(1, this.#patienceUs(nowUs) / this.#timeoutUs);
  }

  /** Returns the link's lag and measures it again, if that is due. Undefined if the last reply took at most `quickUs`. */
  probe(quickUs: number, nowUs: number): LinkLag | undefined {
    if (this.#lastRoundTripUs <= quickUs) return undefined;
    const lag = this.ready?.lag;
    if (lag?.isCurrent(nowUs, this.#lastRoundTripUs) === false) this.ready?.ping();
    return lag;
  }

  /** Returns the monotonic time of the last GET, or 0 if none was sent. */
  lastGetSentUs(): number {
    return this.#lastGetUs;
  }

  /**
   * Sends a copy of `object[0 .. objectLength)` for the peer to merge, and to acknowledge at the given `durability`. As
   * with all requests, `handler.failed` is called synchronously if the request cannot be sent.
   */
  put(handler: PutHandler, address: Address, durability: number, object: Buffer, objectLength: number): void {
    const connection = this.#admit(handler, putBodyBytes(address, objectLength), address);
    if (connection === undefined) return;
    const id = this.#issue(handler, PUT_REPLY, connection);
    if (id < 0) return;
    const { writer } = connection;
    appendPut(writer.out, id, address, durability, object, objectLength);
    writer.appended();
  }

  /**
   * Like `put`, but sends all of `object` without copying. The buffer must not change until the peer replies, or ever
   * if `handler.failed` is called.
   */
  putZeroCopy(handler: PutHandler, address: Address, durability: number, object: Buffer): void {
    const connection = this.#admit(handler, putBodyBytes(address, object.length), address);
    if (connection === undefined) return;
    const id = this.#issue(handler, PUT_REPLY, connection);
    if (id < 0) return;
    const { writer } = connection;
    appendPutHeader(writer.out, id, address, durability, object.length);
    writer.appendedWith(object);
  }

  /** Like `put`, but the peer is a fallback for `target` and stores a hint as durably as the object. */
  putHinted(
    handler: PutHandler,
    target: NodeId,
    address: Address,
    durability: number,
    object: Buffer,
    objectLength: number,
  ): void {
    const connection = this.#admit(handler, putHintedBodyBytes(address, objectLength), address);
    if (connection === undefined) return;
    const id = this.#issue(handler, PUT_REPLY, connection);
    if (id < 0) return;
    const { writer } = connection;
    appendPutHinted(writer.out, id, target, address, durability, object, objectLength);
    writer.appended();
  }

  /**
   * Like `put`, for several keys, of which the peer writes all or none. If `target` is set, the peer is its fallback,
   * as in `putHinted`.
   */
  putTogether(handler: PutHandler, target: NodeId | undefined, rows: RowGroup, durability: number): void {
    const bodyBytes = rowGroupBytes(rows);
    const longKeyed = bodyBytes > EARLIER_ELEMENT_KEY_BYTES_MAX ? rows.addresses.find(hasLongKey) : undefined;
    const connection = this.#admit(handler, bodyBytes, longKeyed);
    if (connection === undefined) return;
    const id = this.#issue(handler, PUT_REPLY, connection);
    if (id < 0) return;
    const { writer } = connection;
    appendPutTogether(writer.out, id, target, rows, bodyBytes, durability);
    writer.appended();
  }

  /** Reads the peer's object. `fingerprint` identifies the local version, or is 0 if there is none. */
  get(handler: GetHandler, address: Address, fingerprint: number): void {
    const connection = this.#admit(handler, getBodyBytes(address), address);
    if (connection === undefined) return;
    const id = this.#issue(handler, GET_REPLY, connection);
    if (id < 0) return;
    this.#lastGetUs = this.#batchStartUs;
    const { writer } = connection;
    appendGet(writer.out, id, address, fingerprint);
    writer.appended();
  }

  /** Forwards an operation for the peer to coordinate. `body` is opaque to this layer and is copied. */
  forward(handler: QueryHandler, body: Buffer): void {
    this.#sendFrame(handler, FORWARD, body);
  }

  /** As `forward`, for several operations in one frame. Each is a request of its own, with its handler. */
  forwardTogether(handlers: readonly QueryHandler[], body: Buffer): void {
    const connection = this.ready;
    const fits = body.length + TOGETHER_COUNT_BYTES + FRAME_HEADER_BYTES <= this.options.sent.frameBytesMax;
    if (connection?.ready !== true || !fits || !this.#table.hasCapacityFor(handlers.length)) {
      for (const handler of handlers) handler.failed(this, 'refused');
      return;
    }
    connection.queueLimit.noteFrame(body.length);
    const firstId = this.#issue(handlers[0], FORWARD_REPLY, connection);
    for (let at = 1; at < handlers.length; at++) this.#table.issue(handlers[at], FORWARD_REPLY, this.#batchStartUs);
    this.#batchRequests += handlers.length - 1;
    appendForwardTogether(connection.writer.out, firstId, handlers.length, body);
    connection.writer.appended();
  }

  /** Sends a query (`queries.ts`). The response arrives through `forwardReplied`. `body` is copied. */
  query(handler: QueryHandler, body: Buffer): void {
    this.#sendFrame(handler, QUERY, body);
  }

  replied(kind: number, requestId: number, bytes: Buffer, start: number, end: number): string | undefined {
    const table = this.#table;
    const startUs = table.startUs(requestId);
    switch (kind) {
      case PUT_REPLY: {
        if (end - start !== 1) return 'PUT_REPLY is not one byte';
        const handler = table.take(requestId, kind);
        if (handler === undefined) return table.replyError(requestId, kind);
        this.#measure(startUs);
        handler.putReplied?.(this, bytes[start]);
        return undefined;
      }
      case GET_REPLY: {
        const getReply = this.#getReply;
        const error = getReply.read(bytes, start, end);
        if (error !== undefined) return error;
        const handler = table.take(requestId, kind);
        if (handler === undefined) return table.replyError(requestId, kind);
        this.#gets.record(this.#measure(startUs), this.ready?.receivedUs ?? startUs);
        handler.getReplied?.(this, getReply.same, getReply.object);
        getReply.object = undefined;
        return undefined;
      }
      case FORWARD_REPLY: {
        const handler = table.take(requestId, kind);
        if (handler === undefined) return table.replyError(requestId, kind);
        this.#measure(startUs);
        handler.forwardReplied?.(this, partOf(bytes, start, end));
        return undefined;
      }
      case DECLINED: {
        const handler = table.take(requestId, 0);
        if (handler === undefined) return table.replyError(requestId, kind);
        handler.failed(this, 'refused');
        return undefined;
      }
      default:
        return `${messageName(kind)} is not a reply`;
    }
  }

  #sendFrame(handler: QueryHandler, kind: number, body: Buffer): void {
    const connection = this.#admit(handler, body.length);
    if (connection === undefined) return;
    const id = this.#issue(handler, FORWARD_REPLY, connection);
    if (id < 0) return;
    appendFrame(connection.writer.out, kind, id, body);
    connection.writer.appended();
  }

  /** Returns the connection for a request. If it cannot be sent, calls `handler.failed` and returns undefined. */
  #admit(handler: FailureHandler, bodyBytes: number, address = NO_ADDRESS): PeerConnection | undefined {
    const connection = this.ready;
    if (connection === undefined || !connection.ready) {
      handler.failed(this, 'unreachable');
      return undefined;
    }
    const isTooLong = bodyBytes + FRAME_HEADER_BYTES > this.options.sent.frameBytesMax;
    // An earlier release would close the link.
    const isTooNew = hasLongKey(address) && (this.version() ?? 0) < FEATURE_VERSIONS.longValues;
    if (isTooLong || isTooNew || keyError(address.db, address.key.length) !== undefined) {
      this.world.log.warn({ peer: this.addressText(), bodyBytes }, 'a request is too long for a frame');
      handler.failed(this, 'refused');
      return undefined;
    }
    connection.queueLimit.noteFrame(bodyBytes);
    return connection;
  }

  #issue(handler: FailureHandler, replyKind: number, connection: PeerConnection): number {
    // Requests that are written together share one reading of the clock.
    if (!connection.writer.pending) {
      this.#batchStartUs = this.world.clock.monotonicUs();
      this.#batchRequests = 0;
    }
    this.#batchRequests++;
    const id = this.#table.issue(handler, replyKind, this.#batchStartUs);
    if (id < 0) handler.failed(this, 'refused');
    this.monitor.activate(this);
    return id;
  }

  #measure(startUs: number): number {
    const us = (this.ready?.receivedUs ?? startUs) - startUs;
    this.#recorder.record(us);
    this.#lastRoundTripUs = us;
    return us;
  }

  /** Called by `LinkMonitor` to time out requests and check the link's health. */
  check(nowUs: number): boolean {
    const table = this.#table;
    const waitingSinceUs = Math.max(table.oldestStartUs(), this.monitor.resumedUs);
    const oldestUs = this.unansweredUs(nowUs);
    if (oldestUs >= this.#timeoutUs) this.#expire(nowUs);
    if (oldestUs >= this.#timeoutUs * PATIENCE.probeShare) this.ready?.ping();
    return this.checkLink(nowUs, waitingSinceUs);
  }

  protected detachRequests(): () => void {
    const table = this.#table;
    this.#table = new RequestTable(FIRST_REQUEST_ID);
    return () => {
      for (let handler = table.takeOldest(); handler !== undefined; handler = table.takeOldest()) {
        handler.failed(this, 'unreachable');
      }
    };
  }

  #expire(nowUs: number): void {
    const cutoffUs = nowUs - this.#patienceUs(nowUs);
    const isDue = (handler: FailureHandler, startUs: number): boolean =>
      startUs <= cutoffUs || handler.isDecided === true;
    for (const handler of this.#table.takeOverdue(nowUs - this.#timeoutUs, isDue)) {
      this.#gets.record(this.#timeoutUs, nowUs);
      handler.failed(this, 'timeout');
    }
  }

  /**
   * How long a request may take, if that is longer than the timeout: this node has stalled, the peer has announced
   * long work, or it is busy but responds.
   */
  #patienceUs(nowUs: number): number {
    const { monitor } = this;
    const ready = this.ready;
    const table = this.#table;
    const timeoutUs = this.#timeoutUs;
    const longestUs = PATIENCE.timeoutsMax * timeoutUs;
    if (ready === undefined || !table.hasCapacityFor(OUTSTANDING_MAX / 2)) return 0;
    if (ready.busyMs > 0) return Math.max(longestUs, timeoutUs + ready.busyMs * 1000);
    if (nowUs - monitor.resumedUs < timeoutUs) return longestUs;
    return nowUs - ready.receivedUs < timeoutUs ? Math.min(ready.lag.allowanceUs(nowUs), longestUs) : 0;
  }
}

function hasLongKey({ key }: Address): boolean {
  return key.length > EARLIER_ELEMENT_KEY_BYTES_MAX;
}
