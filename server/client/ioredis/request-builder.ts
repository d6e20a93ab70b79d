/** HOT PATH. Turns a client's commands into requests. A pipelined transaction becomes one. */
import type { Command } from 'ioredis';
import { RELEASE } from '../../protocol/catalog/order-class.js';
import type { Discovery } from './discovery.js';
import { type CommandKind, Request } from './request.js';

export class RequestBuilder {
  /** Whether the application is between `MULTI` and `EXEC`. */
  #isInTransaction = false;
  #isWatching = false;
  /** `CLIENT CACHING` applies to the next command that is not a `CLIENT` command. */
  #followsClient = false;
  #usesCaching = false;
  /** A transaction whose pipeline is still being submitted. */
  #open: Request | undefined;
  /** The last request that depends on a `WATCH` or `MULTI` that was sent separately. */
  #lastBound: Request | undefined;
  #tick = 0;
  #isTickEnding = false;
  readonly #endTick = (): void => {
    this.#tick++;
    this.#isTickEnding = false;
  };

  constructor(
    private readonly discovery: Discovery,
    private readonly expect: (command: Command, request: Request) => void,
    private readonly submit: (request: Request) => void,
  ) {}

  /** Whether a command of the client's own may precede the application's next one, which no transaction allows. */
  get mayInsert(): boolean {
    return !this.#isInTransaction && this.#open === undefined && !this.#followsClient;
  }

  /** Whether commands that have not been sent rely on a `WATCH` or `MULTI` of the home connection. */
  get needsHome(): boolean {
    const last = this.#lastBound;
    return this.#isInTransaction || this.#isWatching || (last?.lane === undefined && Boolean(last?.unanswered));
  }

  /** Call for every command, after `add` if that is called. */
  observe({ args }: Command, { name, role }: CommandKind): void {
    if (role === 'state') this.discovery.invalidate();
    this.#followsClient = name === 'client';
    this.#usesCaching ||= this.#followsClient && String(args[0]).toLowerCase() === 'caching';
    if (name === 'multi') this.#isInTransaction = true;
    else if (name === 'watch') this.#isWatching = true;
    else if (name === 'unwatch') this.#isWatching &&= this.#isInTransaction;
    else if (name === 'reset' || (this.#isInTransaction && (name === 'exec' || name === 'discard'))) this.reset();
  }

  /** During its handshake, ioredis sends `CLIENT CACHING` at once, but queues the command that it applies to. */
  onHomeReady(): void {
    this.#followsClient = this.#usesCaching;
  }

  /** Forgets the transaction and the watches. */
  reset(): void {
    this.#isInTransaction = false;
    this.#isWatching = false;
  }

  add(command: Command, kind: CommandKind, pipeline: object | undefined): void {
    if (this.#open !== undefined && this.#open.pipeline !== pipeline) this.flush();
    const request = this.#open ?? new Request(pipeline);
    request.tick = this.#tick;
    if (!this.#isTickEnding) process.nextTick(this.#endTick);
    this.#isTickEnding = true;
    this.expect(command, request);
    copyBuffers(command);
    // ioredis would throw while sending it, and all later commands would wait for its reply.
    if (typeof command.name !== 'string') command.name = kind.name;
    if (request === this.#open && kind.name === 'exec') {
      request.append(command);
      request.raise(RELEASE);
      this.#open = undefined;
    } else if (kind.name === 'multi' && pipeline !== undefined && !this.#isInTransaction && !this.#isWatching) {
      request.append(command);
      this.#open = request;
      // In case the pipeline has no `EXEC`.
      queueMicrotask(() => this.#open === request && this.flush());
    } else {
      request.add(command, kind, this.discovery.valid, this.discovery.scripts);
      if (this.#isInTransaction) request.isBlocking = false;
      if (request !== this.#open && (this.#isInTransaction || kind.name === 'multi')) this.#bind(request);
    }
    if (request !== this.#open) this.submit(request);
    // ioredis must see a `SELECT` before the next command of its offline queue, or it inserts another.
    else if (kind.name === 'select') this.flush();
  }

  /** The rest of an unfinished transaction will follow on the home connection. */
  flush(): void {
    const request = this.#open;
    if (request === undefined) return;
    this.#open = undefined;
    this.#bind(request);
    this.submit(request);
  }

  /** For a part of a transaction, which another connection would run alone or without its watches. */
  #bind(request: Request): void {
    request.runAloneAtHome();
    request.isRead = false;
    request.isBound = true;
    this.#lastBound = request;
  }
}

/** A plain client has serialized the command when the call returns, so the application may then reuse its buffers. */
function copyBuffers({ args }: Command): void {
  for (let at = 0; at < args.length; at++) {
    const argument = args[at];
    if (typeof argument !== 'string' && Buffer.isBuffer(argument)) args[at] = Buffer.from(argument);
  }
}
