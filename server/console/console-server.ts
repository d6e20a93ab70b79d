/** The console's HTTP server. It accepts TLS, plaintext or both, matching the client ports. */

import { createServer } from 'node:http';
import type { Socket } from 'node:net';
import { RateLimitedLog } from '../../cluster/wire/rate-limited-log.js';
import type { Server } from '../commands/server.js';
import { OpenPorts } from '../net/connection/open-ports.js';
import { acceptLikeClientPorts } from '../net/tls/mixed-port.js';
import type { Adopt } from './in-process-client.js';
import { SOCKET_IDLE_MS, SOCKETS_MAX } from './limits.js';
import { type ReadinessCheck, sendLiveness, sendReadiness } from './probes.js';
import { Requests } from './requests.js';

/** The parts of a server that exist before its node has started. */
export type EarlyServer = Pick<Server, 'clock' | 'config' | 'log' | 'security'>;

export class ConsoleServer {
  #requests: Requests | undefined;
  readonly #ports: OpenPorts;
  readonly #http = createServer({ keepAliveTimeout: SOCKET_IDLE_MS });
  /** Open sockets by remote address and port, least recently used first. */
  readonly #sockets = new Map<string, Socket>();

  private constructor(server: EarlyServer, checkReadiness: ReadinessCheck) {
    this.#ports = new OpenPorts(new RateLimitedLog(server.clock, server.log), ' for the console');
    this.#http.setTimeout(SOCKET_IDLE_MS);
    this.#http.on('request', (request, response) => {
      this.#touch(keyOf(request.socket));
      const path = request.url?.split('?', 1)[0];
      if (path === '/healthz') sendLiveness(response);
      else if (path === '/readyz' || this.#requests === undefined) sendReadiness(response, checkReadiness());
      else void this.#requests.serve(request, response);
    });
  }

  /** Listens on `console-port`, and serves only the probes until `serve` is called. Rejects with `ListenError`. */
  static async open(server: EarlyServer, checkReadiness: ReadinessCheck): Promise<ConsoleServer> {
    const { bind, consolePort, tcpBacklog } = server.config;
    const opened = new ConsoleServer(server, checkReadiness);
    const admit = (socket: Socket): void => {
      opened.#http.emit('connection', socket);
      socket.resume();
    };
    const accept = acceptLikeClientPorts(server, server.security.console, 'console', admit);
    await opened.#ports.listen({ bind, port: consolePort, backlog: tcpBacklog }, (socket) => {
      opened.#track(socket);
      accept(socket);
    });
    return opened;
  }

  serve(server: Server, adopt: Adopt): void {
    this.#requests = new Requests(server, adopt);
  }

  /** Ends all sessions. The probes answer until `close`. */
  stopServing(): void {
    this.#requests?.close();
    this.#requests = undefined;
  }

  async close(): Promise<void> {
    const closed = this.#ports.close();
    for (const socket of this.#sockets.values()) socket.destroy();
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
