/** HOT PATH. */
import RedisParser from 'redis-parser';
import { BufferView } from '../../../cluster/bytes/buffer-view.js';
import { splitInline } from './inline-command.js';
import type { RequestLimits } from './limits.js';
import { FEW_ARGUMENTS, PARSED_AHEAD_BYTES, RUN_REQUESTS_MAX } from './limits.js';
import { PendingBytes } from './request-bytes.js';
import { BROKEN, EMPTY, INCOMPLETE, INLINE_REQUEST, MULTIBULK, RequestFramer } from './request-framer.js';

const NEWLINE_BYTES = 1;
const CARRIAGE_RETURN = 13;

/** Arguments up to this length are mostly names of commands, which come again and again. */
const WORD_BYTES_MAX = 8;
/** The size of the table for words; a power of two. */
const WORDS = 64;

/**
 * Words that have occurred twice, in memory of their own. A slice of a request would keep all of the request in memory.
 */
const words: (Buffer<ArrayBuffer> | undefined)[] = new Array(WORDS).fill(undefined);
/** For each place of the table, the hash of the last word that was missing. */
const missed = new Int32Array(WORDS);

/** Is told the keys of several requests before the first of them is passed on. */
export interface KeysExpected {
  /** The second argument of a request is `bytes[start .. end)`. */
  expect(bytes: Buffer, start: number, end: number): void;
  /** All keys were told. The requests follow. */
  fetch(): void;
}

/** Takes the requests of a reader. After an error the reader has stopped. */
export interface RequestTaker {
  /** `args` has at least one element, and stays valid as long as it is kept. */
  request(args: Buffer[]): void;
  /** Returns a copy that never changes. Arguments will be slices of it. */
  keep(bytes: Buffer): Buffer;
  /** `text`: Redis's error without `ERR `. One character for each byte. */
  protocolError(text: string): void;
  /** A request has grown beyond `queryBufferBytesMax`. */
  queryBufferFull(): void;
  /** Whether the client has yet to log in, and may send only small requests. Absent: no. */
  isStranger?(): boolean;
  /** Is told the keys when several requests arrive at once. */
  readonly keys?: KeysExpected;
}

/**
 * Turns the bytes of a client into requests, in order. redis-parser makes the arguments. It trusts every length and
 * knows no inline requests, so it gets only complete requests that the framer has checked.
 */
export class RequestReader {
  private readonly framer: RequestFramer;
  private readonly parser: RedisParser;
  private readonly isStranger: () => boolean;
  private readonly keys: KeysExpected | undefined;
  private readonly pending = new PendingBytes();
  /** Chunks that arrived during a hold, and where to read on in the first one. */
  private unread: Buffer[] = [];
  private unreadFrom = 0;
  private held = false;
  /** Whether the kept chunks are being read now. */
  private releasing = false;
  private stopped = false;
  /** Bytes of the incomplete request whose arguments the parser has already. */
  private parsedBytes = 0;
  /** The chunk that is being read, while its memory belongs to the caller. */
  private lent: Buffer | undefined;

  constructor(
    private readonly limits: RequestLimits,
    private readonly taker: RequestTaker,
  ) {
    this.isStranger = () => taker.isStranger?.() ?? false;
    this.keys = taker.keys;
    this.framer = new RequestFramer(limits, this.isStranger);
    this.parser = new RedisParser({
      returnBuffers: true,
      returnReply: (parsed: Buffer[]) => {
        if (!this.stopped) this.taker.request(parsed);
      },
      returnError: unreachable,
      returnFatalError: unreachable,
    });
  }

  /** Bytes in memory: those of an incomplete request, and those that wait during a hold. */
  get bufferedBytes(): number {
    let bytes = this.parsedBytes + this.pending.length - this.unreadFrom;
    for (const chunk of this.unread) bytes += chunk.length;
    return bytes;
  }

  /** True from `hold` until `release` has passed on everything that was kept back. */
  get holding(): boolean {
    return this.held;
  }

  /** Reads a chunk, which may be overwritten once this returns. */
  feed(chunk: Buffer): void {
    if (this.stopped) return;
    this.lent = chunk;
    if (this.held) this.unread.push(this.kept(chunk));
    else this.read(chunk, 0);
    this.lent = undefined;
  }

  /** No more requests until `release`. If called from within `request`, up to RUN_REQUESTS_MAX more may follow. */
  hold(): void {
    this.held = true;
  }

  /**
   * Continues after `hold`. `request` may call `hold` again. Returns whether everything that was kept back is passed
   * on. If called from within `request`, that may not be so yet; the running read then continues.
   */
  release(): boolean {
    this.held = false;
    if (this.releasing) return false;
    this.releasing = true;
    try {
      while (!this.held && !this.stopped) {
        const chunk = this.unread.shift();
        if (chunk === undefined) break;
        const from = this.unreadFrom;
        this.unreadFrom = 0;
        this.read(chunk, from);
      }
    } finally {
      this.releasing = false;
    }
    return !this.held;
  }

  /** Passes on no more requests. */
  stop(): void {
    this.stopped = true;
    this.pending.clear();
    this.unread = [];
    this.unreadFrom = 0;
  }

  /** The chunk itself, or a copy if its memory is lent. */
  private kept(chunk: Buffer): Buffer {
    if (chunk !== this.lent) return chunk;
    this.lent = undefined;
    return this.taker.keep(chunk);
  }

  private read(arrived: Buffer, from: number): void {
    let chunk = arrived;
    let at = from;
    let runStart = from;
    let runCount = 0;
    // The previous request may have logged the client in, which changes what it may send.
    let isStranger = this.isStranger();
    while (at < chunk.length) {
      if (this.held) {
        this.unread.unshift(this.kept(chunk));
        this.unreadFrom = at;
        return;
      }
      const end = this.framer.next(chunk, at);
      if (end > 0 && this.framer.kind === MULTIBULK && this.pending.length === 0) {
        at = end;
        if (this.keys !== undefined && this.framer.keyAt >= 0 && (runCount > 0 || at < chunk.length)) {
          this.keys.expect(chunk, this.framer.keyAt, this.framer.keyAt + this.framer.keyBytes);
        }
        if (++runCount < RUN_REQUESTS_MAX && at < chunk.length && !isStranger) continue;
        chunk = this.kept(chunk);
        this.parse(chunk, runStart, at);
      } else {
        // Anything but a complete request ends the run. The requests before it are passed on first.
        if (runCount > 0) {
          chunk = this.kept(chunk);
          this.parse(chunk, runStart, at);
        }
        if (this.stopped) return;
        if (end === BROKEN) this.break();
        else if (end === INCOMPLETE) this.keep(chunk, at);
        else {
          // If a request arrived in pieces, its end is copied behind them.
          if (this.pending.length === 0) chunk = this.kept(chunk);
          this.finish(chunk, at, end);
        }
        if (end < 0) return;
        at = end;
      }
      if (this.stopped) return;
      runStart = at;
      runCount = 0;
      isStranger = this.isStranger();
    }
  }

  private parse(chunk: Buffer, start: number, end: number): void {
    this.keys?.fetch();
    this.parser.execute(new RequestRun(chunk, start, end) as Uint8Array as Buffer);
  }

  /** Passes on a single request that ends at `end`. It may have begun in an earlier chunk. */
  private finish(chunk: Buffer, start: number, end: number): void {
    const kind = this.framer.kind;
    if (kind === EMPTY) {
      this.pending.clear();
      return;
    }
    const isSplit = this.pending.length > 0;
    const bytes = isSplit ? this.pending.take(chunk, start, end) : chunk;
    const first = isSplit ? 0 : start;
    const last = isSplit ? bytes.length : end;
    if (kind === INLINE_REQUEST) {
      this.inline(bytes, first, last - NEWLINE_BYTES);
    } else if (this.parsedBytes > 0) {
      this.parsedBytes = 0;
      this.parser.execute(bytes);
    } else {
      this.parse(bytes, first, last);
    }
  }

  private inline(bytes: Buffer, start: number, newline: number): void {
    const end = newline > start && bytes[newline - 1] === CARRIAGE_RETURN ? newline - 1 : newline;
    const args = splitInline(bytes, start, end);
    if (args === undefined) {
      this.stop();
      this.taker.protocolError('Protocol error: unbalanced quotes in request');
    } else if (args.length > 0) {
      this.taker.request(args);
    }
  }

  /** Keeps the beginning of a request. If it has many arguments, those that are complete are parsed already. */
  private keep(chunk: Buffer, start: number): void {
    const { headerAt, bulks } = this.framer;
    let from = start;
    if (bulks > FEW_ARGUMENTS && headerAt - start + this.pending.length >= PARSED_AHEAD_BYTES && headerAt > start) {
      // All arguments at once would keep other clients waiting. The parser puts them together.
      const bytes = this.pending.take(chunk, start, headerAt);
      this.parsedBytes += bytes.length;
      this.parser.execute(bytes);
      from = headerAt;
    }
    this.pending.append(chunk, from, chunk.length, chunk === this.lent);
    if (this.parsedBytes + this.pending.length <= this.limits.queryBufferBytesMax) return;
    this.stop();
    this.taker.queryBufferFull();
  }

  private break(): void {
    this.stop();
    this.taker.protocolError(this.framer.fault);
  }
}

function unreachable(error: Error): never {
  throw new Error('redis-parser met a request that the framer had found sound', { cause: error });
}

/**
 * Complete requests in the form that redis-parser reads. It calls `slice` for each argument, which takes most of its
 * time with Node's own method. Arguments never change, so one object can serve for a word each time that it occurs.
 */
export class RequestRun extends Uint8Array<ArrayBuffer> {
  readonly #memory: ArrayBuffer;
  readonly #from: number;

  /** Holds `chunk[start .. end)`. */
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
    if (length <= WORD_BYTES_MAX) return this.#word(start, length);
    return new BufferView(this.#memory, this.#from + start, length);
  }

  #word(start: number, length: number): Buffer<ArrayBuffer> {
    let hash = length;
    for (let i = 0; i < length; i++) hash = (Math.imul(hash, 31) + (this[start + i] ?? 0)) | 0;
    const place = hash & (WORDS - 1);
    const known = words[place];
    if (known !== undefined && this.#hasAt(start, length, known)) return known;
    const word = new BufferView(this.#memory, this.#from + start, length);
    if (missed[place] === hash) words[place] = new BufferView(new Uint8Array(word).buffer, 0, length);
    else missed[place] = hash;
    return word;
  }

  #hasAt(start: number, length: number, known: Buffer): boolean {
    if (known.length !== length) return false;
    for (let i = 0; i < length; i++) if (this[start + i] !== known[i]) return false;
    return true;
  }
}
