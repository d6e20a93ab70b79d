/**
 * HOT PATH. Cuts a stream of bytes into frames. Little-endian:
 *
 * ```
 *   0        4      5            9
 *   +--------+------+------------+--------------
 *   | length | kind | request id | body
 *   |  u32   |  u8  |    u32     | length - 5 bytes
 *   +--------+------+------------+--------------
 * ```
 */
import { type SpareBlock, spareMemory } from '../bytes/spare-memory.js';
import { readU32, writeU32 } from '../bytes/words.js';
import { CUT_FRAME_BYTES_KEPT, FRAMES_AHEAD_MAX } from './limits.js';
import type { OutBuffer } from './out-buffer.js';

export const FRAME_HEADER_BYTES = 9;
const LENGTH_BYTES = 4;
/** The smallest `length`: that of a kind and a request id. */
const LENGTH_MIN = FRAME_HEADER_BYTES - LENGTH_BYTES;
/** The first size of the buffer for incomplete frames. It is created only when one is needed. */
const CUT_BYTES_INITIAL = 64;
const NO_BYTES = Buffer.alloc(0);

/** Takes whole frames. */
export interface FrameHandler {
  /**
   * The body is `bytes[start .. end)`, which may be overwritten after this call. Returns why the frame is invalid, and
   * then gets no more frames; or undefined.
   */
  frame(kind: number, requestId: number, bytes: Buffer, start: number, end: number): string | undefined;
  /**
   * Announces a frame that `frame` will get soon, for several frames that arrived together. Their lengths are valid.
   */
  expect?(kind: number, bytes: Buffer, start: number, end: number): void;
  /** All were announced. The first of them comes next. */
  fetch?(): void;
}

/**
 * Decodes frames, however the stream is cut. A frame that is complete in a chunk is not copied. An incomplete one is
 * collected in a buffer.
 */
export class FrameDecoder {
  /** The bytes of the incomplete frame: `cut[0 .. cutLength)`. */
  private cut: Buffer = NO_BYTES;
  private cutLength = 0;
  /** The block behind `cut`, if its memory is borrowed. */
  private borrowed: SpareBlock | undefined;

  /** `frameBytesMax` limits `length` + 4. It may be changed between frames. */
  constructor(
    private readonly handler: FrameHandler,
    public frameBytesMax: number,
  ) {}

  /** Handles all frames that `chunk` completes. Returns why the stream can't go on, or undefined. */
  feed(chunk: Buffer): string | undefined {
    let at = 0;
    if (this.cutLength > 0) {
      at = this.completeCut(chunk);
      if (at < 0) return this.fault;
    }
    const end = chunk.length;
    let expected = at;
    while (end - at >= LENGTH_BYTES) {
      if (at >= expected) expected = this.lookAhead(chunk, at);
      const length = readU32(chunk, at);
      if (length < LENGTH_MIN || length > this.frameBytesMax - LENGTH_BYTES) return this.lengthFault(length);
      const next = at + LENGTH_BYTES + length;
      if (next > end) break;
      const fault = this.handler.frame(chunk[at + 4], readU32(chunk, at + 5), chunk, at + FRAME_HEADER_BYTES, next);
      if (fault !== undefined) return fault;
      at = next;
    }
    if (at < end) {
      const wanted = end - at >= LENGTH_BYTES ? LENGTH_BYTES + readU32(chunk, at) : end - at;
      this.makeRoom(wanted);
      this.cutLength = chunk.copy(this.cut, 0, at, end);
    }
    return undefined;
  }

  /** Announces the next complete frames in `chunk` to the handler. Returns where the last of them ends. */
  private lookAhead(chunk: Buffer, from: number): number {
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

  private fault: string | undefined;

  /**
   * Continues the incomplete frame. Returns how many bytes of `chunk` it took. -1, with `fault` set: the stream can't
   * go on.
   */
  private completeCut(chunk: Buffer): number {
    let at = 0;
    if (this.cutLength < LENGTH_BYTES) {
      at = chunk.copy(this.cut, this.cutLength, 0, Math.min(chunk.length, LENGTH_BYTES - this.cutLength));
      this.cutLength += at;
      if (this.cutLength < LENGTH_BYTES) return at;
    }
    const length = readU32(this.cut, 0);
    if (length < LENGTH_MIN || length > this.frameBytesMax - LENGTH_BYTES) {
      this.fault = this.lengthFault(length);
      return -1;
    }
    const whole = LENGTH_BYTES + length;
    this.makeRoom(whole);
    const taken = chunk.copy(this.cut, this.cutLength, at, Math.min(chunk.length, at + whole - this.cutLength));
    this.cutLength += taken;
    at += taken;
    if (this.cutLength < whole) return at;
    const { cut } = this;
    this.cutLength = 0;
    this.fault = this.handler.frame(cut[4], readU32(cut, 5), cut, FRAME_HEADER_BYTES, whole);
    if (this.borrowed !== undefined) {
      spareMemory.give(this.borrowed);
      this.borrowed = undefined;
      this.cut = NO_BYTES;
    }
    return this.fault === undefined ? at : -1;
  }

  private makeRoom(size: number): void {
    if (size <= this.cut.length) return;
    let room: Buffer;
    if (size > CUT_FRAME_BYTES_KEPT) {
      this.borrowed = spareMemory.take(size);
      room = this.borrowed;
    } else {
      const bytes = Math.max(size, CUT_BYTES_INITIAL, Math.min(this.cut.length * 2, CUT_FRAME_BYTES_KEPT));
      room = Buffer.allocUnsafeSlow(bytes);
    }
    this.cut.copy(room, 0, 0, this.cutLength);
    this.cut = room;
  }

  private lengthFault(length: number): string {
    if (looksLikeTls(length)) return 'the other end speaks TLS, which is not spoken here';
    return length < LENGTH_MIN
      ? `frame length ${length} is shorter than a frame's header`
      : `frame of ${length + LENGTH_BYTES} bytes is longer than ${this.frameBytesMax}`;
  }
}

/**
 * TLS records begin with their kind (20 to 23) and the major version 3. Read as a length, that is more than a stranger
 * may send.
 */
function looksLikeTls(length: number): boolean {
  const kind = length & 0xff;
  return kind >= 20 && kind <= 23 && ((length >>> 8) & 0xff) === 3;
}

/**
 * Appends a frame's header and reserves room for the body of `bodyBytes`. `laterBytes` more will follow. Returns where
 * the body begins in `out.bytes`, which may be a new buffer now.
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
