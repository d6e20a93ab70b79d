/** The port of the console. It takes connections as the ports for clients do: with TLS, without, or both. */
import { createServer } from 'node:http';
import type { Socket } from 'node:net';
import { QuietLog } from '../../cluster/wire/quiet-log.js';
import type { Server } from '../commands/server.js';
import { OpenPorts } from '../net/connection/open-ports.js';
import type { Adopt } from './inside-client.js';
import { SOCKET_IDLE_MS, SOCKETS_MAX } from './limits.js';
import { Requests } from './requests.js';

export class ConsoleServer {
  readonly #requests: Requests;
  readonly #ports: OpenPorts;
  readonly #http = createServer({ keepAliveTimeout: SOCKET_IDLE_MS });
  /** By the address and port of the other side. The one that has asked last is last. */
  readonly #sockets = new Map<string, Socket>();

  private constructor(server: Server, adopt: Adopt) {
    this.#requests = new Requests(server, adopt);
    this.#ports = new OpenPorts(new QuietLog(server.clock, server.log), ' for the console');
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
    const door = server.security.console;
    door.leadTo({
      admit,
      takesPlain: () => port !== 0,
      admitPlain: admit,
      turnedAway: (address, reason) => server.log.debug({ address, reason }, 'a browser was turned away'),
    });
    await opened.#ports.listen({ bind, port: consolePort, backlog: tcpBacklog }, (socket) => {
      opened.#count(socket);
      if (tlsPort === 0) admit(socket);
      else door.take(socket);
    });
    return opened;
  }

  async close(): Promise<void> {
    const closed = this.#ports.close();
    for (const socket of this.#sockets.values()) socket.destroy();
    this.#requests.close();
    await closed;
  }

  /** Makes room for it, so that silent connections keep nobody out. */
  #count(socket: Socket): void {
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

/** The same for a socket and for the TLS on top of it. */
function keyOf({ remoteAddress, remotePort, localAddress }: Socket): string {
  return `${remoteAddress} ${remotePort} ${localAddress}`;
}
