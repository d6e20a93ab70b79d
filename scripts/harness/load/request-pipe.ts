import { connect, type Socket } from 'node:net';
import RedisParser from 'redis-parser';

const HOST = '127.0.0.1';

/**
 * Called when a request completes. `dueUs` is the value passed to `send`. `reason` is the server's error message, if
 * any, and `reply` is the value of a successful reply.
 */
export type OnReply = (pipe: RequestPipe, dueUs: number, isError: boolean, reason?: string, reply?: unknown) => void;

/** Called when a connection closes, after its in-flight requests have failed. */
export type OnClose = (pipe: RequestPipe) => void;

/**
 * The load generator's pipelined connection. Unlike `NodeClient`, it allocates no promise or buffer
 * per request, because it shares the cores with the servers that it measures.
 */
export class RequestPipe {
  readonly #socket: Socket;
  readonly #onReply: OnReply;
  readonly #onClose: OnClose;
  #due: number[] = [];
  #head = 0;
  #unsent: string[] = [];
  #isClosed = false;

  private constructor(socket: Socket, onReply: OnReply, onClose: OnClose) {
    this.#socket = socket;
    this.#onReply = onReply;
    this.#onClose = onClose;
    const parser = new RedisParser({
      returnReply: (reply) => this.#end(false, undefined, reply),
      returnError: ({ message }) => this.#end(true, message),
    });
    socket.on('data', (chunk: Buffer) => parser.execute(chunk));
    socket.on('error', () => undefined);
    socket.on('close', () => this.#close());
  }

  static connect(
    port: number,
    onReply: OnReply,
    onClose: OnClose = () => undefined,
    host = HOST,
  ): Promise<RequestPipe> {
    return new Promise((resolve, reject) => {
      const socket = connect({ port, host, noDelay: true });
      socket.once('error', reject);
      socket.once('connect', () => resolve(new RequestPipe(socket, onReply, onClose)));
    });
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  get inFlight(): number {
    return this.#due.length - this.#head;
  }

  /** Queues a request for the next `flush`. Fails it immediately if the connection is closed. */
  send(request: string, dueUs: number): void {
    if (this.#isClosed) {
      this.#onReply(this, dueUs, true);
      return;
    }
    this.#due.push(dueUs);
    this.#unsent.push(request);
  }

  flush(): void {
    if (this.#unsent.length === 0) return;
    this.#socket.write(this.#unsent.join(''), 'latin1');
    this.#unsent = [];
  }

  close(): void {
    this.#socket.destroy();
  }

  #end(isError: boolean, reason?: string, reply?: unknown): void {
    const dueUs = this.#due[this.#head++] ?? 0;
    if (this.#head === this.#due.length) {
      this.#due = [];
      this.#head = 0;
    }
    this.#onReply(this, dueUs, isError, reason, reply);
  }

  #close(): void {
    this.#isClosed = true;
    this.#unsent = [];
    while (this.inFlight > 0) this.#end(true);
    this.#onClose(this);
  }
}

/** Encodes a command as RESP. Arguments are latin1. */
export function requestOf(...words: readonly string[]): string {
  return `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join('')}`;
}
