/** One pipelined connection that selects databases as needed, and fails if the server stalls. */

import type { NodeAddress } from '../../client/connection-options.js';
import { NodeClient, type NodeReply } from '../../client/node-client.js';
import { withRetries } from '../../client/retry.js';

/** Keeps the server's `timeout` from closing a connection that is idle while other servers are scanned. */
const PING_PERIOD_MS = 500;

export type Argument = Buffer | string;

export class Connection {
  /** `host:port`. */
  readonly name: string;
  readonly #client: NodeClient;
  readonly #pings: NodeJS.Timeout;
  #database = 0;
  #failure: Error | undefined;

  private constructor(client: NodeClient, name: string) {
    this.name = name;
    this.#client = client;
    // A failed ping can be ignored here: the client stores the error and rejects the next command with it.
    this.#pings = setInterval(() => client.call('PING').catch(() => clearInterval(this.#pings)), PING_PERIOD_MS);
  }

  /** Rejects if the server can't be reached, refuses the login or does not answer within `timeoutMs`. */
  static async open(address: NodeAddress, timeoutMs: number): Promise<Connection> {
    const client = await NodeClient.open(address, undefined, timeoutMs);
    // Array indexes are 64-bit integers.
    client.useExactNumbers();
    return new Connection(client, `${address.host}:${address.port}`);
  }

  /** Retries transient errors, and returns other error replies. Rejects if the connection fails. */
  async request(database: number, args: readonly Argument[]): Promise<NodeReply> {
    const reply = await withRetries(() => {
      if (database !== this.#database) this.#select(database);
      return this.#client.call(...args);
    });
    if (this.#failure !== undefined) throw this.#failure;
    return reply;
  }

  /** Call it only while no other command is in flight. */
  async hasDatabase(database: number): Promise<boolean> {
    if (database === 0) return true;
    const reply = await this.#client.call('SELECT', `${database}`);
    if (!(reply instanceof Error)) this.#database = database;
    else if (!/out of range|not allowed in cluster mode/.test(reply.message)) throw this.commandError('SELECT', reply);
    return !(reply instanceof Error);
  }

  commandError(command: Argument, reply: Error): Error {
    return new Error(`${this.name} refused ${command}: ${reply.message}`);
  }

  close(): void {
    clearInterval(this.#pings);
    this.#client.close();
  }

  /**
   * Pipelines a SELECT. If it fails, the commands after it have read the wrong database, so all later requests reject.
   */
  #select(database: number): void {
    this.#database = database;
    this.#client.call('SELECT', `${database}`).then(
      (reply) => {
        if (reply instanceof Error) this.#failure ??= this.commandError('SELECT', reply);
      },
      (error: Error) => {
        this.#failure ??= error;
      },
    );
  }
}
