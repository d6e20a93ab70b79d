import { chmodSync, rmSync } from 'node:fs';
import net from 'node:net';
import type { QuietLog } from '../../../cluster/wire/quiet-log.js';
import { codeOf, ListenError } from './listen-error.js';

/**
 * Where to listen, as in redis.conf: `*` and `::*` mean all addresses. A leading `-` means that the address may be
 * missing.
 */
export interface PortOptions {
  readonly bind: readonly string[];
  /** 0: the system chooses one, the same for all addresses. */
  readonly port: number;
  readonly backlog: number;
}

/** A Unix socket for clients on this machine. */
export interface LocalSocket {
  readonly path: string;
  /** Who may connect, as `chmod` takes it; undefined: as the process creates files. */
  readonly mode: number | undefined;
  readonly backlog: number;
}

type Take = (socket: net.Socket) => void;

/** The errors that a `-` before an address ignores. */
const MISSING_ADDRESS = new Set(['EADDRNOTAVAIL', 'EAFNOSUPPORT', 'EPROTONOSUPPORT', 'ENOTFOUND']);

/** Ports that are listened on, and closed together. */
export class OpenPorts {
  readonly #servers: net.Server[] = [];

  /** `use`: what errors say that the ports are for, if not for clients. */
  constructor(
    private readonly quietLog: QuietLog,
    private readonly use = '',
  ) {}

  /** Listens on all addresses, and returns the port. Rejects with `ListenError`, and then listens nowhere. */
  async listen({ bind, port: wanted, backlog }: PortOptions, take: Take): Promise<number> {
    let port = wanted;
    for (const address of bind) {
      const name = address.replace(/^-/, '');
      const host = name === '*' ? '0.0.0.0' : name === '::*' ? '::' : name;
      try {
        const bound = await this.#open({ host, port, backlog, ipv6Only: host.includes(':') }, take);
        if (bound !== null && typeof bound !== 'string') port = bound.port;
      } catch (error) {
        if (address.startsWith('-') && MISSING_ADDRESS.has(codeOf(error))) continue;
        await this.close();
        throw ListenError.of(error, address, wanted, this.use);
      }
    }
    if (this.#servers.length === 0) throw new ListenError('cannot listen: none of the bind addresses exists');
    return port;
  }

  /** Listens on a Unix socket, in the place of one that is left of an earlier process. Rejects with `ListenError`. */
  async listenLocally({ path, mode, backlog }: LocalSocket, take: Take): Promise<void> {
    try {
      rmSync(path, { force: true });
      await this.#open({ path, backlog }, take);
      if (mode !== undefined) chmodSync(path, mode);
    } catch (error) {
      await this.close();
      throw ListenError.ofPath(error, path);
    }
  }

  /** Accepts no more. Resolves when the last connection has ended. */
  async close(): Promise<void> {
    const servers = this.#servers.splice(0);
    await Promise.all(servers.map((server) => new Promise<void>((resolve) => server.close(() => resolve()))));
  }

  async #open(where: net.ListenOptions, take: Take): Promise<ReturnType<net.Server['address']>> {
    // Half open: a client may shut down its sending side and still wait for its last replies.
    const server = net.createServer({ allowHalfOpen: true, noDelay: true }, take);
    await new Promise<void>((resolve, reject) => {
      server.once('error', reject);
      server.listen(where, resolve);
    });
    server.removeAllListeners('error');
    // If the process has no file descriptor left, each attempt ends here.
    server.on('error', ({ message }) =>
      this.quietLog.warn(message, { reason: message }, 'A client could not be accepted'),
    );
    this.#servers.push(server);
    return server.address();
  }
}
