/**
 * Runs the TLS handshake on incoming connections, with a concurrency limit and a timeout. A silent connection costs
 * only its socket.
 *
 * ```
 *   accepted --first byte is TLS--> handshaking --success--> admitted
 *       |          \                    \__ failed, timed out, oldest at the limit, closed --> rejected
 *       |           \__ not TLS --> admitted as plaintext if the handler allows it, otherwise rejected
 *       \__ timed out, oldest at the limit, closed --> rejected
 * ```
 */
import type { Socket } from 'node:net';
import { createServer, type Server, type TLSSocket } from 'node:tls';
import type { Timer, Timers } from '../../../cluster/ports/timers.js';
import { endpointText } from '../endpoint.js';
import { describeHandshakeError } from './handshake-error.js';
import { type AcceptorLimits, REJECT_LINGER_MS } from './limits.js';
import type { TlsSide } from './tls-setup.js';

/** Receives the outcome of each incoming connection. */
export interface AcceptorHandler {
  /** Receives a connection after its handshake. No application data has been read. */
  admit(socket: TLSSocket): void;
  /** Whether this connection is accepted without TLS. */
  acceptsPlain(socket: Socket): boolean;
  /** Receives a plaintext connection, with its first bytes still unread. */
  admitPlain(socket: Socket): void;
  /** The connection was refused or lost. */
  onRejected(address: string, reason: string): void;
}

/** A connection whose handshake is not done. */
interface Handshake {
  readonly socket: Socket;
  readonly address: string;
  readonly timer: Timer;
  hasStarted: boolean;
  /** Whether Node.js has reported the handshake's outcome. */
  hasOutcome: boolean;
}

const HANDSHAKE_RECORD = 22;
/** A fatal TLS `protocol_version` alert. Both TLS clients and the peer protocol recognize it. */
const PROTOCOL_ALERT = Buffer.from([21, 3, 3, 0, 2, 2, 70]);
/** Node's built-in handshake timeout is set longer than ours, so that ours fires first. */
const BUILTIN_TIMEOUT_FACTOR = 2;

export class TlsAcceptor {
  /** Successful handshakes since the start, or since `reset`. */
  admitted = 0;
  refused = 0;
  readonly #timers: Timers;
  readonly #limits: AcceptorLimits;
  readonly #handshakes = new Map<string, Handshake>();
  readonly #lingering = new Set<Socket>();
  /**
   * Connections that closed during their handshake. Node.js reports each error right afterwards without identifying the
   * connection, so errors are matched by order.
   */
  readonly #closed: { readonly address: string; readonly isReported: boolean }[] = [];
  /** Reasons that wait for their entry in `#closed`. The error for a wrong signature precedes the `close` event. */
  readonly #reasons: string[] = [];
  #server: Server | undefined;
  #handler: AcceptorHandler | undefined;

  constructor(timers: Timers, limits: AcceptorLimits) {
    this.#timers = timers;
    this.#limits = limits;
  }

  /** Connections whose handshake is not done yet. */
  get pending(): number {
    return this.#handshakes.size;
  }

  setHandler(handler: AcceptorHandler): void {
    this.#handler = handler;
  }

  /** Sets the credentials for new handshakes. Running handshakes and open connections keep theirs. */
  configure(side: TlsSide | undefined): void {
    if (side === undefined) {
      this.#server = undefined;
      return;
    }
    const server = createServer({
      ...side.server,
      handshakeTimeout: this.#limits.timeLimitMs * BUILTIN_TIMEOUT_FACTOR,
    });
    server.on('secureConnection', (socket) => this.#onSecure(socket));
    server.on('tlsClientError', (error, socket) => this.#onError(error, socket));
    this.#server = server;
  }

  /** Starts the handshake of a new connection. */
  accept(socket: Socket): void {
    const key = keyOf(socket);
    const address = endpointText(socket.remoteAddress, socket.remotePort);
    if (key === undefined) {
      socket.destroy();
      return;
    }
    if (this.#handshakes.size >= this.#limits.pendingMax) this.#dropOldest();
    const timer = this.#timers.after(this.#limits.timeLimitMs, () => this.#onTimeout(key));
    const handshake = { socket, address, timer, hasStarted: false, hasOutcome: false };
    this.#handshakes.set(key, handshake);
    socket.on('error', () => socket.destroy());
    socket.once('close', () => this.#onClose(key, handshake));
    socket.once('end', () => {
      if (this.#handshakes.get(key) === handshake && !handshake.hasStarted) socket.destroy();
    });
    socket.once('data', (chunk: Buffer) => this.#begin(key, handshake, chunk));
  }

  reset(): void {
    this.admitted = 0;
    this.refused = 0;
  }

  /** Closes all connections whose handshake is not done. */
  close(): void {
    for (const [key, { socket, timer }] of this.#handshakes) {
      timer.stop();
      this.#handshakes.delete(key);
      socket.destroy();
    }
    for (const socket of this.#lingering) socket.destroy();
  }

  #begin(key: string, handshake: Handshake, chunk: Buffer): void {
    if (this.#handshakes.get(key) !== handshake) return;
    const { socket } = handshake;
    // Put the chunk back, so that the TLS layer or the handler reads from the first byte.
    socket.pause();
    socket.unshift(chunk);
    const isTls = chunk[0] === HANDSHAKE_RECORD;
    const server = this.#server;
    if (isTls && server !== undefined) {
      handshake.hasStarted = true;
      server.emit('connection', socket);
    } else if (!isTls && this.#handler?.acceptsPlain(socket) === true) {
      this.#remove(key, handshake);
      this.#handler.admitPlain(socket);
      socket.resume();
    } else {
      this.#reject(key, handshake, isTls ? 'TLS is not enabled here' : 'it does not use TLS');
      this.#sendAlert(socket);
    }
  }

  #onSecure(socket: TLSSocket): void {
    const key = keyOf(socket);
    const handshake = key === undefined ? undefined : this.#handshakes.get(key);
    if (key === undefined || handshake === undefined) {
      socket.destroy();
      return;
    }
    // With `tls-auth-clients optional`, Node admits every client. One that presents an invalid certificate must still
    // be rejected.
    handshake.hasOutcome = true;
    if (!socket.authorized && socket.getPeerX509Certificate() !== undefined) {
      this.#reject(key, handshake, describeHandshakeError(new Error('unauthorized'), socket));
      socket.destroy();
      return;
    }
    this.#remove(key, handshake);
    this.admitted++;
    this.#handler?.admit(socket);
  }

  #onError(error: Error, socket: TLSSocket): void {
    const reason = describeHandshakeError(error, socket);
    const key = keyOf(socket);
    if (key === undefined) {
      this.#reasons.push(reason);
      this.#reportClosed();
      return;
    }
    const handshake = this.#handshakes.get(key);
    if (handshake !== undefined) {
      handshake.hasOutcome = true;
      this.#reject(key, handshake, reason);
    }
    socket.destroy();
  }

  #onClose(key: string, handshake: Handshake): void {
    const { address, hasStarted, hasOutcome } = handshake;
    const isReported = this.#handshakes.get(key) !== handshake;
    if (!isReported) this.#remove(key, handshake);
    if (hasStarted && !hasOutcome) this.#closed.push({ address, isReported });
    else if (!isReported) this.#report(address, 'it closed the connection without sending anything');
    this.#reportClosed();
  }

  #reportClosed(): void {
    if (this.#closed.length === 0 || this.#reasons.length === 0) return;
    const [{ address, isReported }] = this.#closed.splice(0, 1);
    const [reason] = this.#reasons.splice(0, 1);
    if (!isReported) this.#report(address, reason);
  }

  #onTimeout(key: string): void {
    const handshake = this.#handshakes.get(key);
    if (handshake === undefined) return;
    this.#reject(key, handshake, `no handshake within ${this.#limits.timeLimitMs} ms`);
    handshake.socket.destroy();
  }

  #dropOldest(): void {
    for (const [key, handshake] of this.#handshakes) {
      this.#reject(key, handshake, 'too many handshakes at once');
      handshake.socket.destroy();
      return;
    }
  }

  #reject(key: string, handshake: Handshake, reason: string): void {
    this.#remove(key, handshake);
    this.#report(handshake.address, reason);
  }

  #remove(key: string, handshake: Handshake): void {
    handshake.timer.stop();
    this.#handshakes.delete(key);
  }

  #report(address: string, reason: string): void {
    this.refused++;
    this.#handler?.onRejected(address, reason);
  }

  /**
   * Sends a TLS alert to a rejected connection. Drains its input, because closing with unread bytes would make the
   * kernel drop the alert.
   */
  #sendAlert(socket: Socket): void {
    if (this.#lingering.size >= this.#limits.pendingMax) {
      socket.destroy();
      return;
    }
    this.#lingering.add(socket);
    const timer = this.#timers.after(REJECT_LINGER_MS, () => socket.destroy());
    socket.once('close', () => {
      timer.stop();
      this.#lingering.delete(socket);
    });
    socket.on('end', () => socket.destroy());
    socket.on('data', () => undefined);
    socket.end(PROTOCOL_ALERT);
    socket.resume();
  }
}

/**
 * Identifies a connection by its addresses and ports, which a TCP socket shares with its TLS wrapper. Returns undefined
 * once it is closed.
 */
function keyOf({ remoteAddress, remotePort, localAddress, localPort }: Socket): string | undefined {
  if (remoteAddress === undefined) return undefined;
  return `${remoteAddress} ${remotePort} ${localAddress} ${localPort}`;
}
