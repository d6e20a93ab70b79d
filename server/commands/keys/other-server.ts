/** The server that `MIGRATE` sends keys to. It is given up when nothing has gone to or fro for some time while an answer is due. */
import { connect, type Socket } from 'node:net';
import { connect as connectSecurely } from 'node:tls';
import { NodeClient, type NodeReply } from '../../client/node-client.js';
import type { TransportSecurity } from '../../net/tls/transport-security.js';

const NOT_REACHED = 'IOERR error or timeout writing to target instance';
const SILENT = 'IOERR error or timeout reading to target instance';

export interface OtherAddress {
  readonly host: string;
  readonly port: number;
  readonly db: string;
  /** What follows `AUTH`; empty: nothing is asked for. */
  readonly login: readonly Buffer[];
  readonly timeoutMs: number;
}

/** The server has answered with an error, or does not answer. The message is what the client is told. */
export class MigrationFault extends Error {
  constructor(
    message: string,
    readonly isOver: boolean,
  ) {
    super(message);
  }
}

export class OtherServer {
  readonly #client: NodeClient;
  #isReached = false;
  #waiting = 0;

  private constructor(socket: Socket, { host, port, timeoutMs }: OtherAddress) {
    const client = new NodeClient(socket, `${host}:${port}`);
    this.#client = client;
    socket.setNoDelay();
    socket.setTimeout(timeoutMs, () => {
      if (this.#waiting > 0) client.close();
    });
    socket.once('connect', () => {
      this.#isReached = true;
    });
  }

  /** Rejects with a `MigrationFault`, as all of this. */
  static async open(security: TransportSecurity, address: OtherAddress): Promise<OtherServer> {
    const { host, port, login, db } = address;
    if (!(port > 0 && port < 65_536)) throw new MigrationFault(NOT_REACHED, true);
    // As in Redis: with `tls-cluster yes` by TLS, and whoever has a certificate of that authority is trusted.
    const socket =
      security.mode === 'yes'
        ? connectSecurely({ ...security.dial, host, port, checkServerIdentity: () => undefined })
        : connect({ host, port });
    const server = new OtherServer(socket, address);
    try {
      if (login.length > 0) await server.ask('AUTH', ...login);
      await server.ask('SELECT', db);
      return server;
    } catch (error) {
      server.close();
      throw error;
    }
  }

  async ask(...words: readonly (Buffer | string)[]): Promise<Exclude<NodeReply, Error>> {
    this.#waiting++;
    const reply = await this.#client.ask(...words).catch(() => {
      throw new MigrationFault(this.#isReached ? SILENT : NOT_REACHED, true);
    });
    this.#waiting--;
    if (reply instanceof Error) {
      throw new MigrationFault(`ERR Target instance replied with error: ${reply.message}`, false);
    }
    return reply;
  }

  close(): void {
    this.#client.close();
  }
}
