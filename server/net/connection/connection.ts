/** HOT PATH. */
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { TLSSocket } from 'node:tls';
import type { Session } from '../../../cluster/routing/session.js';
import type { Login } from '../../acl/login.js';
import type { ReplyBuffer } from '../../protocol/resp/reply-buffer.js';
import { clientLine } from './client-line.js';
import { ClientState } from './client-state.js';
import { endpointText } from './endpoint.js';
import type { LineContext } from './line-context.js';
import { ReplyLine, type ReplySlot } from './reply-line.js';
import { RequestLine } from './request-line.js';

/** A socket, or a stream inside this process that says whom it stands for. */
export type ClientSocket = Duplex & Pick<Socket, 'remoteAddress' | 'remotePort' | 'localAddress' | 'localPort'>;

/** Answers requests. */
export interface RequestHandler {
  /** Is told how long each command took. */
  readonly times: LineContext['times'];
  /** The session with the cluster for a new connection. */
  openSession(): Session;
  /** The login of a new connection. */
  openLogin(): Login;
  /** The complete reply for a client that is turned away because of its address. Undefined if it is served. */
  doorFault(remoteAddress: string | undefined): string | undefined;
  /**
   * Answers one request: opens a slot, writes the reply and completes it, now or later. `args` has at least one
   * element. `slot`: for the reply of a command that belongs to another one.
   */
  dispatch(connection: ClientConnection, args: Buffer[], slot?: ReplySlot): void;
}

/** What all connections of a server share. */
export interface ConnectionContext extends LineContext {
  readonly handler: RequestHandler;
  /** Called once for each connection, when it takes no more requests. Its socket is closed, or will be. */
  gone(connection: ClientConnection, reason: string): void;
  /** Called once for each connection after `gone`, when its socket is closed. */
  released(connection: ClientConnection): void;
}

/**
 * One client: its requests, and its replies in the order of the requests, with one write in each turn. If
 * too many replies wait, its requests are left in the socket. Beyond the hard limit it is disconnected.
 */
export class ClientConnection extends ClientState {
  readonly address: string;
  readonly localAddress: string;
  /** Whether it came over TLS. */
  readonly isSecure: boolean;
  readonly createdUs: number;
  lastInteractionUs: number;
  answeredUs = 0;

  bytesIn = 0;
  commandCount = 0;

  /** What it sends, in its order. */
  readonly requests: RequestLine;
  /** What it is answered, in the same order. */
  readonly replies: ReplyLine;
  /** The buffer for the next reply. Only for slots. */
  readonly out: ReplyBuffer;

  private isClosing = false;
  private isGone = false;

  constructor(
    readonly id: number,
    private readonly socket: ClientSocket,
    readonly context: ConnectionContext,
    /** The Unix socket through which it came, if it did. */
    readonly path?: string,
  ) {
    super(context.handler.openSession(), context.handler.openLogin());
    // As in Redis.
    const local = path && `${path}:0`;
    this.address = local ?? endpointText(socket.remoteAddress, socket.remotePort);
    this.localAddress = local ?? endpointText(socket.localAddress, socket.localPort);
    this.isSecure = socket instanceof TLSSocket;
    this.createdUs = context.clock.monotonicUs();
    this.lastInteractionUs = this.createdUs;
    this.replies = new ReplyLine(this, socket, context);
    this.out = this.replies.out;
    this.requests = new RequestLine(this, socket, context);
    socket.on('data', (chunk: Buffer) => this.requests.received(chunk));
    socket.on('end', () => this.requests.ended());
    socket.on('error', (error) => this.close(error.message));
    socket.on('close', () => {
      this.leave('it closed the connection');
      context.released(this);
    });
  }

  /** Commands that are not answered yet. */
  get outstanding(): number {
    return this.replies.count;
  }

  /** Bytes of replies that the kernel has not taken. */
  get queuedBytes(): number {
    return this.replies.bytes;
  }

  /** Bytes of requests that are kept. */
  get requestBytes(): number {
    return this.requests.bytes;
  }

  /** True while its requests are left in the socket. */
  get isHeld(): boolean {
    return this.requests.isHeld;
  }

  /** Whether it is the client's turn: all its requests are answered, and none is being read or waiting. */
  get isAwaited(): boolean {
    return this.outstanding === 0 && !this.requests.isHeld;
  }

  /** Whether nobody receives its replies any more. */
  get hasGone(): boolean {
    return this.isGone;
  }

  /** Whether it takes no more requests, because it was closed or will be after its last replies. */
  get isClosed(): boolean {
    return this.isClosing || this.isGone;
  }

  /** How long the client has read nothing although replies wait for it, in µs. */
  stalledUs(nowUs: number): number {
    // A replica that loads its file reads nothing.
    return this.replica === undefined && (this.requests.isHeld || this.isClosing) ? this.replies.stalledUs(nowUs) : 0;
  }

  /** Its line in `CLIENT LIST`. */
  describe(nowUs: number): string {
    return clientLine(this, nowUs);
  }

  /** Takes no more requests. Closes when all earlier ones are answered and the replies are sent. */
  closeAfterReplies(): void {
    // What its command waits for may never come.
    if (this.block?.ended !== undefined || this.replica !== undefined) {
      this.close('it waited for something');
      return;
    }
    this.requests.stop();
    this.isClosing = true;
    this.replies.flushSoon();
  }

  /** Closes at once. Replies that were not sent are lost. */
  close(reason: string): void {
    this.socket.destroy();
    this.leave(reason);
  }

  /** This and everything below is only for the line of requests. */
  dispatch(args: Buffer[], slot?: ReplySlot): void {
    this.context.handler.dispatch(this, args, slot);
  }

  /** Answers bytes that are no request with an error, and takes no more from this client. */
  refuse(text: string): void {
    const slot = this.replies.open();
    slot.out.error(text, 'latin1');
    slot.complete();
    this.closeAfterReplies();
  }

  /** Checks what is possible now that bytes were sent. */
  settle(): void {
    this.transaction?.keep();
    if (this.whenSent !== undefined) this.tellSent();
    this.requests.readOn();
    if (this.isClosing && this.replies.count === 0 && this.queuedBytes === 0) this.end();
  }

  /**
   * Ends the connection, but still reads and ignores what arrives: with unread bytes the kernel would drop our last
   * reply when the socket closes.
   */
  private end(): void {
    this.socket.end();
    this.socket.resume();
    this.leave('it was told goodbye');
  }

  private leave(reason: string): void {
    if (this.isGone) return;
    this.isGone = true;
    this.replies.abandon();
    this.requests.leave();
    this.block?.abandon?.();
    this.subscriptions?.end();
    this.tracker?.end();
    this.tellSent();
    this.context.gone(this, reason);
  }

  private tellSent(): void {
    const { whenSent } = this;
    this.whenSent = undefined;
    whenSent?.();
  }
}
