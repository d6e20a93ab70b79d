/**
 * HOT PATH (`received`, `frame`). The lifecycle of one outbound link: handshake, frames and heartbeats.
 *
 * ```
 *   dialling --opened--> shaking --READY--> ready
 *       \___________________\________________\____ refused, late, silent, malformed, reset --> closed
 * ```
 */

import type { Link, LinkEvents, PeerAddress } from '../ports/transport.js';
import type { World } from '../ports/world.js';
import type { NodeId } from '../ring/ring.js';
import { BatchedWriter } from './batched-writer.js';
import { FrameDecoder, type FrameHandler } from './frames.js';
import { DiallingHandshake, greetingNodeId, NONCE_BYTES, type PeerIdentity } from './handshake.js';
import { busyTimeoutMs, HANDSHAKE_FRAME_BYTES_MAX, HANDSHAKE_TIME_LIMIT_MS, PING_AFTER_MS, STALLS } from './limits.js';
import { LinkLag, NO_PING } from './link-lag.js';
import {
  appendClosing,
  appendFrame,
  BUSY,
  CHALLENGE,
  CLOSING,
  type ClosingReason,
  HELLO,
  isConfigMismatch,
  NOTICE,
  PING,
  PONG,
  RECEIVING,
  readClosing,
} from './messages.js';
import { QueueLimit } from './queue-limit.js';
import { partyOf, type WireOptions } from './wire-options.js';

/** Receives a connection's events. */
export interface ConnectionOwner {
  /** The handshake is done. Requests may now be appended to `writer`. */
  connected(connection: PeerConnection, identity: PeerIdentity): void;
  /** Handles a reply frame. Returns an error message if it is invalid. */
  replied(kind: number, requestId: number, bytes: Buffer, start: number, end: number): string | undefined;
  /** Called exactly once, as the connection's last event. */
  closed(connection: PeerConnection, reason: string): void;
}

type State = 'dialling' | 'shaking' | 'ready' | 'closed';

/** Matches the error reply that a Redis server sends in response to our greeting. */
const REDIS_REPLY = /^-[A-Z]{3,}/;
const REDIS_REPLY_BYTES = 16;
const PORT_FOR_CLIENTS =
  'it speaks the Redis protocol: this looks like a port for clients, where the port for peers is needed';

/** One for TCP, and two for the peer protocol. */
const HANDSHAKE_ROUND_TRIPS = 3;
const NOT_AWAITED = Number.POSITIVE_INFINITY;

export class PeerConnection implements LinkEvents, FrameHandler {
  readonly writer: BatchedWriter;
  readonly lag = new LinkLag();
  /** When the last bytes arrived, or the link was dialled, in monotonic µs. */
  receivedUs: number;
  /** Whether the link closed because of incompatible configurations, which only an operator can fix. */
  configMismatch = false;
  /** Whether the established link ended without a reason from either node, as when the peer's process dies. */
  wasReset = false;
  /** The node id that the other end claims. Unauthenticated until READY. */
  claimedId: NodeId | undefined;
  /** For how long the peer has announced that it may stall. */
  busyMs = 0;
  readonly #link: Link;
  readonly #decoder: FrameDecoder;
  readonly #handshake: DiallingHandshake;
  readonly #startedUs: number;
  readonly queueLimit: QueueLimit;
  #state: State = 'dialling';
  #identity: PeerIdentity | undefined;
  #pingId = 0;
  /** When this node started waiting for any data from the peer. Request timeouts do not reset it. */
  #awaitedSinceUs = NOT_AWAITED;

  /** Dials immediately. `id` is the expected node, or undefined to accept any node. */
  constructor(
    private readonly world: Pick<World, 'clock' | 'timers' | 'random' | 'transport'>,
    private readonly options: WireOptions,
    id: NodeId | undefined,
    address: PeerAddress,
    private readonly owner: ConnectionOwner,
  ) {
    this.#startedUs = world.clock.monotonicUs();
    this.receivedUs = this.#startedUs;
    this.queueLimit = new QueueLimit(options.frameBytesMax);
    this.#decoder = new FrameDecoder(this, HANDSHAKE_FRAME_BYTES_MAX);
    this.#handshake = new DiallingHandshake(partyOf(options), world.random.bytes(NONCE_BYTES), id);
    this.#link = world.transport.dial(address, this);
    this.writer = new BatchedWriter(world.timers, this.#link, (bytes) => {
      if (bytes > this.queueLimit.bytesMax)
        this.close('overflow', `the peer is not reading: ${bytes} bytes are queued`);
    });
  }

  /** Whether a response is outstanding or the handshake is unfinished. */
  get isWaiting(): boolean {
    return this.#state !== 'ready' || this.lag.pingSentUs !== NO_PING || this.#awaitedSinceUs !== NOT_AWAITED;
  }

  /** Whether requests can be sent. */
  get ready(): boolean {
    return this.#state === 'ready';
  }

  /** Returns the time since dialling, without the name lookup. */
  ageUs(nowUs: number): number {
    return nowUs - this.#startedUs - (this.#link.lookupUs ?? 0);
  }

  opened(): void {
    if (this.#state !== 'dialling') return;
    this.#state = 'shaking';
    this.#send(HELLO, this.#handshake.hello());
  }

  received(chunk: Buffer): void {
    if (this.#state === 'closed') return;
    this.receivedUs = this.world.clock.monotonicUs();
    this.#awaitedSinceUs = NOT_AWAITED;
    const error = this.#decoder.feed(chunk);
    if (error === undefined) return;
    const isRedis = this.#state === 'shaking' && REDIS_REPLY.test(chunk.toString('latin1', 0, REDIS_REPLY_BYTES));
    if (isRedis) this.#drop(PORT_FOR_CLIENTS);
    else this.close('malformed', error);
  }

  closed(reason: string): void {
    this.wasReset = this.#state === 'ready';
    this.#state = 'closed';
    this.writer.stop();
    if (this.#identity !== undefined) this.options.notices?.removeLink(this.#identity, this.writer);
    this.owner.closed(this, reason);
  }

  frame(kind: number, requestId: number, bytes: Buffer, start: number, end: number): string | undefined {
    if (this.#state === 'closed') return 'the link is closed';
    if (kind === CLOSING) {
      this.configMismatch = isConfigMismatch(bytes, start, end);
      this.#drop(`closed by the peer (${readClosing(bytes, start, end)})`);
      return undefined;
    }
    if (this.#identity === undefined) {
      this.#advanceHandshake(kind, bytes.subarray(start, end));
      return undefined;
    }
    if (kind === NOTICE) return this.options.notices?.receive(this.#identity.nodeId, bytes, start, end);
    if (kind === BUSY) this.busyMs = Math.min(requestId, STALLS.msMax);
    if (kind === BUSY || kind === RECEIVING) return undefined;
    return kind === PONG ? this.#onPong(requestId) : this.owner.replied(kind, requestId, bytes, start, end);
  }

  /**
   * Closes the link if the handshake takes too long or the peer is silent. Sends a PING on an idle link.
   * `waitingSinceUs`: when the oldest unanswered request was sent; Infinity if there is none.
   */
  check(nowUs: number, waitingSinceUs: number): void {
    if (this.#state === 'closed') return;
    if (this.#state !== 'ready') {
      if (this.ageUs(nowUs) >= HANDSHAKE_TIME_LIMIT_MS * 1000) {
        this.close('late', `no handshake within ${HANDSHAKE_TIME_LIMIT_MS} ms`);
      }
      return;
    }
    this.#awaitedSinceUs = Math.min(this.#awaitedSinceUs, waitingSinceUs, this.lag.pingSentUs);
    const peerTimeoutMs = busyTimeoutMs(this.options.peerTimeoutMs, this.busyMs);
    const isSilent = nowUs - Math.max(this.receivedUs, this.#awaitedSinceUs) >= peerTimeoutMs * 1000;
    // Require an unanswered PING, the only message that gets an immediate response. A request may be queued behind
    // others, or this node may have stalled since sending it.
    const pingTimedOut = nowUs - this.lag.pingSentUs >= (peerTimeoutMs - PING_AFTER_MS) * 1000;
    if (isSilent && pingTimedOut) {
      this.close('late', `silent for ${peerTimeoutMs} ms`);
    } else if (nowUs - this.receivedUs >= PING_AFTER_MS * 1000) this.ping();
  }

  /** Sends a PING unless one is open. It leaves at once, so that a long tick of this node is not blamed on the peer. */
  ping(): void {
    if (this.lag.pingSentUs !== NO_PING || this.#state !== 'ready') return;
    this.#pingId = (this.#pingId + 1) >>> 0;
    appendFrame(this.writer.out, PING, this.#pingId, undefined);
    this.writer.flush();
    this.lag.pingSentUs = this.world.clock.monotonicUs();
  }

  /** Sends the reason to the peer if possible, and closes the link. `closed` is called afterwards. */
  close(reason: ClosingReason, text: string): void {
    if (this.#state === 'closed') return;
    if (this.#state !== 'dialling' && reason !== 'overflow') {
      appendClosing(this.writer.out, reason, text);
      this.writer.flush();
    }
    this.#drop(text);
  }

  #drop(reason: string): void {
    this.#state = 'closed';
    this.writer.stop();
    this.#link.close(reason);
  }

  #advanceHandshake(kind: number, body: Buffer): void {
    if (kind === CHALLENGE) this.claimedId = greetingNodeId(body);
    const step = this.#handshake.receive(kind, body);
    if (step.step === 'send') {
      this.#send(step.kind, step.body);
    } else if (step.step === 'refuse') {
      this.configMismatch = true;
      if (step.notifyPeer) this.close(step.reason, step.text);
      else this.#drop(step.text);
    } else {
      this.#state = 'ready';
      this.#identity = step.identity;
      this.options.notices?.addLink(step.identity, this.writer);
      this.lag.bound(this.ageUs(this.receivedUs) / HANDSHAKE_ROUND_TRIPS);
      this.#decoder.frameBytesMax = this.options.frameBytesMax;
      this.options.extension?.receive(step.extension);
      this.owner.connected(this, step.identity);
    }
  }

  #onPong(requestId: number): string | undefined {
    if (this.lag.pingSentUs === NO_PING || requestId !== this.#pingId) return `PONG ${requestId} has no matching PING`;
    this.lag.recordPong(this.receivedUs);
    return undefined;
  }

  #send(kind: number, body: Buffer): void {
    appendFrame(this.writer.out, kind, 0, body);
    this.writer.flush();
  }
}
