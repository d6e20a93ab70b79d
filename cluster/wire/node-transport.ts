/** HOT PATH (`write`). The TCP transport, including the parts shared with the TLS transport. */
import { once } from 'node:events';
import net from 'node:net';
import type { Link, LinkEvents, Listener, PeerAddress, Transport } from '../ports/transport.js';
import { DirectWrites } from './direct-writes.js';
import { TimedLookup } from './node-lookup.js';
import { connectShared, readingShared, receiveFrom } from './shared-reads.js';

const BACKLOG = 128;
/**
 * A socket joins its waiting writes into one, and counts all of it until the last byte is sent. Giving it about this
 * much at a time keeps `queuedBytes` accurate. It must exceed the socket's high-water mark, so that 'drain' follows.
 */
const SOCKET_BYTES_MAX = 1024 * 1024;

/** A link over a socket: TCP, or TLS on top of it. */
export class SocketLink implements Link {
  /** Why the link is being closed. The first reason counts. */
  #reason: string | undefined;
  /** The reason if the other side has ended the connection. */
  endText = 'the other end closed the connection';
  /** Writes that wait for the socket to drain. */
  readonly #waiting: Buffer[] = [];
  #waitingBytes = 0;
  readonly #direct: DirectWrites;

  constructor(
    private readonly socket: net.Socket,
    readonly remoteAddress: string,
    private readonly lookup?: TimedLookup,
    private readonly formatError = errorText,
  ) {
    this.#direct = new DirectWrites(socket);
    socket.on('drain', () => this.#writeWaiting());
  }

  get lookupUs(): number {
    return this.lookup?.elapsedUs ?? 0;
  }

  /** Reports the end of the socket to `events`, once. */
  watch(events: LinkEvents): void {
    const { socket } = this;
    socket.on('error', (error: NodeJS.ErrnoException) => {
      this.#reason ??= this.formatError(error);
    });
    socket.on('close', () => events.closed(this.#reason ?? this.endText));
  }

  /** Calls `callback` once, when the socket is closed. */
  onClosed(callback: () => void): void {
    this.socket.once('close', callback);
  }

  write(bytes: Buffer): boolean {
    const { socket } = this;
    if (socket.destroyed || socket.writableEnded) return true;
    if (this.#waiting.length > 0 || socket.writableLength >= SOCKET_BYTES_MAX) {
      this.#waiting.push(bytes);
      this.#waitingBytes += bytes.length;
      return false;
    }
    const sent = this.#direct.write(bytes);
    if (sent === bytes.length) return true;
    socket.write(bytes.subarray(sent));
    // Node writes at once. If nothing is queued, the kernel has copied everything.
    return socket.writableLength === 0;
  }

  queuedBytes(): number {
    return this.socket.writableLength + this.#waitingBytes;
  }

  pause(): void {
    this.socket.pause();
  }

  resume(): void {
    this.socket.resume();
  }

  close(reason: string): void {
    this.#reason ??= reason;
    const { socket } = this;
    if (!('encrypted' in socket) || socket.writableLength === 0) {
      socket.destroy();
      return;
    }
    // Node holds a TLS write until the previous one completes, a tick later. It may carry the reason for closing.
    socket.removeAllListeners('data').end();
    setImmediate(() => socket.destroy());
  }

  #writeWaiting(): void {
    const { socket } = this;
    let count = 0;
    socket.cork();
    while (count < this.#waiting.length && socket.writableLength < SOCKET_BYTES_MAX) {
      const bytes = this.#waiting[count++];
      this.#waitingBytes -= bytes.length;
      socket.write(bytes);
    }
    this.#waiting.splice(0, count);
    socket.uncork();
  }
}

function errorText(error: NodeJS.ErrnoException): string {
  return error.code === undefined ? error.message : `${error.code}: ${error.message}`;
}

/** Starts a connection without TLS. */
export function dialPlain({ host, port }: PeerAddress, events: LinkEvents): SocketLink {
  const lookup = new TimedLookup();
  const socket = connectShared({ host, port, lookup: lookup.run, noDelay: true }, events);
  const link = new SocketLink(socket, `${host}:${port}`, lookup);
  link.watch(events);
  socket.once('connect', () => events.opened());
  return link;
}

/** Wraps a plaintext connection that was accepted in the current tick. */
export function acceptPlain(accepted: net.Socket, accept: (link: Link) => LinkEvents): SocketLink {
  return acceptSocket(readingShared(accepted, false).resume(), accept);
}

/** Makes a link from a connection whose first bytes were already checked, or from TLS on top of one. */
export function acceptSocket(socket: net.Socket, accept: (link: Link) => LinkEvents): SocketLink {
  const link = linkOver(socket);
  const events = accept(link);
  link.watch(events);
  receiveFrom(socket, events);
  events.opened();
  return link;
}

function linkOver(socket: net.Socket): SocketLink {
  return new SocketLink(socket, `${socket.remoteAddress ?? 'unknown'}:${socket.remotePort ?? 0}`);
}

/** Listens and calls `onConnection` for each connection. Rejects if the address cannot be bound. */
export async function listenOn(
  { host, port }: PeerAddress,
  onConnection: (socket: net.Socket) => void,
): Promise<Listener> {
  const server = net.createServer({ noDelay: true }, onConnection);
  server.listen({ host, port, backlog: BACKLOG });
  await once(server, 'listening');
  // Later errors, such as too many open files, are transient and do not affect existing links.
  server.on('error', () => undefined);
  const address = server.address();
  if (address === null || typeof address === 'string') throw new Error('a TCP listener has no port');
  return { port: address.port, close: () => void server.close() };
}

export const nodeTransport: Transport = {
  dial: dialPlain,
  listen: (address, accept) => listenOn(address, (socket) => void acceptPlain(socket, accept)),
};
