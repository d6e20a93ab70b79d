/**
 * HOT PATH (`received`, `frame`, replies). One accepted link: performs the handshake, reads requests and writes
 * replies, batched over one or a few ticks.
 *
 * ```
 *   handshake --valid PROOF--> ready
 *       \________________________\____ refused, late, silent, malformed, replaced --> closed
 * ```
 */

import { readU16 } from '../bytes/words.js';
import type { Link, LinkEvents } from '../ports/transport.js';
import type { World } from '../ports/world.js';
import type { Address } from '../ring/address.js';
import type { NodeId } from '../ring/ring.js';
import type { RowGroup } from '../versioning/row-group.js';
import { BatchedWriter } from './batched-writer.js';
import { FRAME_HEADER_BYTES, FrameDecoder, type FrameHandler } from './frames.js';
import { greetingNodeId, ListeningHandshake, NONCE_BYTES, type PeerIdentity } from './handshake.js';
import {
  acceptedSilentMaxMs,
  DECLINE_WINDOW_MS,
  HANDSHAKE_FRAME_BYTES_MAX,
  HANDSHAKE_TIME_LIMIT_MS,
  RECEIVING_PERIOD_MS,
  REPLY_BYTES_PAUSE,
  RESUME_CHECK_MS,
  SILENT_MAX_MS,
} from './limits.js';
import {
  appendClosing,
  appendFrame,
  appendGetReply,
  appendPutReply,
  BUSY,
  CLOSING,
  type ClosingReason,
  DECLINED,
  expectKey,
  FIRST_REQUEST_ID,
  FORWARD,
  FORWARD_REPLY,
  FORWARD_TOGETHER,
  GET,
  GetFields,
  HELLO,
  isConfigMismatch,
  type KeyPrefetcher,
  messageName,
  NOTICE,
  PING,
  PONG,
  PUT,
  PUT_HINTED,
  PUT_TOGETHER,
  PutFields,
  PutHintedFields,
  QUERY,
  RECEIVING,
  readClosing,
  TOGETHER_COUNT_BYTES,
} from './messages.js';
import { QueueLimit } from './queue-limit.js';
import { expectRowKeys, RowGroupFields } from './row-group.js';
import { FEATURE_VERSIONS } from './versions.js';
import { partyOf, receiveExtension, type WireOptions } from './wire-options.js';

/** Close reason for a link evicted by the handshake limit. A legitimate node will redial. */
export const TOO_MANY_HANDSHAKES = 'too many handshakes at once';

/** Where a request came from, and where the reply goes. Replies to a closed link are ignored. */
export interface Inbound {
  readonly peerId: NodeId;
  readonly remoteAddress: string;
  replyPut(requestId: number, status: number): void;
  /** Copies `object[0 .. objectLength)`. An undefined object with `same` false means that the key is missing. */
  replyGet(requestId: number, same: boolean, object: Buffer | undefined, objectLength: number): void;
  /** Replies to a forwarded request or a query. `body` is copied. */
  replyForward(requestId: number, body: Buffer): void;
  /** Says that a request could not be served and has not taken effect. */
  decline(requestId: number): void;
}

/** Handles the requests of other nodes. Each needs one reply, at any time and in any order. */
export interface PeerRequests {
  /** Receives the keys of a batch of requests for prefetching. */
  readonly ahead: KeyPrefetcher;
  /**
   * Checks a put that the peer sent as the key's leader. If the peer may have been replaced as leader, sends a
   * rejection and returns true.
   */
  rejectsLeader(from: Inbound, requestId: number): boolean;
  put(from: Inbound, requestId: number, address: Address, durability: number, object: Buffer): void;
  /**
   * Like `put`, with this node as a fallback for `target`. In both, `object` is validated and usable only during the
   * call.
   */
  putHinted(
    from: Inbound,
    requestId: number,
    target: NodeId,
    address: Address,
    durability: number,
    object: Buffer,
  ): void;
  /** Like `put`, for several keys in one step. If `target` is set, this node is its fallback. */
  putTogether(from: Inbound, requestId: number, target: NodeId | undefined, rows: RowGroup, durability: number): void;
  get(from: Inbound, requestId: number, address: Address, fingerprint: number): void;
  /** `body` may be used only during the call. */
  forward(from: Inbound, requestId: number, body: Buffer): void;
  /** Like `forward`, for `count` requests with consecutive ids. */
  forwardTogether(from: Inbound, firstId: number, count: number, body: Buffer): void;
  /** `body` may be used only during the call. */
  query(from: Inbound, requestId: number, body: Buffer): void;
}

/** The service that owns the links. */
export interface InboundOwner {
  /** Whether a new link may start its handshake. May evict another unauthenticated link. */
  admits(newest: InboundLink): boolean;
  /** Whether this process just stalled for longer than a peer waits that has these timeout and announcement. */
  hasStalled(nowUs: number, peerTimeoutMs: number, busyMs: number): boolean;
  authenticated(link: InboundLink, identity: PeerIdentity): void;
  /** Called exactly once, as the link's last event. */
  closed(link: InboundLink, reason: string): void;
}

export class InboundLink implements LinkEvents, FrameHandler, Inbound {
  /** Undefined until the handshake is done. */
  identity: PeerIdentity | undefined;
  /** The node id that the other end claims, not yet authenticated. */
  claimedId: NodeId | undefined;
  /** Whether a complete frame of a handshake has arrived, valid or not. */
  hasSentFrame = false;
  /** Whether to log the close as a warning, as for a protocol violation or configuration mismatch. */
  shouldWarn = false;
  readonly #writer: BatchedWriter;
  readonly #decoder: FrameDecoder;
  readonly #handshake: ListeningHandshake;
  readonly #queueLimit: QueueLimit;
  readonly #putFields = new PutFields();
  readonly #putHintedFields = new PutHintedFields();
  readonly #getFields = new GetFields();
  readonly #partitionCount: number;
  #reportedUs = 0;
  #receivedUs: number;
  /** How long the peer tolerates silence from this node. */
  #peerTimeoutMs = SILENT_MAX_MS;
  /** The stall that was last announced to the peer. */
  #busyMs = 0;
  #receivedSinceReady = false;
  /** Forwarded requests are declined until this time, because their sender may have timed them out. */
  #declineUntilUs = 0;
  #nextRequestId = FIRST_REQUEST_ID;
  #open = true;
  #paused = false;

  constructor(
    private readonly world: Pick<World, 'clock' | 'timers' | 'random' | 'log'>,
    private readonly options: WireOptions,
    private readonly requests: PeerRequests,
    private readonly owner: InboundOwner,
    private readonly link: Link,
  ) {
    this.#receivedUs = world.clock.monotonicUs();
    this.#partitionCount = options.partitionCount;
    this.#queueLimit = new QueueLimit(options.frameBytesMax);
    this.#decoder = new FrameDecoder(this, HANDSHAKE_FRAME_BYTES_MAX);
    this.#handshake = new ListeningHandshake(partyOf(options), world.random.bytes(NONCE_BYTES));
    this.#writer = new BatchedWriter(world.timers, link, (bytes) => this.#applyBackpressure(bytes));
  }

  get remoteAddress(): string {
    return this.link.remoteAddress;
  }

  /** The node at the other end. Known before any request is passed on. */
  get peerId(): NodeId {
    if (this.identity === undefined) throw new Error('a link has no peer before its handshake');
    return this.identity.nodeId;
  }

  opened(): void {
    if (!this.owner.admits(this)) this.evict();
  }

  /** Closes the link because there are too many unauthenticated links. */
  evict(): void {
    this.shouldWarn = true;
    this.close('busy', TOO_MANY_HANDSHAKES);
  }

  received(chunk: Buffer): void {
    if (!this.#open) return;
    if (this.identity !== undefined) {
      const nowUs = this.world.clock.monotonicUs();
      if (nowUs - this.#receivedUs > this.options.tombstoneGraceMs * 1000) {
        this.close('late', 'data was delayed for longer than the tombstone grace period');
        return;
      }
      if (!this.#receivedSinceReady) this.#onFirstData(nowUs);
      this.#receivedUs = nowUs;
      if (this.#closeIfStalled(this.#receivedUs)) return;
    }
    const error = this.#decoder.feed(chunk);
    if (this.#decoder.isInLongFrame) this.#reportReceiving();
    if (error === undefined) return;
    this.shouldWarn = true;
    if (this.identity === undefined) this.#drop(error);
    else this.close('malformed', error);
  }

  /** The dialler's PING waits behind a long frame, so without this it would take the link for silent. */
  #reportReceiving(): void {
    const isKnown = (this.identity?.version ?? 0) >= FEATURE_VERSIONS.receivingReports;
    if (!this.#open || !isKnown || this.#receivedUs - this.#reportedUs < RECEIVING_PERIOD_MS * 1000) return;
    this.#reportedUs = this.#receivedUs;
    appendFrame(this.#writer.out, RECEIVING, 0, undefined);
    this.#writer.appended();
  }

  /** Tells the peer at once for how long this node may stall, if that has changed. */
  reportBusy(ms: number): void {
    const isKnown = (this.identity?.version ?? 0) >= FEATURE_VERSIONS.busyReports;
    // An announcement must not excuse a stall that has already happened.
    if (ms === this.#busyMs || !isKnown || this.#closeIfStalled(this.world.clock.monotonicUs()) || !this.#open) return;
    this.#busyMs = ms;
    appendFrame(this.#writer.out, BUSY, ms, undefined);
    this.#writer.flush();
  }

  closed(reason: string): void {
    this.#open = false;
    this.#writer.stop();
    if (this.identity !== undefined) this.options.notices?.removeLink(this.identity, this.#writer);
    this.owner.closed(this, reason);
  }

  frame(kind: number, requestId: number, bytes: Buffer, start: number, end: number): string | undefined {
    if (!this.#open) return 'the link is closed';
    if (this.identity === undefined || kind < PUT) return this.#control(kind, requestId, bytes, start, end);
    if (requestId !== this.#nextRequestId) return `received request ${requestId}, expected ${this.#nextRequestId}`;
    this.#nextRequestId = (requestId + 1) >>> 0;
    switch (kind) {
      case PUT: {
        const fields = this.#putFields;
        const error = fields.read(bytes, start, end, this.#partitionCount);
        if (error !== undefined) return error;
        const { address, durability, object } = fields;
        if (fields.isFromLeader && this.requests.rejectsLeader(this, requestId)) return undefined;
        this.requests.put(this, requestId, address, durability, object);
        fields.clear();
        return undefined;
      }
      case GET: {
        const fields = this.#getFields;
        const error = fields.read(bytes, start, end, this.#partitionCount);
        if (error !== undefined) return error;
        this.requests.get(this, requestId, fields.address, fields.fingerprint);
        return undefined;
      }
      case PUT_HINTED: {
        const fields = this.#putHintedFields;
        const error = fields.read(bytes, start, end, this.#partitionCount);
        if (error !== undefined) return error;
        const { address, durability, object } = fields.put;
        if (fields.put.isFromLeader && this.requests.rejectsLeader(this, requestId)) return undefined;
        this.requests.putHinted(this, requestId, fields.target, address, durability, object);
        fields.put.clear();
        return undefined;
      }
      case PUT_TOGETHER: {
        const fields = new RowGroupFields();
        const error = fields.read(bytes, start, end, this.#partitionCount);
        if (error !== undefined) return error;
        if (fields.isFromLeader && this.requests.rejectsLeader(this, requestId)) return undefined;
        this.requests.putTogether(this, requestId, fields.target, fields, fields.durability);
        return undefined;
      }
      case FORWARD:
        if (this.#receivedUs < this.#declineUntilUs) this.decline(requestId);
        else this.requests.forward(this, requestId, bytes.subarray(start, end));
        return undefined;
      case FORWARD_TOGETHER:
        return this.#forwardTogether(requestId, bytes, start, end);
      case QUERY:
        this.requests.query(this, requestId, bytes.subarray(start, end));
        return undefined;
      default:
        return `${messageName(kind)} is not a request`;
    }
  }

  #forwardTogether(firstId: number, bytes: Buffer, start: number, end: number): string | undefined {
    const operationsAt = start + TOGETHER_COUNT_BYTES;
    const count = end < operationsAt ? 0 : readU16(bytes, start);
    // Bound the count by the body size, or a tiny frame could trigger many replies.
    if (count === 0 || count > end - operationsAt) return 'FORWARD_TOGETHER is truncated';
    this.#nextRequestId = (firstId + count) >>> 0;
    if (this.#receivedUs < this.#declineUntilUs) for (let at = 0; at < count; at++) this.decline((firstId + at) >>> 0);
    else this.requests.forwardTogether(this, firstId, count, bytes.subarray(operationsAt, end));
    return undefined;
  }

  expect(kind: number, bytes: Buffer, start: number, end: number): void {
    if (this.identity === undefined) return;
    if (kind === PUT_TOGETHER) expectRowKeys(this.requests.ahead, bytes, start, end);
    else expectKey(this.requests.ahead, kind, bytes, start, end);
  }

  fetch(): void {
    this.requests.ahead.fetch();
  }

  replyPut(requestId: number, status: number): void {
    if (!this.#open) return;
    appendPutReply(this.#writer.out, requestId, status);
    this.#writer.appended();
  }

  replyGet(requestId: number, same: boolean, object: Buffer | undefined, objectLength: number): void {
    if (!this.#open || this.#declineIfTooLong(requestId, objectLength + 1)) return;
    appendGetReply(this.#writer.out, requestId, same, object, objectLength);
    this.#writer.appended();
  }

  replyForward(requestId: number, body: Buffer): void {
    if (!this.#open || this.#declineIfTooLong(requestId, body.length)) return;
    appendFrame(this.#writer.out, FORWARD_REPLY, requestId, body);
    this.#writer.appended();
  }

  decline(requestId: number): void {
    if (!this.#open) return;
    appendFrame(this.#writer.out, DECLINED, requestId, undefined);
    this.#writer.appended();
  }

  /**
   * A peer sends a stamp right after the handshake, which sets its baseline delay (`forward-stamp.ts`). If the network
   * delayed that stamp, the requests after it may already have been retried elsewhere.
   */
  #onFirstData(nowUs: number): void {
    this.#receivedSinceReady = true;
    if (nowUs - this.#receivedUs >= SILENT_MAX_MS * 1000) this.#declineUntilUs = nowUs + DECLINE_WINDOW_MS * 1000;
  }

  /** Closes the link if the handshake takes too long, or if the other end is silent for too long. */
  check(nowUs: number): void {
    if (this.#closeIfStalled(nowUs)) return;
    // The handshake has one overall deadline, which incoming bytes do not extend.
    const limitMs =
      this.identity === undefined ? HANDSHAKE_TIME_LIMIT_MS : acceptedSilentMaxMs(this.options.peerTimeoutMs);
    this.closeIfSilent(nowUs, limitMs);
  }

  /** Returns whether it has closed the link. */
  closeIfSilent(nowUs: number, limitMs: number): boolean {
    if (nowUs - this.#receivedUs < limitMs * 1000) return false;
    this.close('late', this.identity === undefined ? `no handshake within ${limitMs} ms` : `silent for ${limitMs} ms`);
    return true;
  }

  /**
   * After a stall, the socket may hold requests that peers have timed out and retried elsewhere. Running them now could
   * undo later writes.
   */
  #closeIfStalled(nowUs: number): boolean {
    if (this.identity === undefined || !this.owner.hasStalled(nowUs, this.#peerTimeoutMs, this.#busyMs)) return false;
    this.close('late', 'this node stalled for longer than the request timeout');
    return true;
  }

  /** Sends the reason to the peer if possible, and closes the link. `closed` is called afterwards. */
  close(reason: ClosingReason, text: string): void {
    if (!this.#open) return;
    if (reason !== 'overflow') {
      appendClosing(this.#writer.out, reason, text);
      this.#writer.flush();
    }
    this.#drop(text);
  }

  #drop(reason: string): void {
    if (!this.#open) return;
    this.#open = false;
    this.#writer.stop();
    this.link.close(reason);
  }

  #control(kind: number, requestId: number, bytes: Buffer, start: number, end: number): string | undefined {
    if (kind === CLOSING) {
      this.shouldWarn = isConfigMismatch(bytes, start, end);
      this.#drop(`closed by the peer (${readClosing(bytes, start, end)})`);
      return undefined;
    }
    if (this.identity !== undefined) {
      if (kind === NOTICE) return this.options.notices?.receive(this.identity.nodeId, bytes, start, end);
      if (kind !== PING) return `${messageName(kind)} is not a request`;
      appendFrame(this.#writer.out, PONG, requestId, undefined);
      this.#writer.appended();
      return undefined;
    }
    this.hasSentFrame = true;
    if (kind === HELLO) this.claimedId = greetingNodeId(bytes.subarray(start, end));
    const step = this.#handshake.receive(kind, bytes.subarray(start, end));
    if (step.step === 'refuse') {
      this.shouldWarn = true;
      if (step.notifyPeer) this.close(step.reason, step.text);
      else this.#drop(step.text);
      return undefined;
    }
    if (step.body !== undefined) {
      appendFrame(this.#writer.out, step.kind, 0, step.body);
      this.#writer.flush();
    }
    if (step.step === 'ready') {
      this.identity = step.identity;
      this.#receivedUs = this.world.clock.monotonicUs();
      this.#decoder.frameBytesMax = this.options.frameBytesMax;
      this.#peerTimeoutMs = receiveExtension(this.options, step.extension);
      this.options.notices?.addLink(step.identity, this.#writer);
      this.owner.authenticated(this, step.identity);
    }
    return undefined;
  }

  #declineIfTooLong(requestId: number, bodyBytes: number): boolean {
    this.#queueLimit.noteFrame(bodyBytes);
    if (bodyBytes + FRAME_HEADER_BYTES <= this.options.sent.frameBytesMax) return false;
    this.world.log.warn({ peer: this.remoteAddress, bodyBytes }, 'a reply is too long for a frame');
    this.decline(requestId);
    return true;
  }

  /** If a peer does not read its replies, no more of its requests are read. Beyond a limit the link is closed. */
  #applyBackpressure(queuedBytes: number): void {
    if (queuedBytes > this.#queueLimit.bytesMax) {
      this.close('overflow', `the peer is not reading: ${queuedBytes} bytes are queued`);
    } else if (queuedBytes > REPLY_BYTES_PAUSE && !this.#paused) {
      this.#paused = true;
      this.link.pause();
      this.#resumeWhenDrained();
    }
  }

  #resumeWhenDrained(): void {
    this.world.timers.after(RESUME_CHECK_MS, () => {
      if (!this.#open) return;
      if (this.link.queuedBytes() > REPLY_BYTES_PAUSE / 2) {
        this.#resumeWhenDrained();
        return;
      }
      this.#paused = false;
      this.#receivedUs = this.world.clock.monotonicUs();
      this.link.resume();
    });
  }
}
