/** HOT PATH. Clients that send a request for each reply, so that a fixed number of requests is in flight. */

import { type OnReply, RequestPipe } from '../../harness/load/request-pipe.js';
import { within } from '../../harness/processes/wait.js';
import { ScriptError } from '../../harness/script.js';

/** Only meant to catch hangs. */
const DRAIN_MS = 120_000;

/** The requests for one node. `next` returns undefined when there are no more. */
export interface Source {
  readonly port: number;
  readonly next: () => string | undefined;
}

export interface Concurrency {
  /** Per node. */
  readonly connections: number;
  /** Requests in flight per connection. */
  readonly depth: number;
}

export class ClosedLoop {
  readonly #connections: { readonly pipe: RequestPipe; readonly source: Source }[] = [];
  readonly #closed: Promise<void>[] = [];
  #replies = 0;
  #isStopping = false;
  #failure: string | undefined;

  /** Resolves once all clients are connected and have sent their first requests. */
  static async start(sources: readonly Source[], { connections, depth }: Concurrency): Promise<ClosedLoop> {
    const loop = new ClosedLoop();
    for (const source of sources) for (let count = 0; count < connections; count++) await loop.#connect(source);
    for (const { pipe, source } of loop.#connections)
      for (let count = 0; count < depth; count++) loop.#sendNext(pipe, source);
    return loop;
  }

  /** The number of successful requests so far. */
  get replies(): number {
    return this.#replies;
  }

  /** Waits until the sources are exhausted. Rejects with `ScriptError` if a request failed or got no reply. */
  async finish(): Promise<void> {
    const closed = await within(Promise.all(this.#closed), DRAIN_MS);
    if (this.#failure !== undefined) throw new ScriptError(this.#failure);
    if (closed === undefined) throw new ScriptError(`Requests are still unanswered after ${DRAIN_MS} ms.`);
  }

  /** Like `finish`, but sends no further requests. */
  stop(): Promise<void> {
    this.#isStopping = true;
    return this.finish();
  }

  async #connect(source: Source): Promise<void> {
    const onReply: OnReply = (pipe, _dueUs, isError, reason = 'the connection closed') => {
      if (isError) {
        this.#failure ??= `A request to port ${source.port} failed: ${reason}`;
        this.#isStopping = true;
      } else this.#replies++;
      this.#sendNext(pipe, source);
    };
    let onClose = (): void => undefined;
    this.#closed.push(
      new Promise((resolve) => {
        onClose = resolve;
      }),
    );
    this.#connections.push({ pipe: await RequestPipe.connect(source.port, onReply, onClose), source });
  }

  #sendNext(pipe: RequestPipe, source: Source): void {
    const request = this.#isStopping ? undefined : source.next();
    if (request !== undefined) {
      pipe.send(request, 0);
      // The replies of one read are answered by one write, as a pipelining client does.
      queueMicrotask(() => pipe.flush());
    } else if (pipe.inFlight === 0) pipe.close();
  }
}
