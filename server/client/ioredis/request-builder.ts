/** HOT PATH. Turns a client's commands into requests. A pipelined transaction becomes one. */
import type { Command } from 'ioredis';
import { RELEASE } from '../../protocol/catalog/order-class.js';
import type { Discovery } from './discovery.js';
import { type CommandKind, Request } from './request.js';

export class RequestBuilder {
  /** Whether the application is between `MULTI` and `EXEC`. */
  isInTransaction = false;
  #isWatching = false;
  /** A transaction whose pipeline is still being submitted. */
  #open: Request | undefined;

  constructor(
    private readonly discovery: Discovery,
    private readonly expect: (command: Command, request: Request) => void,
    private readonly submit: (request: Request) => void,
  ) {}

  /** Call for every command, after `add` if that is called. */
  observe({ name, role }: CommandKind): void {
    if (role === 'state') this.discovery.invalidate();
    if (name === 'multi') this.isInTransaction = true;
    else if (name === 'watch') this.#isWatching = true;
    else if (name === 'unwatch') this.#isWatching &&= this.isInTransaction;
    else if (name === 'reset' || (this.isInTransaction && (name === 'exec' || name === 'discard'))) this.reset();
  }

  /** Forgets the transaction and the watches. */
  reset(): void {
    this.isInTransaction = false;
    this.#isWatching = false;
  }

  add(command: Command, kind: CommandKind, pipeline: object | undefined): void {
    if (this.#open !== undefined && this.#open.pipeline !== pipeline) this.flush();
    const request = this.#open ?? new Request(pipeline);
    this.expect(command, request);
    if (request === this.#open && kind.name === 'exec') {
      request.append(command);
      request.raise(RELEASE);
      this.#open = undefined;
    } else if (kind.name === 'multi' && pipeline !== undefined && !this.isInTransaction && !this.#isWatching) {
      request.append(command);
      this.#open = request;
      // In case the pipeline has no `EXEC`.
      queueMicrotask(() => this.#open === request && this.flush());
    } else {
      request.add(command, kind, this.discovery.valid, this.discovery.scripts);
      if (this.isInTransaction) request.isBlocking = false;
      if (this.isInTransaction && request !== this.#open) request.runAloneAtHome();
    }
    if (request !== this.#open) this.submit(request);
  }

  /** The rest of an unfinished transaction will follow on the home connection. */
  flush(): void {
    const request = this.#open;
    if (request === undefined) return;
    this.#open = undefined;
    request.runAloneAtHome();
    this.submit(request);
  }
}
