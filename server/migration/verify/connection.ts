/** One pipelined connection that selects databases as needed, and fails if the server stalls. */

import type { NodeAddress } from '../../client/connection-options.js';
import { NodeClient, type NodeReply } from '../../client/node-client.js';
import { patiently } from '../../client/patience.js';

/** Keeps the server's `timeout` from closing a connection that is idle while other servers are scanned. */
const PING_PERIOD_MS = 500;

export type Word = Buffer | string;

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
    // The client keeps its failure, and rejects the next command with it.
    this.#pings = setInterval(() => client.ask('PING').catch(() => clearInterval(this.#pings)), PING_PERIOD_MS);
  }

  /** Rejects if the server can't be reached, refuses the login or does not answer within `timeoutMs`. */
  static async open(address: NodeAddress, timeoutMs: number): Promise<Connection> {
    const client = await NodeClient.open(address, undefined, timeoutMs);
    // The indexes of arrays have 64 bits.
    client.useExactNumbers();
    return new Connection(client, `${address.host}:${address.port}`);
  }

  /** Retries transient errors, and returns other error replies. Rejects if the connection fails. */
  async ask(database: number, words: readonly Word[]): Promise<NodeReply> {
    const reply = await patiently(() => {
      if (database !== this.#database) this.#select(database);
      return this.#client.ask(...words);
    });
    if (this.#failure !== undefined) throw this.#failure;
    return reply;
  }

  /** Call it only while no other command is in flight. */
  async hasDatabase(database: number): Promise<boolean> {
    if (database === 0) return true;
    const reply = await this.#client.ask('SELECT', `${database}`);
    if (!(reply instanceof Error)) this.#database = database;
    else if (!/out of range|not allowed in cluster mode/.test(reply.message)) throw this.refusal('SELECT', reply);
    return !(reply instanceof Error);
  }

  refusal(command: Word, reply: Error): Error {
    return new Error(`${this.name} refused ${command}: ${reply.message}`);
  }

  close(): void {
    clearInterval(this.#pings);
    this.#client.close();
  }

  /** If it fails, the commands behind it in the pipeline have read another database, so none of their replies may be used. */
  #select(database: number): void {
    this.#database = database;
    this.#client.ask('SELECT', `${database}`).then(
      (reply) => {
        if (reply instanceof Error) this.#failure ??= this.refusal('SELECT', reply);
      },
      (error: Error) => {
        this.#failure ??= error;
      },
    );
  }
}
