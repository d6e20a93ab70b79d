/**
 * The connection to the target of `MIGRATE`. It is closed if it stays idle for the timeout while a reply is pending.
 */
import type { Socket } from 'node:net';
import { NodeClient, type NodeReply, openSocket } from '../../client/node-client.js';
import type { TransportSecurity } from '../../net/tls/transport-security.js';

const CONNECT_ERROR = 'IOERR error or timeout writing to target instance';
const READ_ERROR = 'IOERR error or timeout reading to target instance';

export interface TargetAddress {
  readonly host: string;
  readonly port: number;
  readonly db: string;
  /** Arguments for `AUTH`. Empty to skip authentication. */
  readonly login: readonly Buffer[];
  readonly timeoutMs: number;
}

/** The target replied with an error or not at all. The message is sent to the client. */
export class MigrationError extends Error {
  constructor(
    message: string,
    readonly isFatal: boolean,
  ) {
    super(message);
  }
}

export class MigrateTarget {
  readonly #client: NodeClient;
  #isConnected = false;
  #waiting = 0;

  private constructor(socket: Socket, { host, port, timeoutMs }: TargetAddress) {
    const client = new NodeClient(socket, `${host}:${port}`);
    this.#client = client;
    socket.setTimeout(timeoutMs, () => {
      if (this.#waiting > 0) client.close();
    });
    socket.once('connect', () => {
      this.#isConnected = true;
    });
  }

  /** Connects, authenticates and selects the database. Rejects with a `MigrationError`. */
  static async open(security: TransportSecurity, address: TargetAddress): Promise<MigrateTarget> {
    const { host, port, login, db } = address;
    if (!(port > 0 && port < 65_536)) throw new MigrationError(CONNECT_ERROR, true);
    // As in Redis, `tls-cluster yes` enables TLS here, and any certificate from the configured CA is trusted.
    const tls = security.mode === 'yes' ? { ...security.dial, checkServerIdentity: () => undefined } : undefined;
    const server = new MigrateTarget(openSocket(host, port, tls), address);
    try {
      if (login.length > 0) await server.request('AUTH', ...login);
      await server.request('SELECT', db);
      return server;
    } catch (error) {
      server.close();
      throw error;
    }
  }

  /** Rejects only if the connection fails. */
  async call(...words: readonly (Buffer | string)[]): Promise<NodeReply> {
    this.#waiting++;
    const reply = await this.#client.call(...words).catch(() => {
      throw new MigrationError(this.#isConnected ? READ_ERROR : CONNECT_ERROR, true);
    });
    this.#waiting--;
    return reply;
  }

  /** Like `call`, but also rejects after an error reply. */
  async request(...words: readonly (Buffer | string)[]): Promise<Exclude<NodeReply, Error>> {
    const reply = await this.call(...words);
    if (reply instanceof Error) {
      throw new MigrationError(`ERR Target instance replied with error: ${reply.message}`, false);
    }
    return reply;
  }

  close(): void {
    this.#client.close();
  }
}
