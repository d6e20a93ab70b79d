import { connect, type Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { connect as connectSecurely } from 'node:tls';
import RedisParser from 'redis-parser';
import { encodeCommand } from '../protocol/resp/encode-command.js';
import type { NodeReply } from '../protocol/resp/node-reply.js';
import type { Credentials, NodeAddress } from './connection-options.js';
import { serverNameOf } from './server-name.js';

const TIMEOUT_TICKS = 10;

export type { NodeReply };

/** A `NodeClient` whose replies contain strings instead of buffers. */
export interface TextClient {
  call(...args: readonly (Buffer | string)[]): Promise<unknown>;
  callRaw(command: Buffer): Promise<unknown>;
  listen(onPush: (message: unknown) => void, onError: (error: Error) => void): void;
  close(): void;
}

/** The server sent data that is not RESP. */
export class NotRespError extends Error {}

/** Starts connecting, over TLS if `tls` is given. The socket buffers writes until it is connected. */
export function openSocket(host: string, port: number, tls?: NodeAddress['tls']): Socket {
  const socket =
    tls === undefined
      ? connect({ host, port })
      : connectSecurely({ servername: serverNameOf(host), ...tls, host, port });
  // Disable Nagle's algorithm, so that the last packet of a pipeline does not wait for the earlier ones to be
  // acknowledged.
  return socket.setNoDelay();
}

/** Returns the arguments of `AUTH`. Omits the default user, because Redis before version 6 has no users. */
export function authArgs({ user, password }: Credentials): readonly string[] {
  return user === 'default' ? [password] : [user, password];
}

/** A pipelining client with a single connection to a node. */
export class NodeClient {
  readonly #socket: Duplex;
  readonly #address: string;
  readonly #waiting: { readonly resolve: (reply: NodeReply) => void; readonly reject: (reason: Error) => void }[] = [];
  readonly #parser: RedisParser;
  #isExact: boolean;
  #next = 0;
  #error: Error | undefined;
  #onPush: (message: NodeReply) => void = () => undefined;
  #onError: (error: Error) => void = () => undefined;

  /**
   * `socket` is used as is, without logging in. With `isExact`, integers outside JavaScript's safe range are returned
   * as digits in a buffer.
   */
  constructor(socket: Duplex, address: string, isExact = false) {
    this.#socket = socket;
    this.#address = address;
    this.#isExact = isExact;
    const onReply = (reply: unknown): void => {
      const waiting = this.#waiting[this.#next];
      if (waiting === undefined) {
        this.#onPush(reply as NodeReply);
        return;
      }
      if (++this.#next === this.#waiting.length) this.#next = this.#waiting.length = 0;
      waiting.resolve(reply as NodeReply);
    };
    this.#parser = new RedisParser({
      returnBuffers: true,
      stringNumbers: isExact,
      returnReply: (reply) => onReply(this.#isExact ? restoreNumbers(reply) : reply),
      returnError: onReply,
      returnFatalError: () => this.#fail('does not speak the Redis protocol, or only over TLS', NotRespError),
    });
    socket.on('data', (chunk) => this.#parser.execute(chunk));
    socket.on('error', ({ message }) => this.#fail(`can't be reached: ${message}`));
    socket.on('close', () => this.#fail('has closed the connection'));
  }

  /**
   * Rejects if the node can't be reached, or refuses the login. `signal` closes the connection, now or later.
   * With `timeoutMs` the connection fails when the node is silent for that long while requests are in flight.
   */
  static async open(
    { host, port, credentials, tls }: NodeAddress,
    signal?: AbortSignal,
    timeoutMs?: number,
  ): Promise<NodeClient> {
    const client = new NodeClient(openSocket(host, port, tls), `${host}:${port}`);
    if (timeoutMs !== undefined) client.#failIfSilent(timeoutMs);
    signal?.addEventListener('abort', () => client.close(), { once: true });
    const reply = await (credentials === undefined
      ? client.call('PING')
      : client.call('AUTH', ...authArgs(credentials)));
    if (reply instanceof Error) {
      client.close();
      throw new Error(`${host}:${port}: ${reply.message}`);
    }
    return client;
  }

  /** Creates a client that decodes strings as UTF-8. `socket` is used as is, without logging in. */
  static forText(socket: Duplex, address: string): TextClient {
    const client = new NodeClient(socket, address);
    client.#parser.setReturnBuffers(false);
    return client;
  }

  get isOpen(): boolean {
    return this.#error === undefined;
  }

  /** Sends a command and resolves with its reply, which may be an `Error`. Rejects only if the connection fails. */
  call(...args: readonly (Buffer | string)[]): Promise<NodeReply> {
    return this.callRaw(encodeCommand(args));
  }

  /** From now on, integers outside JavaScript's safe range are returned as digits in a buffer. */
  useExactNumbers(): void {
    this.#isExact = true;
    this.#parser.setStringNumbers(true);
  }

  /** Like `call`, for a command that is already RESP-encoded. */
  callRaw(command: Buffer): Promise<NodeReply> {
    return new Promise((resolve, reject) => {
      if (this.#error !== undefined) {
        reject(this.#error);
        return;
      }
      this.#waiting.push({ resolve, reject });
      this.#socket.cork();
      this.#socket.write(command);
      process.nextTick(() => this.#socket.uncork());
    });
  }

  /** `onPush` receives messages that are not replies to a command. `onError` is called if the connection fails. */
  listen(onPush: (message: NodeReply) => void, onError: (error: Error) => void): void {
    this.#onPush = onPush;
    this.#onError = onError;
  }

  close(): void {
    this.#error ??= new Error(`the connection to ${this.#address} was closed`);
    this.#socket.destroy();
  }

  /** Counts ticks instead of time, so that a pause of this process is not blamed on the node. */
  #failIfSilent(timeoutMs: number): void {
    let silentTicks = 0;
    const timer = setInterval(() => {
      silentTicks = this.#waiting.length === 0 ? 0 : silentTicks + 1;
      if (silentTicks > TIMEOUT_TICKS) this.#fail(`has not replied for ${timeoutMs / 1000} s`);
    }, timeoutMs / TIMEOUT_TICKS).unref();
    this.#socket.on('data', () => {
      silentTicks = 0;
    });
    this.#socket.on('close', () => clearInterval(timer));
  }

  #fail(reason: string, ErrorType: new (message: string) => Error = Error): void {
    if (this.#error === undefined) {
      this.#error = new ErrorType(`${this.#address} ${reason}`);
      this.#onError(this.#error);
    }
    for (const { reject } of this.#waiting.splice(0).slice(this.#next)) reject(this.#error);
    this.#next = 0;
    this.#socket.destroy();
  }
}

/**
 * Converts the parser's integer strings to numbers, or to buffers if they would lose precision. Real strings are
 * already buffers.
 */
function restoreNumbers(reply: unknown): unknown {
  if (Array.isArray(reply)) return reply.map(restoreNumbers);
  if (typeof reply !== 'string') return reply;
  return Number.isSafeInteger(Number(reply)) ? Number(reply) : Buffer.from(reply);
}
