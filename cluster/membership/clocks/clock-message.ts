/**
 * The messages of `QUERY_KIND.clock`, in which nodes report their clocks. Little-endian.
 *
 * ```
 *   request:   hybrid clock, µs u64 | leaps
 *   response:  wall clock, µs u64 | hybrid clock, µs u64 | leaps
 *   leaps:     count u8 | for each: from u64, to u64
 * ```
 *
 * The handshake carries the same fields as the request, so a node knows a peer's time before it writes over the link.
 * Decoders ignore trailing bytes.
 */

import { type FieldReader, FieldWriter, MalformedFields, readFields } from '../../bytes/byte-fields.js';
import { COUNTER_MAX, type HybridClock, LEAPS_MAX, type Leap } from '../../versioning/hybrid-clock.js';
import type { WireOptions } from '../../wire/wire-options.js';

const TIME_BYTES = 9;
const LEAP_BYTES = 16;

/** A node's hybrid clock time, and the forward jumps that it made to catch up with other nodes. */
export interface ReportedTime {
  readonly us: number;
  readonly leaps: readonly Leap[];
}

export interface ReportedClocks extends ReportedTime {
  readonly wallUs: number;
}

export function encodeTime(clock: HybridClock): Buffer {
  return writeTime(new FieldWriter(), clock).finish();
}

export function encodeClocks(wallMs: number, clock: HybridClock): Buffer {
  const wallUs = Math.min(Math.max(0, Math.floor(wallMs)) * 1000, Number.MAX_SAFE_INTEGER);
  return writeTime(new FieldWriter().u64(wallUs), clock).finish();
}

/** Returns undefined if the message is malformed. */
export function decodeTime(bytes: Buffer): ReportedTime | undefined {
  return readFields(bytes, readTime);
}

/** Returns undefined if the message is malformed. */
export function decodeClocks(bytes: Buffer): ReportedClocks | undefined {
  return readFields(bytes, (reader) => ({ wallUs: reader.u64(), ...readTime(reader) }));
}

/**
 * Exchanges hybrid clock times in the handshake, and advances `clock` to the peer's. `onHandshake` is called before any
 * other message arrives on the link.
 */
export function clockHandshake(clock: HybridClock, onHandshake: () => void): NonNullable<WireOptions['extension']> {
  return {
    encode: () => encodeTime(clock),
    receive: (bytes) => {
      const reported = decodeTime(bytes);
      if (reported !== undefined) clock.follow(reported.us, reported.leaps);
      onHandshake();
      return bytes.subarray(reported === undefined ? bytes.length : TIME_BYTES + reported.leaps.length * LEAP_BYTES);
    },
  };
}

function writeTime(writer: FieldWriter, clock: HybridClock): FieldWriter {
  writer.u64(clock.nowUs()).u8(clock.leaps.length);
  for (const { from, to } of clock.leaps) writer.u64(from).u64(to);
  return writer;
}

function readTime(reader: FieldReader): ReportedTime {
  const us = reader.u64();
  const count = reader.u8();
  if (us > COUNTER_MAX || count > LEAPS_MAX) throw new MalformedFields('time or leap count out of range');
  const leaps = Array.from({ length: count }, () => ({ from: reader.u64(), to: reader.u64() }));
  if (leaps.some(({ from, to }) => from > to || to > us)) throw new MalformedFields('invalid clock leap');
  return { us, leaps };
}
