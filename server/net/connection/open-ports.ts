import { chmodSync, rmSync } from 'node:fs';
import net from 'node:net';
import type { RateLimitedLog } from '../../../cluster/wire/rate-limited-log.js';
import { codeOf, ListenError } from '../listen-error.js';

/** Where to listen, as in redis.conf: `*` and `::*` mean all addresses. A leading `-` makes an address optional. */
export interface PortOptions {
  readonly bind: readonly string[];
  /** With 0, the system picks a port, which is then used for all addresses. */
  readonly port: number;
  readonly backlog: number;
}

/** A Unix socket for clients on this machine. */
export interface LocalSocket {
  readonly path: string;
  /** Permission bits of the socket file. If undefined, the process's umask applies. */
  readonly mode: number | undefined;
  readonly backlog: number;
}

type ConnectionHandler = (socket: net.Socket) => void;

/** Errors that are ignored for an optional bind address (one prefixed with `-`). */
const MISSING_ADDRESS = new Set(['EADDRNOTAVAIL', 'EAFNOSUPPORT', 'EPROTONOSUPPORT', 'ENOTFOUND']);

/** A group of listening sockets that are closed together. */
export class OpenPorts {
  readonly #servers: net.Server[] = [];

  /** `purpose` describes the ports in error messages, unless they are client ports. */
  constructor(
    private readonly quietLog: RateLimitedLog,
    private readonly purpose = '',
  ) {}

  /** Listens on all addresses and returns the port. On failure, closes all listeners and rejects with `ListenError`. */
  async listen({ bind, port: requestedPort, backlog }: PortOptions, onConnection: ConnectionHandler): Promise<number> {
    let port = requestedPort;
    for (const address of bind) {
      const name = address.replace(/^-/, '');
      const host = name === '*' ? '0.0.0.0' : name === '::*' ? '::' : name;
      try {
        const bound = await this.#open({ host, port, backlog, ipv6Only: host.includes(':') }, onConnection);
        if (bound !== null && typeof bound !== 'string') port = bound.port;
      } catch (error) {
        if (address.startsWith('-') && MISSING_ADDRESS.has(codeOf(error))) continue;
        await this.close();
        throw ListenError.of(error, address, requestedPort, this.purpose);
      }
    }
    if (this.#servers.length === 0) throw new ListenError('cannot listen: none of the bind addresses exists');
    return port;
  }

  /** Listens on a Unix socket, replacing any stale socket file. Rejects with `ListenError`. */
  async listenUnix({ path, mode, backlog }: LocalSocket, onConnection: ConnectionHandler): Promise<void> {
    try {
      rmSync(path, { force: true });
      await this.#open({ path, backlog }, onConnection);
      if (mode !== undefined) chmodSync(path, mode);
    } catch (error) {
      await this.close();
      throw ListenError.ofPath(error, path);
    }
  }

  /** Stops accepting. Resolves when the last connection has closed. */
  async close(): Promise<void> {
    const servers = this.#servers.splice(0);
    await Promise.all(servers.map((server) => new Promise<void>((resolve) => server.close(() => resolve()))));
  }

  async #open(where: net.ListenOptions, onConnection: ConnectionHandler): Promise<ReturnType<net.Server['address']>> {
    // Half open: a client may shut down its sending side and still wait for its last replies.
    const server = net.createServer({ allowHalfOpen: true, noDelay: true }, onConnection);
    await new Promise<void>((resolve, reject) => {
      server.once('error', reject);
      server.listen(where, resolve);
    });
    server.removeAllListeners('error');
    // Fires on every accept while the process is out of file descriptors.
    server.on('error', ({ message }) =>
      this.quietLog.warn(message, { reason: message }, 'A client could not be accepted'),
    );
    this.#servers.push(server);
    return server.address();
  }
}
