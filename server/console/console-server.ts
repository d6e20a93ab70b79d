/** The console's HTTP server. It accepts TLS, plaintext or both, matching the client ports. */
import { createServer } from 'node:http';
import type { Socket } from 'node:net';
import { RateLimitedLog } from '../../cluster/wire/rate-limited-log.js';
import type { Server } from '../commands/server.js';
import { OpenPorts } from '../net/connection/open-ports.js';
import type { Adopt } from './in-process-client.js';
import { SOCKET_IDLE_MS, SOCKETS_MAX } from './limits.js';
import { Requests } from './requests.js';

export class ConsoleServer {
  readonly #requests: Requests;
  readonly #ports: OpenPorts;
  readonly #http = createServer({ keepAliveTimeout: SOCKET_IDLE_MS });
  /** Open sockets by remote address and port, least recently used first. */
  readonly #sockets = new Map<string, Socket>();

  private constructor(server: Server, adopt: Adopt) {
    this.#requests = new Requests(server, adopt);
    this.#ports = new OpenPorts(new RateLimitedLog(server.clock, server.log), ' for the console');
    this.#http.setTimeout(SOCKET_IDLE_MS);
    this.#http.on('request', (request, response) => {
      this.#touch(keyOf(request.socket));
      void this.#requests.serve(request, response);
    });
  }

  /** Listens on `console-port`. Rejects with `ListenError`. */
  static async open(server: Server, adopt: Adopt): Promise<ConsoleServer> {
    const { bind, consolePort, tcpBacklog, port, tlsPort } = server.config;
    const opened = new ConsoleServer(server, adopt);
    const admit = (socket: Socket): void => {
      opened.#http.emit('connection', socket);
      socket.resume();
    };
    const acceptor = server.security.console;
    acceptor.setHandler({
      admit,
      acceptsPlain: () => port !== 0,
      admitPlain: admit,
      onRejected: (address, reason) => server.log.debug({ address, reason }, 'rejected a console connection'),
    });
    await opened.#ports.listen({ bind, port: consolePort, backlog: tcpBacklog }, (socket) => {
      opened.#track(socket);
      if (tlsPort === 0) admit(socket);
      else acceptor.accept(socket);
    });
    return opened;
  }

  async close(): Promise<void> {
    const closed = this.#ports.close();
    for (const socket of this.#sockets.values()) socket.destroy();
    this.#requests.close();
    await closed;
  }

  /**
   * Registers a socket. At the limit, closes the least recently used one, so that idle connections can't lock users
   * out.
   */
  #track(socket: Socket): void {
    const [oldest] = this.#sockets;
    if (oldest !== undefined && this.#sockets.size >= SOCKETS_MAX) {
      this.#sockets.delete(oldest[0]);
      oldest[1].destroy();
    }
    const key = keyOf(socket);
    this.#sockets.get(key)?.destroy();
    this.#sockets.set(key, socket);
    socket.once('close', () => {
      if (this.#sockets.get(key) === socket) this.#sockets.delete(key);
    });
  }

  #touch(key: string): void {
    const socket = this.#sockets.get(key);
    if (socket !== undefined && this.#sockets.delete(key)) this.#sockets.set(key, socket);
  }
}

/** Identifies a connection. A TLS socket has the same key as its underlying TCP socket. */
function keyOf({ remoteAddress, remotePort, localAddress }: Socket): string {
  return `${remoteAddress} ${remotePort} ${localAddress}`;
}
