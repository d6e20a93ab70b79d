/**
 * HOT PATH (`received`, `frame`, replies). One accepted link: handshake, requests in, replies out. The replies of one
 * turn or of a few are written together.
 *
 * ```
 *   shaking --PROOF fits--> ready
 *       \______________________\____ refused, late, silent, malformed, replaced --> closed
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
  HANDSHAKE_FRAME_BYTES_MAX,
  HANDSHAKE_TIME_LIMIT_MS,
  HELD_UP_MS,
  queuedBytesMax,
  REPLY_BYTES_PAUSE,
  RESUME_CHECK_MS,
  SILENT_MAX_MS,
} from './limits.js';
import {
  appendClosing,
  appendGetReply,
  appendPutReply,
  appendWhole,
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
  type KeysExpected,
  messageName,
  PING,
  PONG,
  PUT,
  PUT_COMPARED,
  PUT_HINTED,
  PUT_TOGETHER,
  PutFields,
  PutHintedFields,
  QUERY,
  readClosing,
  saysMisfit,
  TOGETHER_COUNT_BYTES,
} from './messages.js';
import { expectRowKeys, RowGroupFields } from './row-group.js';
import { hearNews, partyOf, type WireOptions } from './wire-options.js';

/** The reason for a link that was closed to make room. The other end may be a good node, and will dial again. */
export const TOO_MANY_HANDSHAKES = 'too many handshakes at once';

/** Where a request came from, and where the reply goes. Replies to a closed link are ignored. */
export interface Inbound {
  readonly peerId: NodeId;
  readonly remoteAddress: string;
  replyPut(requestId: number, status: number): void;
  /** `object[0 .. objectLength)` is copied. Undefined, with `same` false: nothing is held. */
  replyGet(requestId: number, same: boolean, object: Buffer | undefined, objectLength: number): void;
  /** Answers a forwarded operation or a question. `body` is copied. */
  replyForward(requestId: number, body: Buffer): void;
  /** Says that a request could not be served and has not taken effect. */
  decline(requestId: number): void;
}

/** Handles the requests of other nodes. Each needs one reply, at any time and in any order. */
export interface PeerRequests {
  /** Is told the keys of requests that arrived together. */
  readonly ahead: KeysExpected;
  /**
   * `object` is valid, and may be used only during the call. `compares`: the answer also says whether this node holds
   * anything that the object does not include.
   */
  /** For a put of keys that the peer leads: whether others may lead them by now. It is told so. */
  refusesLead(from: Inbound, requestId: number): boolean;
  put(from: Inbound, requestId: number, address: Address, durability: number, object: Buffer, compares: boolean): void;
  /** As `put`. This node stands in for `target`. */
  putHinted(
    from: Inbound,
    requestId: number,
    target: NodeId,
    address: Address,
    durability: number,
    object: Buffer,
  ): void;
  /** As `put`, for several keys in one step. If there is a `target`, this node stands in for it. */
  putTogether(from: Inbound, requestId: number, target: NodeId | undefined, rows: RowGroup, durability: number): void;
  get(from: Inbound, requestId: number, address: Address, fingerprint: number): void;
  /** `body` may be used only during the call. */
  forward(from: Inbound, requestId: number, body: Buffer): void;
  /** As `forward`, for `count` requests, whose ids follow each other. */
  forwardTogether(from: Inbound, firstId: number, count: number, body: Buffer): void;
  /** `body` may be used only during the call. */
  query(from: Inbound, requestId: number, body: Buffer): void;
}

/** The service that owns the links. */
export interface InboundOwner {
  /** Whether this stranger, the newest, may try a handshake. Another one may be closed for it. */
  admits(newest: InboundLink): boolean;
  /** Whether this process has just been stopped for longer than a peer waits for an answer, or `waitsMs` for any sign of life. */
  stoodStill(nowUs: number, waitsMs: number): boolean;
  authenticated(link: InboundLink, identity: PeerIdentity): void;
  /** Called exactly once, and last. */
  closed(link: InboundLink, reason: string): void;
}

export class InboundLink implements LinkEvents, FrameHandler, Inbound {
  /** Undefined until the handshake is done. */
  identity: PeerIdentity | undefined;
  /** The id that the other end claims. Nothing proves it. */
  claimedId: NodeId | undefined;
  /** Whether a complete frame of a handshake has arrived, valid or not. */
  hasSpoken = false;
  /** Whether the operator should know why the link ended: the other side broke a rule, or has another configuration. */
  remarkable = false;
  private readonly writer: BatchedWriter;
  private readonly decoder: FrameDecoder;
  private readonly handshake: ListeningHandshake;
  private readonly queuedMax: number;
  private readonly putFields = new PutFields();
  private readonly putHintedFields = new PutHintedFields();
  private readonly getFields = new GetFields();
  private readonly partitionCount: number;
  private receivedUs: number;
  /** For how long the peer waits for this node while it is silent. */
  private waitsMs = SILENT_MAX_MS;
  private heardSinceReady = false;
  /** Until this time, arriving operations may be older than their sender waits. */
  private heldUpUntilUs = 0;
  private nextRequestId = FIRST_REQUEST_ID;
  private open = true;
  private paused = false;

  constructor(
    private readonly world: Pick<World, 'clock' | 'timers' | 'random' | 'log'>,
    private readonly options: WireOptions,
    private readonly requests: PeerRequests,
    private readonly owner: InboundOwner,
    private readonly link: Link,
  ) {
    this.receivedUs = world.clock.monotonicUs();
    this.partitionCount = options.partitionCount;
    this.queuedMax = queuedBytesMax(options.frameBytesMax);
    this.decoder = new FrameDecoder(this, HANDSHAKE_FRAME_BYTES_MAX);
    this.handshake = new ListeningHandshake(partyOf(options), world.random.bytes(NONCE_BYTES));
    this.writer = new BatchedWriter(world.timers, link, (bytes) => this.holdBack(bytes));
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
    if (!this.owner.admits(this)) this.makeRoom();
  }

  /** Closes the link, because there are too many strangers. */
  makeRoom(): void {
    this.remarkable = true;
    this.close('busy', TOO_MANY_HANDSHAKES);
  }

  received(chunk: Buffer): void {
    if (!this.open) return;
    if (this.identity !== undefined) {
      const nowUs = this.world.clock.monotonicUs();
      if (nowUs - this.receivedUs > this.options.tombstoneGraceMs * 1000) {
        this.close('late', 'deletions were forgotten while this was on its way');
        return;
      }
      if (!this.heardSinceReady) this.heardFirst(nowUs);
      this.receivedUs = nowUs;
      if (this.closeIfStoodStill(this.receivedUs)) return;
    }
    const fault = this.decoder.feed(chunk);
    if (fault === undefined) return;
    this.remarkable = true;
    if (this.identity === undefined) this.drop(fault);
    else this.close('malformed', fault);
  }

  closed(reason: string): void {
    this.open = false;
    this.writer.stop();
    this.owner.closed(this, reason);
  }

  frame(kind: number, requestId: number, bytes: Buffer, start: number, end: number): string | undefined {
    if (!this.open) return 'the link is closed';
    if (this.identity === undefined || kind < PUT) return this.control(kind, requestId, bytes, start, end);
    if (requestId !== this.nextRequestId) return `request ${requestId} came where ${this.nextRequestId} is due`;
    this.nextRequestId = (requestId + 1) >>> 0;
    switch (kind) {
      case PUT:
      case PUT_COMPARED: {
        const fields = this.putFields;
        const fault = fields.read(bytes, start, end, this.partitionCount);
        if (fault !== undefined) return fault;
        const { address, durability, object } = fields;
        if (fields.isAsLead && this.requests.refusesLead(this, requestId)) return undefined;
        this.requests.put(this, requestId, address, durability, object, kind === PUT_COMPARED);
        fields.clear();
        return undefined;
      }
      case GET: {
        const fields = this.getFields;
        const fault = fields.read(bytes, start, end, this.partitionCount);
        if (fault !== undefined) return fault;
        this.requests.get(this, requestId, fields.address, fields.fingerprint);
        return undefined;
      }
      case PUT_HINTED: {
        const fields = this.putHintedFields;
        const fault = fields.read(bytes, start, end, this.partitionCount);
        if (fault !== undefined) return fault;
        const { address, durability, object } = fields.put;
        if (fields.put.isAsLead && this.requests.refusesLead(this, requestId)) return undefined;
        this.requests.putHinted(this, requestId, fields.target, address, durability, object);
        fields.put.clear();
        return undefined;
      }
      case PUT_TOGETHER: {
        const fields = new RowGroupFields();
        const fault = fields.read(bytes, start, end, this.partitionCount);
        if (fault !== undefined) return fault;
        if (fields.isAsLead && this.requests.refusesLead(this, requestId)) return undefined;
        this.requests.putTogether(this, requestId, fields.target, fields, fields.durability);
        return undefined;
      }
      case FORWARD:
        if (this.receivedUs < this.heldUpUntilUs) this.decline(requestId);
        else this.requests.forward(this, requestId, bytes.subarray(start, end));
        return undefined;
      case FORWARD_TOGETHER:
        return this.forwardTogether(requestId, bytes, start, end);
      case QUERY:
        this.requests.query(this, requestId, bytes.subarray(start, end));
        return undefined;
      default:
        return `${messageName(kind)} is not a request`;
    }
  }

  private forwardTogether(firstId: number, bytes: Buffer, start: number, end: number): string | undefined {
    const operationsAt = start + TOGETHER_COUNT_BYTES;
    const count = end < operationsAt ? 0 : readU16(bytes, start);
    // Else a few bytes would ask for many replies.
    if (count === 0 || count > end - operationsAt) return 'FORWARD_TOGETHER is cut off';
    this.nextRequestId = (firstId + count) >>> 0;
    if (this.receivedUs < this.heldUpUntilUs) for (let at = 0; at < count; at++) this.decline((firstId + at) >>> 0);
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
    if (!this.open) return;
    appendPutReply(this.writer.out, requestId, status);
    this.writer.appended();
  }

  replyGet(requestId: number, same: boolean, object: Buffer | undefined, objectLength: number): void {
    if (!this.open || this.tooLong(requestId, objectLength + 1)) return;
    appendGetReply(this.writer.out, requestId, same, object, objectLength);
    this.writer.appended();
  }

  replyForward(requestId: number, body: Buffer): void {
    if (!this.open || this.tooLong(requestId, body.length)) return;
    appendWhole(this.writer.out, FORWARD_REPLY, requestId, body);
    this.writer.appended();
  }

  decline(requestId: number): void {
    if (!this.open) return;
    appendWhole(this.writer.out, DECLINED, requestId, undefined);
    this.writer.appended();
  }

  /**
   * A peer sends a stamp as soon as its link stands, which gives the usual delay for everything that it forwards
   * (`forward-stamp.ts`). If the stamp took long, the network held it up. Operations behind it may have been run
   * elsewhere meanwhile.
   */
  private heardFirst(nowUs: number): void {
    this.heardSinceReady = true;
    if (nowUs - this.receivedUs >= SILENT_MAX_MS * 1000) this.heldUpUntilUs = nowUs + HELD_UP_MS * 1000;
  }

  /** Closes the link if the handshake takes too long, or if the other end is silent for too long. */
  check(nowUs: number): void {
    if (this.closeIfStoodStill(nowUs)) return;
    // During the handshake bytes are no sign of life: the time limit is for all of it.
    const limitMs =
      this.identity === undefined ? HANDSHAKE_TIME_LIMIT_MS : acceptedSilentMaxMs(this.options.peerTimeoutMs);
    if (nowUs - this.receivedUs < limitMs * 1000) return;
    this.close('late', this.identity === undefined ? `no handshake within ${limitMs} ms` : `silent for ${limitMs} ms`);
  }

  /**
   * A process that was stopped for a while finds requests that its peers have given up. They have run their forwarded
   * operations elsewhere, so running them now could undo later writes.
   */
  private closeIfStoodStill(nowUs: number): boolean {
    if (this.identity === undefined || !this.owner.stoodStill(nowUs, this.waitsMs)) return false;
    this.close('late', 'this node stood still for longer than requests wait');
    return true;
  }

  /** Tells the peer the reason, if possible, and closes the link. `closed` follows. */
  close(reason: ClosingReason, text: string): void {
    if (!this.open) return;
    if (reason !== 'overflow') {
      appendClosing(this.writer.out, reason, text);
      this.writer.flush();
    }
    this.drop(text);
  }

  private drop(reason: string): void {
    if (!this.open) return;
    this.open = false;
    this.writer.stop();
    this.link.close(reason);
  }

  private control(kind: number, requestId: number, bytes: Buffer, start: number, end: number): string | undefined {
    if (kind === CLOSING) {
      this.remarkable = saysMisfit(bytes, start, end);
      this.drop(`closed by the peer (${readClosing(bytes, start, end)})`);
      return undefined;
    }
    if (this.identity !== undefined) {
      if (kind !== PING) return `${messageName(kind)} is not a request`;
      appendWhole(this.writer.out, PONG, requestId, undefined);
      this.writer.appended();
      return undefined;
    }
    this.hasSpoken = true;
    if (kind === HELLO) this.claimedId = greetingNodeId(bytes.subarray(start, end));
    const step = this.handshake.receive(kind, bytes.subarray(start, end));
    if (step.step === 'refuse') {
      this.remarkable = true;
      if (step.tell) this.close(step.reason, step.text);
      else this.drop(step.text);
      return undefined;
    }
    if (step.body !== undefined) {
      appendWhole(this.writer.out, step.kind, 0, step.body);
      this.writer.flush();
    }
    if (step.step === 'ready') {
      this.identity = step.identity;
      this.receivedUs = this.world.clock.monotonicUs();
      this.decoder.frameBytesMax = this.options.frameBytesMax;
      this.waitsMs = hearNews(this.options, step.news);
      this.owner.authenticated(this, step.identity);
    }
    return undefined;
  }

  private tooLong(requestId: number, bodyBytes: number): boolean {
    if (bodyBytes + FRAME_HEADER_BYTES <= this.options.frameBytesMax) return false;
    this.world.log.warn({ peer: this.remoteAddress, bodyBytes }, 'a reply is too long for a frame');
    this.decline(requestId);
    return true;
  }

  /** If a peer does not read its replies, no more of its requests are read. Beyond a limit the link is closed. */
  private holdBack(queuedBytes: number): void {
    if (queuedBytes > this.queuedMax) {
      this.close('overflow', `the peer does not read: ${queuedBytes} bytes wait to be sent`);
    } else if (queuedBytes > REPLY_BYTES_PAUSE && !this.paused) {
      this.paused = true;
      this.link.pause();
      this.resumeWhenDrained();
    }
  }

  private resumeWhenDrained(): void {
    this.world.timers.after(RESUME_CHECK_MS, () => {
      if (!this.open) return;
      if (this.link.queuedBytes() > REPLY_BYTES_PAUSE / 2) {
        this.resumeWhenDrained();
        return;
      }
      this.paused = false;
      this.receivedUs = this.world.clock.monotonicUs();
      this.link.resume();
    });
  }
}
