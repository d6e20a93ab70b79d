/** A connection pool across several servers. A lost connection reconnects to the next server. */

import { pause } from '../processes/wait.js';
import { type OnReply, RequestPipe } from './request-pipe.js';

/** The pause between two attempts to reach a server. */
const RETRY_MS = 20;
const DRAIN_CHECK_MS = 10;

/** Where a server listens. */
export interface Address {
  readonly host: string;
  readonly port: number;
}

/** No server can be reached. */
export class UnreachableError extends Error {}

export class Connections {
  readonly #addresses: readonly Address[];
  readonly #answered: OnReply;
  readonly #opened: (pipe: RequestPipe) => void;
  #open: RequestPipe[] = [];
  #cursor = 0;
  #isClosed = false;

  /** @param opened is called for each new connection. */
  constructor(addresses: readonly Address[], answered: OnReply, opened: (pipe: RequestPipe) => void) {
    this.#addresses = addresses;
    this.#answered = answered;
    this.#opened = opened;
  }

  /**
   * Opens `count` connections, spread over the reachable servers. Rejects with `UnreachableError` if there are none.
   */
  async open(count: number): Promise<void> {
    for (let i = 0; i < count; i++) await this.#connectToAny(i);
  }

  /** The open connections. */
  get pipes(): readonly RequestPipe[] {
    return this.#open;
  }

  /** Returns the next connection round-robin, or undefined if none is open. */
  next(): RequestPipe | undefined {
    for (let tried = 0; tried < this.#open.length; tried++) {
      const pipe = this.#open[this.#cursor++ % this.#open.length];
      if (pipe?.isClosed === false) return pipe;
    }
    return undefined;
  }

  /** Sends the queued requests on all connections. */
  flush(): void {
    for (const pipe of this.#open) pipe.flush();
  }

  /** Waits up to `ms` for all in-flight requests to complete. */
  async answered(ms: number): Promise<void> {
    const endMs = performance.now() + ms;
    while (this.#open.some((pipe) => pipe.inFlight > 0) && performance.now() < endMs) await pause(DRAIN_CHECK_MS);
  }

  /** Closes all connections, abandoning in-flight requests. */
  close(): void {
    this.#isClosed = true;
    for (const pipe of this.#open) pipe.close();
  }

  async #connectToAny(first: number): Promise<void> {
    const errors: string[] = [];
    for (let i = 0; i < this.#addresses.length; i++) {
      try {
        await this.#connect(first + i);
        return;
      } catch (error) {
        errors.push(error instanceof Error ? error.message : String(error));
      }
    }
    throw new UnreachableError(`no server can be reached: ${errors.join(', ')}`);
  }

  async #connect(server: number): Promise<void> {
    const address = this.#addresses[server % this.#addresses.length];
    if (address === undefined) throw new Error('there is no server to connect to');
    const lost = (pipe: RequestPipe): void => {
      this.#open = this.#open.filter((other) => other !== pipe);
      void this.#reconnect(server + 1);
    };
    const pipe = await RequestPipe.connect(address.port, this.#answered, lost, address.host);
    if (this.#isClosed) {
      pipe.close();
      return;
    }
    this.#open.push(pipe);
    this.#opened(pipe);
  }

  async #reconnect(first: number): Promise<void> {
    for (let server = first; !this.#isClosed; server++) {
      try {
        await this.#connect(server);
        return;
      } catch {
        await pause(RETRY_MS);
      }
    }
  }
}
