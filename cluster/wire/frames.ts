/**
 * HOT PATH. Splits a byte stream into frames. Little-endian:
 *
 * ```
 *   0        4      5            9
 *   +--------+------+------------+--------------
 *   | length | kind | request id | body
 *   |  u32   |  u8  |    u32     | length - 5 bytes
 *   +--------+------+------------+--------------
 * ```
 */

import { bufferPool, type PooledBlock } from '../bytes/buffer-pool.js';
import { readU32, writeU32 } from '../bytes/words.js';
import { COST_MS, expectWork } from '../ports/long-work.js';
import { FRAMES_AHEAD_MAX, PARTIAL_FRAME_BYTES_KEPT } from './limits.js';
import type { OutBuffer } from './out-buffer.js';

export const FRAME_HEADER_BYTES = 9;
const LENGTH_BYTES = 4;
/** Minimum `length`: a kind and a request id with an empty body. */
const LENGTH_MIN = FRAME_HEADER_BYTES - LENGTH_BYTES;
/** Initial size of the lazily allocated buffer for partial frames. */
const PARTIAL_BYTES_INITIAL = 64;
const NO_BYTES = Buffer.alloc(0);

/** Receives complete frames. */
export interface FrameHandler {
  /**
   * Handles a frame. The body `bytes[start .. end)` is valid only during the call. Returning an error message stops
   * decoding.
   */
  frame(kind: number, requestId: number, bytes: Buffer, start: number, end: number): string | undefined;
  /**
   * Prefetch hint: called for each frame of a batch before any is passed to `frame`. Frame lengths are already
   * validated.
   */
  expect?(kind: number, bytes: Buffer, start: number, end: number): void;
  /** Called after the batch's last `expect` and before its first `frame`. */
  fetch?(): void;
}

/**
 * Decodes frames across arbitrary chunk boundaries. Frames within one chunk are not copied, and partial frames are
 * buffered.
 */
export class FrameDecoder {
  /** Holds the incomplete frame in `partial[0 .. partialLength)`. */
  #partial: Buffer = NO_BYTES;
  #partialLength = 0;
  /** The pooled block that backs `partial`, if any. */
  #borrowed: PooledBlock | undefined;

  /** `frameBytesMax` is the maximum frame size, including the 4-byte length field. It may be changed between frames. */
  constructor(
    private readonly handler: FrameHandler,
    public frameBytesMax: number,
  ) {}

  /** Whether an incomplete frame is longer than `PARTIAL_FRAME_BYTES_KEPT`. */
  get isInLongFrame(): boolean {
    return this.#borrowed !== undefined;
  }

  /** Handles every frame that `chunk` completes. Returns an error message if the stream is invalid. */
  feed(chunk: Buffer): string | undefined {
    let at = 0;
    if (this.#partialLength > 0) {
      at = this.#completePartial(chunk);
      if (at < 0) return this.#error;
    }
    const end = chunk.length;
    let expected = at;
    while (end - at >= LENGTH_BYTES) {
      if (at >= expected) expected = this.#lookAhead(chunk, at);
      const length = readU32(chunk, at);
      if (length < LENGTH_MIN || length > this.frameBytesMax - LENGTH_BYTES) return this.#lengthError(length);
      const next = at + LENGTH_BYTES + length;
      if (next > end) break;
      const error = this.handler.frame(chunk[at + 4], readU32(chunk, at + 5), chunk, at + FRAME_HEADER_BYTES, next);
      if (error !== undefined) return error;
      at = next;
    }
    if (at < end) {
      const wanted = end - at >= LENGTH_BYTES ? LENGTH_BYTES + readU32(chunk, at) : end - at;
      this.#ensureCapacity(wanted);
      this.#partialLength = chunk.copy(this.#partial, 0, at, end);
    }
    return undefined;
  }

  /** Announces the next complete frames in `chunk` to the handler. Returns where the last of them ends. */
  #lookAhead(chunk: Buffer, from: number): number {
    const { handler, frameBytesMax } = this;
    if (handler.expect === undefined) return chunk.length;
    let at = from;
    for (let frames = 0; frames < FRAMES_AHEAD_MAX && chunk.length - at >= FRAME_HEADER_BYTES; frames++) {
      const next = at + LENGTH_BYTES + readU32(chunk, at);
      if (next > chunk.length || next - at > frameBytesMax) break;
      handler.expect(chunk[at + 4], chunk, at + FRAME_HEADER_BYTES, next);
      at = next;
    }
    if (at === from) return chunk.length;
    handler.fetch?.();
    return at;
  }

  #error: string | undefined;

  /**
   * Appends to the partial frame. Returns the number of bytes consumed, or -1 with `error` set if the stream is
   * invalid.
   */
  #completePartial(chunk: Buffer): number {
    let at = 0;
    if (this.#partialLength < LENGTH_BYTES) {
      at = chunk.copy(
        this.#partial,
        this.#partialLength,
        0,
        Math.min(chunk.length, LENGTH_BYTES - this.#partialLength),
      );
      this.#partialLength += at;
      if (this.#partialLength < LENGTH_BYTES) return at;
    }
    const length = readU32(this.#partial, 0);
    if (length < LENGTH_MIN || length > this.frameBytesMax - LENGTH_BYTES) {
      this.#error = this.#lengthError(length);
      return -1;
    }
    const frameBytes = LENGTH_BYTES + length;
    this.#ensureCapacity(frameBytes);
    const copied = chunk.copy(
      this.#partial,
      this.#partialLength,
      at,
      Math.min(chunk.length, at + frameBytes - this.#partialLength),
    );
    this.#partialLength += copied;
    at += copied;
    if (this.#partialLength < frameBytes) return at;
    expectWork(frameBytes * COST_MS.byte);
    const partial = this.#partial;
    this.#partialLength = 0;
    this.#error = this.handler.frame(partial[4], readU32(partial, 5), partial, FRAME_HEADER_BYTES, frameBytes);
    if (this.#borrowed !== undefined) {
      bufferPool.release(this.#borrowed);
      this.#borrowed = undefined;
      this.#partial = NO_BYTES;
    }
    return this.#error === undefined ? at : -1;
  }

  #ensureCapacity(size: number): void {
    if (size <= this.#partial.length) return;
    let grown: Buffer;
    if (size > PARTIAL_FRAME_BYTES_KEPT) {
      this.#borrowed = bufferPool.acquire(size);
      grown = this.#borrowed;
    } else {
      const bytes = Math.max(size, PARTIAL_BYTES_INITIAL, Math.min(this.#partial.length * 2, PARTIAL_FRAME_BYTES_KEPT));
      grown = Buffer.allocUnsafeSlow(bytes);
    }
    this.#partial.copy(grown, 0, 0, this.#partialLength);
    this.#partial = grown;
  }

  #lengthError(length: number): string {
    if (looksLikeTls(length)) return 'the other end uses TLS, but this end does not';
    return length < LENGTH_MIN
      ? `frame length ${length} is shorter than a frame's header`
      : `frame of ${length + LENGTH_BYTES} bytes is longer than ${this.frameBytesMax}`;
  }
}

/**
 * A TLS record starts with its type (20 to 23) and major version 3. Read as a frame length, that exceeds the handshake
 * limit.
 */
function looksLikeTls(length: number): boolean {
  const kind = length & 0xff;
  return kind >= 20 && kind <= 23 && ((length >>> 8) & 0xff) === 3;
}

/**
 * Appends a frame header and reserves `bodyBytes` for the body. The frame length also includes `laterBytes`, which the
 * caller sends separately. Returns the body's offset in `out.bytes`, which may have been reallocated.
 */
export function appendHeader(
  out: OutBuffer,
  kind: number,
  requestId: number,
  bodyBytes: number,
  slack = 0,
  laterBytes = 0,
): number {
  const at = out.claim(FRAME_HEADER_BYTES + bodyBytes, slack);
  const { bytes } = out;
  writeU32(bytes, at, LENGTH_MIN + bodyBytes + laterBytes);
  bytes[at + 4] = kind;
  writeU32(bytes, at + 5, requestId);
  return at + FRAME_HEADER_BYTES;
}
