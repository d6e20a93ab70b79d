import type { NodeAddress } from '../../client/connection-options.js';
import { NodeClient } from '../../client/node-client.js';
import { accepted } from './errors.js';
import type { Timeouts } from './limits.js';

/** Number of pings sent per `silenceMs`. Pings also keep servers from closing idle connections. */
const PINGS_PER_TIMEOUT = 6;

/** The connections to the source or the target: one per server and database, opened on demand. */
export class Connections {
  /** Rejects when any connection is lost. */
  readonly lost: Promise<never>;
  #lose: (reason: Error) => void = () => undefined;
  readonly #timeouts: Timeouts;
  readonly #clientName: string | undefined;
  readonly #shared = new Map<string, Promise<NodeClient>>();
  readonly #closers: AbortController[] = [];
  /** The address of each pinged connection, and when its unanswered `PING` was sent. */
  readonly #pinged = new Map<NodeClient, { readonly server: string; sentMs: number | undefined }>();
  readonly #pinging: NodeJS.Timeout;
  #isClosed = false;

  /** `clientName` is set on each connection if the server allows it. */
  constructor(timeouts: Timeouts, clientName?: string) {
    this.#timeouts = timeouts;
    this.#clientName = clientName;
    this.#pinging = setInterval(() => this.#ping(), timeouts.silenceMs / PINGS_PER_TIMEOUT);
    this.lost = new Promise((_, reject) => {
      this.#lose = reject;
    });
    this.lost.catch(() => undefined);
  }

  /**
   * The shared connection to a database. Rejects if the server can't be reached, or with `Refused` if it has no such
   * database.
   */
  to(address: NodeAddress, db: number): Promise<NodeClient> {
    const id = `${address.host}:${address.port}/${db}`;
    const opening = this.#shared.get(id) ?? this.#openDatabase(address, db);
    this.#shared.set(id, opening);
    return opening;
  }

  /** Opens a dedicated connection without liveness checks. `onMessage` receives its push messages. */
  async open(address: NodeAddress, onMessage: Parameters<NodeClient['listen']>[0]): Promise<NodeClient> {
    if (this.#isClosed) throw new Error('the connections are closed');
    const closer = new AbortController();
    this.#closers.push(closer);
    const timer = setTimeout(() => closer.abort(), this.#timeouts.connectMs);
    try {
      const client = await NodeClient.open(address, closer.signal);
      if (this.#clientName !== undefined) await client.call('CLIENT', 'SETNAME', this.#clientName);
      client.listen(onMessage, this.#lose);
      return client;
    } catch (error) {
      throw closer.signal.aborted ? new Error(`${address.host}:${address.port} does not answer`) : error;
    } finally {
      clearTimeout(timer);
    }
  }

  /** Opens a dedicated connection that is pinged periodically. */
  async openPinged(address: NodeAddress): Promise<NodeClient> {
    const client = await this.open(address, () => undefined);
    this.#pinged.set(client, { server: `${address.host}:${address.port}`, sentMs: undefined });
    return client;
  }

  close(): void {
    this.#isClosed = true;
    clearInterval(this.#pinging);
    for (const closer of this.#closers) closer.abort();
  }

  async #openDatabase(address: NodeAddress, db: number): Promise<NodeClient> {
    const client = await this.openPinged(address);
    if (db > 0) accepted(await client.call('SELECT', `${db}`));
    return client;
  }

  #ping(): void {
    const nowMs = performance.now();
    for (const [client, ping] of this.#pinged) {
      if (ping.sentMs === undefined) {
        ping.sentMs = nowMs;
        client.call('PING').then(() => {
          ping.sentMs = undefined;
        }, this.#lose);
      } else if (nowMs - ping.sentMs > this.#timeouts.silenceMs) {
        this.#lose(new Error(`${ping.server} does not answer`));
      }
    }
  }
}
