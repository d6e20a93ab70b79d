/** HOT PATH (`RequestMemory`). The bytes of requests: complete ones, and those that still arrive. */

import { partOf } from '../../../cluster/bytes/short-bytes.js';
import { SPARE_BYTES_MIN, type SpareBlock, spareMemory } from '../../../cluster/bytes/spare-memory.js';
import { GATHER_BYTES_INITIAL, GATHER_BYTES_MAX, PIECE_BYTES_KEPT } from './limits.js';

/**
 * Short requests of many clients share a piece of this size, to save allocations. While one of them is kept, the whole
 * piece stays in memory.
 */
const PIECE_BYTES = 64 * 1024;
/** Requests longer than this share of a piece get memory of their own. */
const SHARED_SHARE_MAX = 1 / 4;
const NOTHING = Buffer.alloc(0);

/**
 * The bytes of a request that is still arriving. Little memory is allocated in advance, and each byte is copied at most
 * twice, however small the pieces are. Small pieces, and those whose memory is lent, are copied into blocks. Others are
 * kept as they are.
 */
export class PendingBytes {
  private pieces: Buffer[] = [];
  private gathered: Buffer | undefined;
  private gatheredLength = 0;
  /** Pieces that are in reusable memory. */
  private spare: SpareBlock[] = [];
  /** The size of the next block. It doubles while small pieces arrive, so that many of them need few blocks. */
  private blockBytes = GATHER_BYTES_INITIAL;
  private total = 0;

  get length(): number {
    return this.total;
  }

  /** Adds `chunk[start .. end)`. Unless it `isLent`, the chunk must not change afterwards. */
  append(chunk: Buffer, start: number, end: number, isLent: boolean): void {
    const count = end - start;
    this.total += count;
    if (count >= PIECE_BYTES_KEPT && !isLent) {
      this.seal();
      this.pieces.push(chunk.subarray(start, end));
      this.blockBytes = GATHER_BYTES_INITIAL;
      return;
    }
    if (this.gathered !== undefined && this.gatheredLength + count > this.gathered.length) {
      this.seal();
      this.blockBytes = Math.min(this.blockBytes * 2, GATHER_BYTES_MAX);
    }
    if (this.gathered === undefined) {
      this.gathered = this.blockOf(Math.max(this.blockBytes, count));
      this.gatheredLength = 0;
    }
    chunk.copy(this.gathered, this.gatheredLength, start, end);
    this.gatheredLength += count;
  }

  /** Returns all added bytes, followed by `chunk[start .. end)`, as one buffer. Nothing is pending afterwards. */
  take(chunk: Buffer, start: number, end: number): Buffer {
    const { spare } = this;
    this.seal();
    const whole = Buffer.allocUnsafe(this.total + end - start);
    let at = 0;
    for (const piece of this.pieces) at += piece.copy(whole, at);
    chunk.copy(whole, at, start, end);
    this.clear();
    for (const block of spare) spareMemory.give(block);
    return whole;
  }

  clear(): void {
    this.pieces = [];
    this.spare = [];
    this.gathered = undefined;
    this.gatheredLength = 0;
    this.blockBytes = GATHER_BYTES_INITIAL;
    this.total = 0;
  }

  private blockOf(bytes: number): Buffer {
    if (bytes < SPARE_BYTES_MIN) return Buffer.allocUnsafeSlow(bytes);
    const block = spareMemory.take(bytes);
    this.spare.push(block);
    return block;
  }

  private seal(): void {
    if (this.gathered === undefined) return;
    this.pieces.push(this.gathered.subarray(0, this.gatheredLength));
    this.gathered = undefined;
  }
}

/** Keeps the bytes of requests until nobody uses them any more. */
export class RequestMemory {
  readonly #pieceBytes: number;
  #piece = NOTHING;
  #used = 0;

  /** `pieceBytes`: use smaller pieces if requests may be kept for long. */
  constructor(pieceBytes = PIECE_BYTES) {
    this.#pieceBytes = pieceBytes;
  }

  /** A copy of `bytes`, which nobody changes afterwards. */
  keep(bytes: Buffer): Buffer {
    const { length } = bytes;
    if (length > this.#pieceBytes * SHARED_SHARE_MAX) return ownCopy(bytes);
    if (this.#used + length > this.#piece.length) {
      this.#piece = Buffer.allocUnsafeSlow(this.#pieceBytes);
      this.#used = 0;
    }
    const from = this.#used;
    this.#used += length;
    this.#piece.set(bytes, from);
    return partOf(this.#piece, from, this.#used);
  }
}

/** A copy of `bytes` that keeps no other memory alive. */
export function ownCopy(bytes: Buffer): Buffer {
  const own = Buffer.allocUnsafeSlow(bytes.length);
  bytes.copy(own);
  return own;
}
