/** One pipelined connection that selects databases as needed, and fails if the server stalls. */
import { NodeClient, type NodeReply } from '../dump-files/node-client.js';
import { patiently } from '../dump-files/patience.js';
import type { NodeAddress } from '../status/connection-options.js';

const TICK_MS = 100;
/** An idle connection is pinged, so that the server's `timeout` does not close it. */
const IDLE_PING_MS = 500;

export type Word = Buffer | string;

export class Connection {
  /** `host:port`. */
  readonly name: string;
  readonly #client: NodeClient;
  readonly #watchdog: NodeJS.Timeout;
  readonly #inFlight = new Set<(error: Error) => void>();
  #database = 0;
  /** Counted in ticks, so that a pause of this process is not blamed on the server. */
  #silentMs = 0;
  #failure: Error | undefined;

  private constructor(client: NodeClient, name: string, timeoutMs: number) {
    this.name = name;
    this.#client = client;
    this.#watchdog = setInterval(() => {
      this.#silentMs += TICK_MS;
      if (this.#inFlight.size > 0) {
        if (this.#silentMs > timeoutMs) this.#fail(stalled(name, timeoutMs));
      } else if (this.#silentMs >= IDLE_PING_MS) {
        this.#send(['PING']).catch((error: Error) => this.#fail(error));
      }
    }, TICK_MS);
  }

  /** Rejects if the server can't be reached, refuses the login or does not answer within `timeoutMs`. */
  static async open(address: NodeAddress, timeoutMs: number): Promise<Connection> {
    const name = `${address.host}:${address.port}`;
    const client = await answered(name, timeoutMs, (signal) => NodeClient.open(address, signal));
    // The indexes of arrays have 64 bits.
    client.useExactNumbers();
    return new Connection(client, name, timeoutMs);
  }

  /** Retries transient errors, and returns other error replies. Rejects if the connection fails. */
  ask(database: number, words: readonly Word[]): Promise<NodeReply> {
    return patiently(() => (database === this.#database ? this.#send(words) : this.#selectAndSend(database, words)));
  }

  /** Call it only while no other command is in flight. */
  async hasDatabase(database: number): Promise<boolean> {
    if (database === 0) return true;
    const reply = await this.#send(['SELECT', `${database}`]);
    if (!(reply instanceof Error)) this.#database = database;
    else if (!/out of range|not allowed in cluster mode/.test(reply.message)) throw this.refusal('SELECT', reply);
    return !(reply instanceof Error);
  }

  refusal(command: Word, reply: Error): Error {
    return new Error(`${this.name} refused ${command}: ${reply.message}`);
  }

  close(): void {
    this.#fail(new Error(`the connection to ${this.name} was closed`));
  }

  async #selectAndSend(database: number, words: readonly Word[]): Promise<NodeReply> {
    this.#database = database;
    const selected = this.#send(['SELECT', `${database}`]).then((reply) => {
      // The commands behind it in the pipeline have read another database.
      if (reply instanceof Error) throw this.#fail(this.refusal('SELECT', reply));
    });
    const [, reply] = await Promise.all([selected, this.#send(words)]);
    return reply;
  }

  #send(words: readonly Word[]): Promise<NodeReply> {
    if (this.#failure !== undefined) return Promise.reject(this.#failure);
    if (this.#inFlight.size === 0) this.#silentMs = 0;
    return new Promise((resolve, reject) => {
      this.#inFlight.add(reject);
      this.#client.ask(...words).then(
        (reply) => {
          this.#silentMs = 0;
          this.#inFlight.delete(reject);
          resolve(reply);
        },
        (error: Error) => this.#fail(error),
      );
    });
  }

  #fail(error: Error): Error {
    this.#failure ??= error;
    clearInterval(this.#watchdog);
    this.#client.close();
    for (const reject of this.#inFlight) reject(this.#failure);
    this.#inFlight.clear();
    return this.#failure;
  }
}

/** Returns the result of `work`, or aborts it and rejects after `timeoutMs`. */
export function answered<T>(name: string, timeoutMs: number, work: (signal: AbortSignal) => Promise<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    const controller = new AbortController();
    const timer = setTimeout(() => {
      reject(stalled(name, timeoutMs));
      controller.abort();
    }, timeoutMs);
    work(controller.signal)
      .then(resolve, reject)
      .finally(() => clearTimeout(timer));
  });
}

function stalled(name: string, timeoutMs: number): Error {
  return new Error(`${name} has not answered for ${timeoutMs / 1000} s`);
}
