/**
 * HOT PATH. The dialling side: sends requests to one other node, and receives the replies. A request allocates nothing.
 * The requests of a turn, or of a few turns, are written together.
 */

import { partOf } from '../bytes/short-bytes.js';
import type { LatencyRecorder } from '../ports/latency.js';
import { audit } from '../ports/log.js';
import type { PeerAddress } from '../ports/transport.js';
import type { World } from '../ports/world.js';
import { type Address, NO_ADDRESS } from '../ring/address.js';
import type { NodeId } from '../ring/ring.js';
import { lifeOf } from '../versioning/actor.js';
import type { RowGroup } from '../versioning/row-group.js';
import { FRAME_HEADER_BYTES } from './frames.js';
import type { PeerIdentity } from './handshake.js';
import { keyFault, RECONNECT_DELAY_MAX_MS, TURN_BATCH_MAX } from './limits.js';
import { LinkWatch, type WatchedLink } from './link-watch.js';
import {
  appendForwardTogether,
  appendGet,
  appendPut,
  appendPutHead,
  appendPutHinted,
  appendWhole,
  DECLINED,
  FIRST_REQUEST_ID,
  FORWARD,
  FORWARD_REPLY,
  GET_REPLY,
  GetReplyFields,
  getBodyBytes,
  messageName,
  PUT,
  PUT_REPLY,
  putBodyBytes,
  putHintedBodyBytes,
  QUERY,
  TOGETHER_COUNT_BYTES,
} from './messages.js';
import { type ConnectionOwner, PeerConnection } from './peer-connection.js';
import { LINK_REFUSED } from './quiet-log.js';
import { type PeerView, Reachability } from './reachability.js';
import { Redial } from './redial.js';
import { RequestTable } from './request-table.js';
import { RoundTrips } from './round-trips.js';
import { appendPutTogether, rowGroupBytes } from './row-group.js';
import type { WireOptions } from './wire-options.js';

/**
 * Receives the result of a request: exactly one of the four methods is called once. Buffers are valid only during the
 * call.
 */
export interface ReplyHandler {
  /** `status` 0: done as asked. Any other value is an error of the replica. */
  putReplied(peer: Peer, status: number): void;
  /**
   * `same`: the peer's version has the fingerprint that was sent. Undefined, with `same` false: the peer holds nothing.
   */
  getReplied(peer: Peer, same: boolean, object: Buffer | undefined): void;
  /** The answer to a `forward` or a `query`. */
  forwardReplied(peer: Peer, body: Buffer): void;
  /** `unreachable` and `timeout`: the request may have taken effect. `refused`: it has not. */
  failed(peer: Peer, reason: 'unreachable' | 'timeout' | 'refused'): void;
}

type FailureHandler = Pick<ReplyHandler, 'failed'>;
export type PutHandler = Pick<ReplyHandler, 'putReplied' | 'failed'>;
export type GetHandler = Pick<ReplyHandler, 'getReplied' | 'failed'>;
export type QueryHandler = Pick<ReplyHandler, 'forwardReplied' | 'failed'>;

/**
 * A request is given up this many ticks before its timeout, or up to one tick later. So there is time to run it
 * elsewhere.
 */
const TICKS_TO_SPARE = 1.5;

export class Peer implements ConnectionOwner, WatchedLink {
  /** For the watch. */
  attended = false;
  /** Whether another node answered at the last attempt. */
  isElsewhere = false;
  private connection: PeerConnection | undefined;
  /** The connection, from the end of its handshake until it is lost. */
  private ready: PeerConnection | undefined;
  private identity: PeerIdentity | undefined;
  /** It returns a handler only for the kind of reply that its request expects. */
  private table = new RequestTable<FailureHandler & Partial<ReplyHandler>>(FIRST_REQUEST_ID);
  /** Round trips of gets, because these cost the peer about the same each time. */
  private readonly gets = new RoundTrips();
  private readonly recorder: LatencyRecorder;
  private readonly getReply = new GetReplyFields();
  private readonly reachability: Reachability;
  private readonly reachableCallbacks: ((reachable: boolean) => void)[] = [];
  private readonly trialCallbacks: (() => void)[] = [];
  private readonly timeoutUs: number;
  private started = false;
  private readonly redial: Redial;
  /** When the first of the requests that will be written together was made, and how many there are. */
  private turnUs = 0;
  private turnRequests = 0;
  private lastGetUs = 0;
  private lastRoundTripUs = 0;
  private readyUs = 0;
  /** When the last bytes arrived on a lost link. */
  private lastHeardUs: number | undefined;
  private loggedMisfit = '';

  constructor(
    private readonly world: World,
    private readonly options: WireOptions,
    readonly id: NodeId,
    readonly address: PeerAddress,
    /** Shared by all peers of a node. */
    private readonly watch = new LinkWatch(world, options.requestTimeoutMs),
  ) {
    const { requestTimeoutMs } = options;
    const { tickMs } = watch;
    this.reachability = new Reachability(world.clock);
    this.redial = new Redial(world, () => this.dial());
    this.timeoutUs = Math.max(requestTimeoutMs - TICKS_TO_SPARE * tickMs, tickMs) * 1000;
    this.recorder = world.latencies.recorder(`peer ${address.host}:${address.port}`);
  }

  /** Whether the peer counts as reachable; see `Reachability`. Requests need only a link. */
  reachable(): boolean {
    return this.reachability.reachable && this.ready?.ready === true;
  }

  /** What this node makes of the peer, since when and why. */
  view(): PeerView {
    return this.reachability;
  }

  /**
   * How long ago anything arrived from the peer after a handshake, in ms. Undefined: never since the start of this
   * node.
   */
  heardMsAgo(): number | undefined {
    const heardUs = this.ready?.receivedUs ?? this.lastHeardUs;
    return heardUs === undefined ? undefined : Math.round((this.world.clock.monotonicUs() - heardUs) / 1000);
  }

  /** The actor that the peer named when the link came to stand; undefined before the first time. */
  actor(): PeerIdentity['actor'] | undefined {
    return this.identity?.actor;
  }

  /** The protocol version of the link that stands, or stood last; undefined before the first. */
  version(): number | undefined {
    return this.identity?.version;
  }

  /** Requests that wait for their reply. */
  outstanding(): number {
    return this.table.count;
  }

  /** How many of them a new request has to wait for. Requests that are written together arrive together. */
  queueAhead(): number {
    return this.table.count - (this.ready?.writer.pending === true ? Math.min(this.turnRequests, TURN_BATCH_MAX) : 0);
  }

  /** The time in µs within which about 99 of 100 recent gets were answered. A guess before the first. */
  p99Us(): number {
    return this.gets.p99Us();
  }

  /** The recent time of gets in µs. 0 before the first. */
  recentGetUs(): number {
    return this.gets.recentUs();
  }

  /** The same, or how long the oldest request has been waiting at `nowUs`, if that is longer. */
  expectedUs(nowUs: number): number {
    return Math.max(this.gets.recentUs(), nowUs - this.table.oldestStartUs());
  }

  /** How long the last answer of any kind took, in µs; 0 before the first. */
  roundTripUs(): number {
    return this.lastRoundTripUs;
  }

  /** When a get was asked last (monotonic); 0: never. */
  askedUs(): number {
    return this.lastGetUs;
  }

  /**
   * Asks the peer to merge `object[0 .. objectLength)`. The bytes are copied. `durability`: what the peer must do
   * before it answers. If the peer can't be reached, or the request can't be sent, `handler.failed` is called before
   * this returns. That is so for all requests.
   */
  put(handler: PutHandler, address: Address, durability: number, object: Buffer, objectLength: number): void {
    const connection = this.admit(handler, putBodyBytes(address, objectLength), address);
    if (connection === undefined) return;
    const id = this.issue(handler, PUT_REPLY, connection);
    if (id < 0) return;
    const { writer } = connection;
    appendPut(writer.out, id, address, durability, object, objectLength, PUT);
    writer.appended();
  }

  /**
   * As `put`, with all of `object`, which is not copied. It must not change until the peer has answered, and never if
   * `handler.failed` is called.
   */
  putUncopied(handler: PutHandler, address: Address, durability: number, object: Buffer): void {
    const connection = this.admit(handler, putBodyBytes(address, object.length), address);
    if (connection === undefined) return;
    const id = this.issue(handler, PUT_REPLY, connection);
    if (id < 0) return;
    const { writer } = connection;
    appendPutHead(writer.out, id, address, durability, object.length);
    writer.appendedWith(object);
  }

  /** As `put`, but the peer stands in for `target`, and keeps a hint for it that is as safe as the object. */
  putHinted(
    handler: PutHandler,
    target: NodeId,
    address: Address,
    durability: number,
    object: Buffer,
    objectLength: number,
  ): void {
    const connection = this.admit(handler, putHintedBodyBytes(address, objectLength), address);
    if (connection === undefined) return;
    const id = this.issue(handler, PUT_REPLY, connection);
    if (id < 0) return;
    const { writer } = connection;
    appendPutHinted(writer.out, id, target, address, durability, object, objectLength);
    writer.appended();
  }

  /**
   * As `put`, for the objects of several keys: the peer writes all of them in one step, or none. `target`: it stands in for
   * that node, as with `putHinted`.
   */
  putTogether(handler: PutHandler, target: NodeId | undefined, rows: RowGroup, durability: number): void {
    const bodyBytes = rowGroupBytes(rows);
    const connection = this.admit(handler, bodyBytes);
    if (connection === undefined) return;
    const id = this.issue(handler, PUT_REPLY, connection);
    if (id < 0) return;
    const { writer } = connection;
    appendPutTogether(writer.out, id, target, rows, bodyBytes, durability);
    writer.appended();
  }

  /** Asks for the peer's object; `fingerprint` is that of the version held here, 0: none. */
  get(handler: GetHandler, address: Address, fingerprint: number): void {
    const connection = this.admit(handler, getBodyBytes(address), address);
    if (connection === undefined) return;
    const id = this.issue(handler, GET_REPLY, connection);
    if (id < 0) return;
    this.lastGetUs = this.turnUs;
    const { writer } = connection;
    appendGet(writer.out, id, address, fingerprint);
    writer.appended();
  }

  /** Lets the peer coordinate an operation. `body` is in the coordinator's own encoding, and is copied. */
  forward(handler: QueryHandler, body: Buffer): void {
    this.sendWhole(handler, FORWARD, body);
  }

  /** As `forward`, for several operations in one frame. Each is a request of its own, with its handler. */
  forwardTogether(handlers: readonly QueryHandler[], body: Buffer): void {
    const connection = this.ready;
    const fits = body.length + TOGETHER_COUNT_BYTES + FRAME_HEADER_BYTES <= this.options.frameBytesMax;
    if (connection?.ready !== true || !fits || !this.table.hasRoomFor(handlers.length)) {
      for (const handler of handlers) handler.failed(this, 'refused');
      return;
    }
    const firstId = this.issue(handlers[0], FORWARD_REPLY, connection);
    for (let at = 1; at < handlers.length; at++) this.table.issue(handlers[at], FORWARD_REPLY, this.turnUs);
    this.turnRequests += handlers.length - 1;
    appendForwardTogether(connection.writer.out, firstId, handlers.length, body);
    connection.writer.appended();
  }

  /** Asks the peer about itself. The answer comes through `forwardReplied`. `body` is copied. */
  query(handler: QueryHandler, body: Buffer): void {
    this.sendWhole(handler, QUERY, body);
  }

  /** Calls `callback` at each change of `reachable()`, before the requests on a lost link fail. */
  onReachableChange(callback: (reachable: boolean) => void): void {
    this.reachableCallbacks.push(callback);
  }

  isOnTrial(): boolean {
    return this.reachability.onTrial;
  }

  /** Calls `callback` when a link stands that does not count yet. Requests can be sent on it. */
  onTrial(callback: () => void): void {
    this.trialCallbacks.push(callback);
  }

  /** The peer is known to be up: dials now if the next attempt is only waiting for its time. */
  dialSoon(): void {
    this.redial.soon();
  }

  /** Dials, and dials again whenever the link is lost. */
  start(): void {
    if (this.started) return;
    this.started = true;
    this.watch.add(this);
    this.dial();
  }

  /** Closes the link and dials no more. Waiting requests fail before this returns. */
  stop(): void {
    this.started = false;
    this.watch.remove(this);
    this.redial.stop();
    const { connection } = this;
    this.connection = undefined;
    connection?.close('stopping', 'the node stops');
    const wasReachable = this.reachability.reachable;
    this.reachability.linkLost('this node stops');
    this.lost(wasReachable);
  }

  /** For the connection. */
  connected(connection: PeerConnection, identity: PeerIdentity): void {
    const isNewLife = this.identity !== undefined && lifeOf(this.identity.actor) !== lifeOf(identity.actor);
    this.ready = connection;
    this.identity = identity;
    this.readyUs = this.world.clock.monotonicUs();
    this.loggedMisfit = '';
    this.isElsewhere = false;
    const awayMs = this.reachability.forMs;
    if (this.reachability.linkStands(isNewLife)) this.returned(identity, awayMs);
    else for (const callback of this.trialCallbacks) callback();
  }

  /** For the connection. */
  replied(kind: number, requestId: number, bytes: Buffer, start: number, end: number): string | undefined {
    const { table } = this;
    const startUs = table.startUs(requestId);
    switch (kind) {
      case PUT_REPLY: {
        if (end - start !== 1) return 'PUT_REPLY is not one byte';
        const handler = table.take(requestId, kind);
        if (handler === undefined) return table.replyFault(requestId, kind);
        this.measure(startUs);
        handler.putReplied?.(this, bytes[start]);
        return undefined;
      }
      case GET_REPLY: {
        const { getReply } = this;
        const fault = getReply.read(bytes, start, end);
        if (fault !== undefined) return fault;
        const handler = table.take(requestId, kind);
        if (handler === undefined) return table.replyFault(requestId, kind);
        this.gets.record(this.measure(startUs), this.ready?.receivedUs ?? startUs);
        handler.getReplied?.(this, getReply.same, getReply.object);
        getReply.object = undefined;
        return undefined;
      }
      case FORWARD_REPLY: {
        const handler = table.take(requestId, kind);
        if (handler === undefined) return table.replyFault(requestId, kind);
        this.measure(startUs);
        handler.forwardReplied?.(this, partOf(bytes, start, end));
        return undefined;
      }
      case DECLINED: {
        const handler = table.take(requestId, 0);
        if (handler === undefined) return table.replyFault(requestId, kind);
        handler.failed(this, 'refused');
        return undefined;
      }
      default:
        return `${messageName(kind)} is not a reply`;
    }
  }

  /** For the connection. */
  closed(connection: PeerConnection, reason: string): void {
    if (connection !== this.connection) return;
    this.connection = undefined;
    this.isElsewhere = connection.misfit && connection.claimedId !== undefined && connection.claimedId !== this.id;
    const wasReachable = this.reachability.reachable;
    this.report(reason, connection.misfit);
    this.lost(wasReachable);
    if (this.started) this.redial.later();
  }

  private dial(): void {
    this.connection = new PeerConnection(this.world, this.options, this.id, this.address, this);
    this.watch.attend(this);
  }

  private sendWhole(handler: QueryHandler, kind: number, body: Buffer): void {
    const connection = this.admit(handler, body.length);
    if (connection === undefined) return;
    const id = this.issue(handler, FORWARD_REPLY, connection);
    if (id < 0) return;
    appendWhole(connection.writer.out, kind, id, body);
    connection.writer.appended();
  }

  /** The connection for a request. Undefined after `handler` was told why there is none. */
  private admit(handler: FailureHandler, bodyBytes: number, address = NO_ADDRESS): PeerConnection | undefined {
    const connection = this.ready;
    if (connection === undefined || !connection.ready) {
      handler.failed(this, 'unreachable');
      return undefined;
    }
    const isTooLong = bodyBytes + FRAME_HEADER_BYTES > this.options.frameBytesMax;
    if (isTooLong || keyFault(address.db, address.key.length) !== undefined) {
      this.world.log.warn({ peer: this.addressText(), bodyBytes }, 'a request is too long for a frame');
      handler.failed(this, 'refused');
      return undefined;
    }
    return connection;
  }

  private issue(handler: FailureHandler, replyKind: number, connection: PeerConnection): number {
    // Requests that are written together share one reading of the clock.
    if (!connection.writer.pending) {
      this.turnUs = this.world.clock.monotonicUs();
      this.turnRequests = 0;
    }
    this.turnRequests++;
    const id = this.table.issue(handler, replyKind, this.turnUs);
    if (id < 0) handler.failed(this, 'refused');
    this.watch.attend(this);
    return id;
  }

  private measure(startUs: number): number {
    const us = (this.ready?.receivedUs ?? startUs) - startUs;
    this.recorder.record(us);
    this.lastRoundTripUs = us;
    return us;
  }

  /** For the watch. */
  look(nowUs: number): boolean {
    const { table } = this;
    const waitingSinceUs = Math.max(table.oldestStartUs(), this.watch.wentOnUs);
    // Only those that wait now. What is asked again in this turn has the time of its turn's first request, which may be long ago.
    for (let left = table.count; left > 0 && nowUs - table.oldestStartUs() >= this.timeoutUs; left--) {
      const handler = table.takeOldest();
      this.gets.record(this.timeoutUs, nowUs);
      handler?.failed(this, 'timeout');
    }
    this.connection?.check(nowUs, waitingSinceUs);
    if (this.ready !== undefined) this.redial.stood((nowUs - this.readyUs) / 1000);
    const awayMs = this.reachability.forMs;
    const { identity, ready } = this;
    if (identity && ready && this.reachability.trialEnds(ready.receivedUs)) this.returned(identity, awayMs);
    return this.isDueSoon(nowUs);
  }

  private isDueSoon(nowUs: number): boolean {
    const { connection } = this;
    if (connection === undefined) return false;
    const isNew = nowUs - this.readyUs <= RECONNECT_DELAY_MAX_MS * 1000;
    return isNew || this.table.count > 0 || connection.awaits || this.reachability.onTrial;
  }

  private returned({ nodeId, actor, version }: PeerIdentity, awayMs: number): void {
    this.world.log.info({ peer: this.addressText(), node: nodeId, actor, version, awayMs }, 'the peer is reachable');
    for (const callback of this.reachableCallbacks) callback(true);
  }

  private lost(wasReachable: boolean): void {
    if (this.ready === undefined) return;
    this.lastHeardUs = this.ready.receivedUs;
    this.ready = undefined;
    const { table } = this;
    this.table = new RequestTable(FIRST_REQUEST_ID);
    if (wasReachable) for (const callback of this.reachableCallbacks) callback(false);
    for (let handler = table.takeOldest(); handler !== undefined; handler = table.takeOldest()) {
      handler.failed(this, 'unreachable');
    }
  }

  /** Logs each change of the view, and each new reason that only the operator can remove. */
  private report(reason: string, misfit: boolean): void {
    const { reachability } = this;
    const reachableMs = reachability.reachable ? reachability.forMs : undefined;
    const peer = this.addressText();
    const fields = { peer, node: this.id, reason, reachableMs, silentMs: this.heardMsAgo() };
    const isNews = reachability.linkLost(reason) || (misfit && reason !== this.loggedMisfit);
    if (misfit) this.loggedMisfit = reason;
    const refused = misfit ? audit(this.id, peer, LINK_REFUSED) : undefined;
    if (isNews) this.world.log.warn({ ...refused, ...fields }, 'the peer is not reachable');
    else this.world.log.debug(fields, 'the peer is still not reachable');
  }

  private addressText(): string {
    return `${this.address.host}:${this.address.port}`;
  }
}
