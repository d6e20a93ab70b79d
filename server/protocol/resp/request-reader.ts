/** HOT PATH. */
import RedisParser from 'redis-parser';
import { viewOf } from '../../../cluster/bytes/short-bytes.js';
import { splitInline } from './inline-command.js';
import type { RequestLimits } from './limits.js';
import { FEW_ARGUMENTS, PARSED_AHEAD_BYTES, RUN_REQUESTS_MAX } from './limits.js';
import { PendingBytes } from './request-bytes.js';
import { EMPTY, INCOMPLETE, INLINE_REQUEST, MALFORMED, MULTIBULK, RequestFramer } from './request-framer.js';

const NEWLINE_BYTES = 1;
const CARRIAGE_RETURN = 13;

/** Arguments up to this length are interned, because they are mostly recurring command names. */
const WORD_BYTES_MAX = 8;
/** Must be a power of two. */
const INTERN_TABLE_SIZE = 64;

/** Short arguments that were seen twice. Stored as copies, because a slice would pin the whole request in memory. */
const interned: (Buffer<ArrayBuffer> | undefined)[] = new Array(INTERN_TABLE_SIZE).fill(undefined);
/** For each table entry, the hash of the last argument that missed. */
const missed = new Int32Array(INTERN_TABLE_SIZE);

/** Receives the keys of pipelined requests before the first of them is dispatched. */
export interface KeyPrefetcher {
  /** Announces a likely key: a request's second argument, `bytes[start .. end)`. */
  expect(bytes: Buffer, start: number, end: number): void;
  /** Called after the last key of a batch, before its requests are dispatched. */
  fetch(): void;
}

/** Receives requests and errors from a reader. The reader stops after an error. */
export interface RequestSink {
  /** `args` is never empty, and may be retained indefinitely. */
  request(args: Buffer[]): void;
  /** Returns a copy of `bytes` that is never overwritten. Request arguments will be slices of it. */
  keep(bytes: Buffer): Buffer;
  /** `text` is Redis's error without `ERR `, as a latin1 string. */
  protocolError(text: string): void;
  /** A request has grown beyond `queryBufferBytesMax`. */
  queryBufferFull(): void;
  /** Whether the client is unauthenticated, and so limited to small requests. Defaults to false. */
  needsAuth?(): boolean;
  /** Receives the keys when several requests arrive together. */
  readonly keys?: KeyPrefetcher;
}

/**
 * Parses a client's byte stream into requests, in order. redis-parser extracts the arguments. It trusts all lengths and
 * lacks inline commands, so it is given only input that the framer has validated.
 */
export class RequestReader {
  readonly #framer: RequestFramer;
  readonly #parser: RedisParser;
  readonly #needsAuth: () => boolean;
  readonly #keys: KeyPrefetcher | undefined;
  readonly #pending = new PendingBytes();
  /** Chunks received during a hold, and the read offset in the first one. */
  #unread: Buffer[] = [];
  #unreadFrom = 0;
  #held = false;
  /** Whether `release` is currently processing `unread`. */
  #releasing = false;
  #stopped = false;
  /** Requests that the parser has yet to return from its current input. */
  #leftInRun = 0;
  #hasExpectedKeys = false;
  /** Bytes of the incomplete request that were already passed to the parser. */
  #parsedBytes = 0;
  /** The current chunk, while it still refers to the caller's reusable memory. */
  #borrowed: Buffer | undefined;

  constructor(
    private readonly limits: RequestLimits,
    private readonly sink: RequestSink,
  ) {
    this.#needsAuth = () => sink.needsAuth?.() ?? false;
    this.#keys = sink.keys;
    this.#framer = new RequestFramer(limits, this.#needsAuth);
    this.#parser = new RedisParser({
      returnBuffers: true,
      returnReply: (parsed: Buffer[]) => {
        this.#leftInRun--;
        if (!this.#stopped) this.sink.request(parsed);
      },
      returnError: unreachable,
      returnFatalError: unreachable,
    });
  }

  /** Buffered bytes: the incomplete request, plus input queued while parsing is paused. */
  get bufferedBytes(): number {
    let bytes = this.#parsedBytes + this.#pending.length - this.#unreadFrom;
    for (const chunk of this.#unread) bytes += chunk.length;
    return bytes;
  }

  /** True from `hold` until `release` has dispatched all buffered requests. */
  get holding(): boolean {
    return this.#held;
  }

  /** Whether the request that is being dispatched is directly followed by another. */
  get hasMore(): boolean {
    return this.#leftInRun > 0 && !this.#stopped;
  }

  /** Reads a chunk, which may be overwritten once this returns. */
  feed(chunk: Buffer): void {
    if (this.#stopped) return;
    this.#borrowed = chunk;
    if (this.#held) this.#unread.push(this.#retain(chunk));
    else this.#read(chunk, 0);
    this.#borrowed = undefined;
  }

  /**
   * Pauses dispatch until `release`. If called from within `request`, up to RUN_REQUESTS_MAX more requests may follow.
   */
  hold(): void {
    this.#held = true;
  }

  /**
   * Resumes after `hold`, and returns whether all buffered requests were dispatched. `request` may call `hold` again. A
   * re-entrant call leaves the remaining work to the read in progress.
   */
  release(): boolean {
    this.#held = false;
    if (this.#releasing) return false;
    this.#releasing = true;
    try {
      while (!this.#held && !this.#stopped) {
        const chunk = this.#unread.shift();
        if (chunk === undefined) break;
        const from = this.#unreadFrom;
        this.#unreadFrom = 0;
        this.#read(chunk, from);
      }
    } finally {
      this.#releasing = false;
    }
    return !this.#held;
  }

  /** Stops dispatch permanently and drops the buffered input. */
  stop(): void {
    this.#stopped = true;
    this.#pending.clear();
    this.#unread = [];
    this.#unreadFrom = 0;
  }

  /** Returns a chunk that is safe to retain, copying it if it is borrowed. */
  #retain(chunk: Buffer): Buffer {
    if (chunk !== this.#borrowed) return chunk;
    this.#borrowed = undefined;
    return this.sink.keep(chunk);
  }

  #read(arrived: Buffer, from: number): void {
    let chunk = arrived;
    let at = from;
    let runStart = from;
    let runCount = 0;
    while (at < chunk.length) {
      if (this.#held) {
        this.#unread.unshift(this.#retain(chunk));
        this.#unreadFrom = at;
        return;
      }
      const end = this.#framer.next(chunk, at);
      if (end > 0 && this.#framer.kind === MULTIBULK && this.#pending.length === 0) {
        at = end;
        if (this.#keys !== undefined && this.#framer.keyAt >= 0 && (runCount > 0 || at < chunk.length)) {
          this.#hasExpectedKeys = true;
          this.#keys.expect(chunk, this.#framer.keyAt, this.#framer.keyAt + this.#framer.keyBytes);
        }
        // A request that logs the client in changes what may follow it, so it must run first.
        if (++runCount < RUN_REQUESTS_MAX && at < chunk.length && !this.#needsAuth()) continue;
        chunk = this.#retain(chunk);
        this.#parse(chunk, runStart, at, runCount);
      } else {
        // Anything but a complete multibulk request ends the batch. Dispatch the requests before it first.
        if (runCount > 0) {
          chunk = this.#retain(chunk);
          this.#parse(chunk, runStart, at, runCount);
        }
        if (this.#stopped) return;
        if (end === MALFORMED) this.#fail();
        else if (end === INCOMPLETE) this.#keep(chunk, at);
        else {
          // A request that arrived in pieces needs no copy here, because `finish` joins them into a new buffer.
          if (this.#pending.length === 0) chunk = this.#retain(chunk);
          this.#finish(chunk, at, end);
        }
        if (end < 0) return;
        at = end;
      }
      if (this.#stopped) return;
      runStart = at;
      runCount = 0;
    }
  }

  #parse(chunk: Buffer, start: number, end: number, count = 1): void {
    this.#leftInRun = count;
    if (this.#hasExpectedKeys) this.#keys?.fetch();
    this.#hasExpectedKeys = false;
    this.#parser.execute(new RequestRun(chunk, start, end) as Uint8Array as Buffer);
  }

  /** Dispatches a single request that ends at `end`. It may have started in an earlier chunk. */
  #finish(chunk: Buffer, start: number, end: number): void {
    const kind = this.#framer.kind;
    if (kind === EMPTY) {
      this.#pending.clear();
      return;
    }
    const isSplit = this.#pending.length > 0;
    const bytes = isSplit ? this.#pending.take(chunk, start, end) : chunk;
    const first = isSplit ? 0 : start;
    const last = isSplit ? bytes.length : end;
    if (kind === INLINE_REQUEST) {
      this.#inline(bytes, first, last - NEWLINE_BYTES);
    } else if (this.#parsedBytes > 0) {
      this.#parsedBytes = 0;
      this.#parser.execute(bytes);
    } else {
      this.#parse(bytes, first, last);
    }
  }

  #inline(bytes: Buffer, start: number, newline: number): void {
    const end = newline > start && bytes[newline - 1] === CARRIAGE_RETURN ? newline - 1 : newline;
    const args = splitInline(bytes, start, end);
    if (args === undefined) {
      this.stop();
      this.sink.protocolError('Protocol error: unbalanced quotes in request');
    } else if (args.length > 0) {
      this.sink.request(args);
    }
  }

  /** Buffers the start of an incomplete request. If it has many arguments, parses the complete ones now. */
  #keep(chunk: Buffer, start: number): void {
    const { headerAt, bulks } = this.#framer;
    let from = start;
    if (bulks > FEW_ARGUMENTS && headerAt - start + this.#pending.length >= PARSED_AHEAD_BYTES && headerAt > start) {
      // Parsing all arguments at the end would stall other clients. The parser accumulates them across calls.
      const bytes = this.#pending.take(chunk, start, headerAt);
      this.#parsedBytes += bytes.length;
      this.#parser.execute(bytes);
      from = headerAt;
    }
    this.#pending.append(chunk, from, chunk.length, chunk === this.#borrowed);
    if (this.#parsedBytes + this.#pending.length <= this.limits.queryBufferBytesMax) return;
    this.stop();
    this.sink.queryBufferFull();
  }

  #fail(): void {
    this.stop();
    this.sink.protocolError(this.#framer.error);
  }
}

function unreachable(error: Error): never {
  throw new Error('redis-parser rejected a request that the framer had accepted', { cause: error });
}

/**
 * A view of complete requests for redis-parser, with a faster `slice`: Node's own would dominate parsing time.
 * Arguments are immutable, so short ones can be interned.
 */
export class RequestRun extends Uint8Array<ArrayBuffer> {
  readonly #memory: ArrayBuffer;
  readonly #from: number;

  /** Creates a view of `chunk[start .. end)` without copying. */
  constructor(chunk: Buffer, start: number, end: number) {
    const memory = chunk.buffer as ArrayBuffer;
    const from = chunk.byteOffset + start;
    super(memory, from, end - start);
    this.#memory = memory;
    this.#from = from;
  }

  /** As `Buffer.slice`: the result shares the memory. */
  override slice(start = 0, end = this.length): Buffer<ArrayBuffer> {
    const length = end - start;
    if (length <= WORD_BYTES_MAX) return this.#intern(start, length);
    return viewOf(this.#memory, this.#from + start, length);
  }

  #intern(start: number, length: number): Buffer<ArrayBuffer> {
    let hash = length;
    for (let i = 0; i < length; i++) hash = (Math.imul(hash, 31) + (this[start + i] ?? 0)) | 0;
    const index = hash & (INTERN_TABLE_SIZE - 1);
    const known = interned[index];
    if (known !== undefined && this.#hasAt(start, length, known)) return known;
    const word = viewOf(this.#memory, this.#from + start, length);
    if (missed[index] === hash) interned[index] = Buffer.from(new Uint8Array(word).buffer, 0, length);
    else missed[index] = hash;
    return word;
  }

  #hasAt(start: number, length: number, known: Buffer): boolean {
    if (known.length !== length) return false;
    for (let i = 0; i < length; i++) if (this[start + i] !== known[i]) return false;
    return true;
  }
}
