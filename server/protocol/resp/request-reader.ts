/** HOT PATH. */

import RedisParser from 'redis-parser';
import { COST_MS, expectWork } from '../../../cluster/ports/long-work.js';
import { splitInline } from './inline-command.js';
import type { RequestLimits } from './limits.js';
import { FEW_ARGUMENTS, PARSED_AHEAD_BYTES, RUN_REQUESTS_MAX } from './limits.js';
import { PendingBytes } from './request-bytes.js';
import {
  EMPTY,
  type FramedClient,
  INCOMPLETE,
  INLINE_REQUEST,
  MALFORMED,
  MULTIBULK,
  RequestFramer,
} from './request-framer.js';
import { RequestRun } from './request-run.js';

const NEWLINE_BYTES = 1;
const CARRIAGE_RETURN = 13;

/** More than one is in use only while a request makes another reader dispatch. */
const IDLE_PARSINGS_MAX = 4;

/** Receives requests and errors from a reader. The reader stops after an error. */
export interface RequestSink extends FramedClient {
  /** `args` is never empty, and may be retained indefinitely. */
  request(args: Buffer[]): void;
  /** Returns a copy of `bytes` that is never overwritten. Request arguments will be slices of it. */
  keep(bytes: Buffer): Buffer;
  /** `text` is Redis's error without `ERR `, as a latin1 string. */
  protocolError(text: string): void;
  /** A request has grown beyond `queryBufferBytesMax`. */
  queryBufferFull(): void;
  /** Announces a likely key when several requests arrive together: a second argument, `bytes[start .. end)`. */
  expectKey?(bytes: Buffer, start: number, end: number): void;
  /** Called after the last key of a batch, before its requests are dispatched. */
  fetchKeys?(): void;
}

/**
 * The state of a reader within a request. Between requests, readers return it to `idleParsings`, so that it stays in
 * the CPU cache, and idle connections need no memory for it.
 */
class Parsing {
  readonly framer = new RequestFramer();
  readonly pending = new PendingBytes();
  /** Bytes of the incomplete request that were already passed to the parser. */
  parsedBytes = 0;
  reader: { parsed(args: Buffer[]): void } | undefined;
  readonly parser = new RedisParser({
    returnBuffers: true,
    returnReply: (args: Buffer[]) => this.reader?.parsed(args),
    returnError: unreachable,
    returnFatalError: unreachable,
  });

  /** The size of the incomplete request. */
  get bytes(): number {
    return this.parsedBytes + this.pending.length;
  }
}

const idleParsings: Parsing[] = [];

/**
 * Parses a client's byte stream into requests, in order. redis-parser extracts the arguments. It trusts all lengths and
 * lacks inline commands, so it is given only input that the framer has validated.
 */
export class RequestReader {
  /** Set while a request is incomplete, and not being read. */
  #unfinished: Parsing | undefined;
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
  /** The current chunk, while it still refers to the caller's reusable memory. */
  #borrowed: Buffer | undefined;

  constructor(
    private readonly limits: RequestLimits,
    private readonly sink: RequestSink,
  ) {}

  /** Buffered bytes: the incomplete request, plus input queued while parsing is paused. */
  get bufferedBytes(): number {
    let bytes = (this.#unfinished?.bytes ?? 0) - this.#unreadFrom;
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
    this.#unfinished = undefined;
    this.#unread = [];
    this.#unreadFrom = 0;
  }

  /** For the parser only. */
  parsed(args: Buffer[]): void {
    this.#leftInRun--;
    if (!this.#stopped) this.sink.request(args);
  }

  /** Returns a chunk that is safe to retain, copying it if it is borrowed. */
  #retain(chunk: Buffer): Buffer {
    if (chunk !== this.#borrowed) return chunk;
    this.#borrowed = undefined;
    return this.sink.keep(chunk);
  }

  #read(chunk: Buffer, from: number): void {
    const parsing = this.#unfinished ?? idleParsings.pop() ?? new Parsing();
    this.#unfinished = undefined;
    parsing.reader = this;
    this.#readWith(parsing, chunk, from);
    parsing.reader = undefined;
    if (this.#stopped) return;
    if (!parsing.framer.isBetweenRequests) this.#unfinished = parsing;
    else if (idleParsings.length < IDLE_PARSINGS_MAX) idleParsings.push(parsing);
  }

  #readWith(parsing: Parsing, arrived: Buffer, from: number): void {
    const { framer, pending } = parsing;
    const { limits, sink } = this;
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
      const end = framer.next(chunk, at, limits, sink);
      if (end > 0 && framer.kind === MULTIBULK && pending.length === 0) {
        at = end;
        if (framer.keyAt >= 0 && (runCount > 0 || at < chunk.length)) {
          this.#hasExpectedKeys = true;
          sink.expectKey?.(chunk, framer.keyAt, framer.keyAt + framer.keyBytes);
        }
        // A request that logs the client in changes what may follow it, so it must run first.
        if (++runCount < RUN_REQUESTS_MAX && at < chunk.length && !sink.needsAuth?.()) continue;
        chunk = this.#retain(chunk);
        this.#parse(parsing, chunk, runStart, at, runCount);
      } else {
        // Anything but a complete multibulk request ends the batch. Dispatch the requests before it first.
        if (runCount > 0) {
          chunk = this.#retain(chunk);
          this.#parse(parsing, chunk, runStart, at, runCount);
        }
        if (this.#stopped) return;
        if (end === MALFORMED) this.#fail(framer.error);
        else if (end === INCOMPLETE) this.#keep(parsing, chunk, at);
        else {
          // A request that arrived in pieces needs no copy here, because `finish` joins them into a new buffer.
          if (pending.length === 0) chunk = this.#retain(chunk);
          this.#finish(parsing, chunk, at, end);
        }
        if (end < 0) return;
        at = end;
      }
      if (this.#stopped) return;
      runStart = at;
      runCount = 0;
    }
  }

  #parse({ parser }: Parsing, chunk: Buffer, start: number, end: number, count = 1): void {
    this.#leftInRun = count;
    if (this.#hasExpectedKeys) this.sink.fetchKeys?.();
    this.#hasExpectedKeys = false;
    parser.execute(RequestRun.over(chunk, start, end));
  }

  /** Dispatches a single request that ends at `end`. It may have started in an earlier chunk. */
  #finish(parsing: Parsing, chunk: Buffer, start: number, end: number): void {
    const { framer, parser, pending } = parsing;
    const kind = framer.kind;
    if (kind === EMPTY) {
      pending.clear();
      return;
    }
    const isSplit = pending.length > 0;
    if (isSplit) expectWork(pending.length * COST_MS.byte);
    const bytes = isSplit ? pending.take(chunk, start, end) : chunk;
    const first = isSplit ? 0 : start;
    const last = isSplit ? bytes.length : end;
    if (kind === INLINE_REQUEST) {
      this.#inline(bytes, first, last - NEWLINE_BYTES);
    } else if (parsing.parsedBytes > 0) {
      parsing.parsedBytes = 0;
      parser.execute(bytes);
    } else {
      this.#parse(parsing, bytes, first, last);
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
  #keep(parsing: Parsing, chunk: Buffer, start: number): void {
    const { framer, parser, pending } = parsing;
    const { headerAt, bulks } = framer;
    let from = start;
    if (bulks > FEW_ARGUMENTS && headerAt - start + pending.length >= PARSED_AHEAD_BYTES && headerAt > start) {
      expectWork(bulks * COST_MS.argument);
      // Parsing all arguments at the end would stall other clients. The parser accumulates them across calls.
      const bytes = pending.take(chunk, start, headerAt);
      parsing.parsedBytes += bytes.length;
      parser.execute(bytes);
      from = headerAt;
    }
    pending.append(chunk, from, chunk.length, chunk === this.#borrowed);
    if (parsing.bytes <= this.limits.queryBufferBytesMax) return;
    this.stop();
    this.sink.queryBufferFull();
  }

  #fail(error: string): void {
    this.stop();
    this.sink.protocolError(error);
  }
}

function unreachable(error: Error): never {
  throw new Error('redis-parser rejected a request that the framer had accepted', { cause: error });
}
