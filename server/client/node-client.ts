import { connect } from 'node:net';
import type { Duplex } from 'node:stream';
import { connect as connectSecurely } from 'node:tls';
import RedisParser from 'redis-parser';
import type { Credentials } from './ask-node.js';
import type { NodeAddress } from './connection-options.js';

/** A length of up to ten digits, and what stands around it. */
const FRAME_BYTES_MAX = 16;
/** For so few bytes a loop is faster than a call into Node. */
const LOOPED_BYTES_MAX = 48;
const TIMEOUT_TICKS = 10;
const CR = 13;
const LF = 10;

/** In RESP2, strings as buffers. An `Error` if the node refused the command. */
export type NodeReply = Buffer | number | null | Error | readonly NodeReply[];

/** What follows `AUTH`. A Redis before 6 knows no users. */
export function loginWords({ user, password }: Credentials): readonly string[] {
  return user === 'default' ? [password] : [user, password];
}

/** One connection to a node, for any number of commands at once. */
export class NodeClient {
  readonly #socket: Duplex;
  readonly #address: string;
  readonly #waiting: { readonly resolve: (reply: NodeReply) => void; readonly reject: (reason: Error) => void }[] = [];
  readonly #parser: RedisParser;
  #isExact: boolean;
  #next = 0;
  #fault: Error | undefined;
  #heard: (message: NodeReply) => void = () => undefined;
  #failed: (fault: Error) => void = () => undefined;

  /** `socket`: to a node that asks for no login. `isExact`: a number that JavaScript would round comes as its digits. */
  constructor(socket: Duplex, address: string, isExact = false) {
    this.#socket = socket;
    this.#address = address;
    this.#isExact = isExact;
    const take = (reply: unknown): void => {
      const waiting = this.#waiting[this.#next];
      if (waiting === undefined) {
        this.#heard(reply as NodeReply);
        return;
      }
      if (++this.#next === this.#waiting.length) this.#next = this.#waiting.length = 0;
      waiting.resolve(reply as NodeReply);
    };
    this.#parser = new RedisParser({
      returnBuffers: true,
      stringNumbers: isExact,
      returnReply: (reply) => take(this.#isExact ? exact(reply) : reply),
      returnError: take,
      returnFatalError: () => this.#fail('does not speak the Redis protocol, or only over TLS'),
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
    const socket = tls === undefined ? connect({ host, port }) : connectSecurely({ ...tls, host, port });
    // Many commands at once leave in several packets. The last one must not wait until the node has confirmed the others.
    socket.setNoDelay();
    const client = new NodeClient(socket, `${host}:${port}`);
    if (timeoutMs !== undefined) client.#failIfSilent(timeoutMs);
    signal?.addEventListener('abort', () => client.close(), { once: true });
    const reply = await (credentials === undefined
      ? client.ask('PING')
      : client.ask('AUTH', ...loginWords(credentials)));
    if (reply instanceof Error) {
      client.close();
      throw new Error(`${host}:${port}: ${reply.message}`);
    }
    return client;
  }

  get isOpen(): boolean {
    return this.#fault === undefined;
  }

  /** Rejects if the connection breaks. */
  ask(...words: readonly (Buffer | string)[]): Promise<NodeReply> {
    return this.#send(requestOf(words));
  }

  /** From now on, a number that JavaScript would round comes as its digits. */
  useExactNumbers(): void {
    this.#isExact = true;
    this.#parser.setStringNumbers(true);
  }

  /** As `ask`, with one command as clients send it. */
  pass(command: Buffer): Promise<NodeReply> {
    return this.#send(command);
  }

  #send(request: Buffer): Promise<NodeReply> {
    return new Promise((resolve, reject) => {
      if (this.#fault !== undefined) {
        reject(this.#fault);
        return;
      }
      this.#waiting.push({ resolve, reject });
      this.#socket.cork();
      this.#socket.write(request);
      process.nextTick(() => this.#socket.uncork());
    });
  }

  /** `heard` takes messages that answer no command. `failed` is told if the connection breaks. */
  listen(heard: (message: NodeReply) => void, failed: (fault: Error) => void): void {
    this.#heard = heard;
    this.#failed = failed;
  }

  close(): void {
    this.#fault ??= new Error(`the connection to ${this.#address} was closed`);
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

  #fail(reason: string): void {
    if (this.#fault === undefined) {
      this.#fault = new Error(`${this.#address} ${reason}`);
      this.#failed(this.#fault);
    }
    for (const { reject } of this.#waiting.splice(0).slice(this.#next)) reject(this.#fault);
    this.#next = 0;
    this.#socket.destroy();
  }
}

/** Only numbers are strings in it. */
function exact(reply: unknown): unknown {
  if (Array.isArray(reply)) return reply.map(exact);
  if (typeof reply !== 'string') return reply;
  return Number.isSafeInteger(Number(reply)) ? Number(reply) : Buffer.from(reply);
}

/** In one piece: many short ones would cost more than the words themselves. */
function requestOf(words: readonly (Buffer | string)[]): Buffer {
  let length = FRAME_BYTES_MAX;
  for (const word of words) length += byteLength(word) + FRAME_BYTES_MAX;
  const bytes = Buffer.allocUnsafe(length);
  let at = writeLine(bytes, 0, `*${words.length}`);
  for (const word of words) {
    at = writeLine(bytes, at, `$${byteLength(word)}`);
    if (typeof word === 'string') at += bytes.write(word, at);
    else if (word.length > LOOPED_BYTES_MAX) at += word.copy(bytes, at);
    else for (let from = 0; from < word.length; from++) bytes[at++] = word[from];
    at = writeLine(bytes, at, '');
  }
  return bytes.subarray(0, at);
}

function byteLength(word: Buffer | string): number {
  return typeof word === 'string' ? Buffer.byteLength(word) : word.length;
}

/** Returns where the next one begins. */
function writeLine(bytes: Buffer, from: number, ascii: string): number {
  let at = from;
  for (let index = 0; index < ascii.length; index++) bytes[at++] = ascii.charCodeAt(index);
  bytes[at++] = CR;
  bytes[at++] = LF;
  return at;
}
