/** HOT PATH. */
import { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { TLSSocket } from 'node:tls';
import type { Session } from '../../../cluster/routing/session.js';
import { receiveFrom } from '../../../cluster/wire/shared-reads.js';
import type { Login } from '../../acl/login.js';
import type { ReplyBuffer } from '../../protocol/resp/reply-buffer.js';
import { endpointText } from '../endpoint.js';
import { formatClientInfo } from './client-info.js';
import { ClientState } from './client-state.js';
import type { Caller } from './job-context.js';
import type { QueueContext } from './queue-context.js';
import { ReplyQueue, type ReplySlot } from './reply-queue.js';
import { RequestQueue } from './request-queue.js';

/** A socket, or an in-process stream that carries the addresses of the client it represents. */
export type ClientSocket = Duplex & Pick<Socket, 'remoteAddress' | 'remotePort' | 'localAddress' | 'localPort'>;

/** Executes client requests. */
export interface RequestHandler {
  /** Records command durations. */
  readonly times: QueueContext['timings'];
  /** Creates the cluster session for a new connection. */
  openSession(): Session;
  /** Creates the initial login state of a new connection. */
  openLogin(): Login;
  /** Returns the encoded error reply if clients from this address are rejected, otherwise undefined. */
  rejectionFor(remoteAddress: string | undefined): string | undefined;
  /**
   * Executes one request: opens a reply slot, writes the reply and completes the slot, possibly asynchronously. `args`
   * is never empty. A nested command passes the `slot` to reply into, and its `caller`.
   */
  dispatch(connection: ClientConnection, args: Buffer[], slot?: ReplySlot, caller?: Caller): void;
}

/** State shared by all connections of a server. */
export interface ConnectionContext extends QueueContext {
  readonly handler: RequestHandler;
  /** Called once per connection, when it stops accepting requests. Its socket is closed or closing. */
  onDisconnected(connection: ClientConnection, reason: string): void;
  /** Called once per connection, after `onDisconnected`, when its socket has closed. */
  onSocketClosed(connection: ClientConnection): void;
}

/**
 * One client connection. Replies are sent in request order, with one write per tick. Reading pauses when too many
 * replies are pending, and the client is disconnected beyond the hard output limit.
 */
export class ClientConnection extends ClientState {
  readonly address: string;
  readonly localAddress: string;
  /** Whether the connection uses TLS. */
  readonly isSecure: boolean;
  readonly createdUs: number;
  lastInteractionUs: number;
  lastReplyUs = 0;

  bytesIn = 0;
  commandCount = 0;

  readonly requests: RequestQueue;
  readonly replies: ReplyQueue;
  /** The output buffer. Only reply slots may use it. */
  readonly out: ReplyBuffer;

  #isClosing = false;
  #disconnected = false;
  #isSocketClosed = false;

  constructor(
    readonly id: number,
    private readonly socket: ClientSocket,
    readonly context: ConnectionContext,
    /** The Unix socket path, if the client connected through one. */
    readonly path?: string,
  ) {
    super(context.handler.openSession(), context.handler.openLogin());
    // As in Redis, the address of a Unix socket client is `path:0`.
    const local = path && `${path}:0`;
    this.address = local ?? endpointText(socket.remoteAddress, socket.remotePort);
    this.localAddress = local ?? endpointText(socket.localAddress, socket.localPort);
    this.isSecure = socket instanceof TLSSocket;
    this.createdUs = context.clock.monotonicUs();
    this.lastInteractionUs = this.createdUs;
    this.replies = new ReplyQueue(this, socket, context);
    this.out = this.replies.out;
    this.requests = new RequestQueue(this, socket, context);
    receiveFrom(socket, this.requests);
    socket.on('end', () => this.requests.ended());
    socket.on('error', (error) => this.requests.outlivesSocket() || this.close(error.message));
    socket.on('close', () => {
      this.#isSocketClosed = true;
      if (this.#disconnected) context.onSocketClosed(this);
      else if (!this.requests.outlivesSocket()) this.#markDisconnected('it closed the connection');
    });
  }

  /** Whether the client uses TCP, rather than a Unix socket or an in-process stream. */
  get isOnNetwork(): boolean {
    return this.socket instanceof Socket && this.socket.remoteAddress !== undefined;
  }

  /** Number of commands awaiting a reply. */
  get outstanding(): number {
    return this.replies.count;
  }

  /** Reply bytes not yet accepted by the kernel. */
  get queuedBytes(): number {
    return this.replies.bytes;
  }

  /** Buffered request bytes. */
  get requestBytes(): number {
    return this.requests.bytes;
  }

  /** Whether reading from the client is paused. */
  get isHeld(): boolean {
    return this.requests.isHeld;
  }

  /** Whether the server is waiting for the client: no request is in progress or held back. */
  get isIdle(): boolean {
    return this.outstanding === 0 && !this.requests.isHeld;
  }

  /** Whether replies can no longer be delivered. */
  get isDisconnected(): boolean {
    return this.#disconnected;
  }

  /** Whether a read would be wasted, because its client has gone. */
  get discardsReplies(): boolean {
    return this.#disconnected || this.requests.hasOutlivedSocket;
  }

  /**
   * Whether the connection has stopped accepting requests, because it is closed or will close after its pending
   * replies.
   */
  get isClosed(): boolean {
    return this.#isClosing || this.#disconnected;
  }

  /** How long the client has left pending replies unread, in µs. */
  stalledUs(nowUs: number): number {
    // Replicas are exempt, because they read nothing while loading the RDB file.
    return this.replica === undefined && (this.requests.isHeld || this.#isClosing) ? this.replies.stalledUs(nowUs) : 0;
  }

  /** Returns the client's line in `CLIENT LIST`. */
  describe(nowUs: number): string {
    return formatClientInfo(this, nowUs);
  }

  /** Stops accepting requests, and closes once all pending replies have been sent. */
  closeAfterReplies(): void {
    // A blocked command or a replication stream may never finish, so close immediately.
    if (this.block?.onUnblocked !== undefined || this.replica !== undefined) {
      this.close('it was blocked or replicating');
      return;
    }
    this.requests.stop();
    this.#isClosing = true;
    if (this.closingNotice !== undefined) this.block?.drop?.();
    this.replies.flushSoon();
  }

  /** Closes a healthy connection: immediately, unless its client has asked for a closing notice. */
  dismiss(reason: string): void {
    if (this.closingNotice === undefined) this.close(reason);
    else this.closeAfterReplies();
  }

  /** Closes immediately, dropping unsent replies. */
  close(reason: string): void {
    this.socket.destroy();
    this.#markDisconnected(reason);
  }

  /** This method and those below are for the request and reply queues only. */
  dispatch(args: Buffer[], slot?: ReplySlot, caller?: Caller): void {
    this.context.handler.dispatch(this, args, slot, caller);
  }

  /** Replies with a protocol error and closes the connection. */
  refuse(text: string): void {
    const slot = this.replies.open();
    slot.out.error(text, 'latin1');
    slot.complete();
    this.closeAfterReplies();
  }

  /** Continues work that was waiting for output to drain: streamed replies, paused reads or a pending close. */
  checkEmpty(): void {
    this.transaction?.copyArguments();
    if (this.onSent !== undefined) this.#notifySent();
    this.requests.resumeReading();
    if (this.#isClosing && this.replies.count === 0 && this.queuedBytes === 0) this.#end();
  }

  /**
   * Half-closes the socket, and keeps discarding input: closing with unread bytes would make the kernel drop the last
   * reply.
   */
  #end(): void {
    if (this.closingNotice !== undefined && this.socket.writable) this.socket.write(this.closingNotice);
    this.socket.end();
    this.socket.resume();
    this.#markDisconnected('it was closed after its last reply');
  }

  #markDisconnected(reason: string): void {
    if (this.#disconnected) return;
    this.#disconnected = true;
    this.replies.abandon();
    this.requests.onDisconnected();
    this.block?.abandon?.();
    this.subscriptions?.end();
    this.tracker?.end();
    this.releaseWatches();
    this.#notifySent();
    this.context.onDisconnected(this, reason);
    if (this.#isSocketClosed) this.context.onSocketClosed(this);
  }

  #notifySent(): void {
    const { onSent } = this;
    this.onSent = undefined;
    onSent?.();
  }
}
