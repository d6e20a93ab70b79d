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

import { readFields } from '../../bytes/byte-fields.js';
import { encode, fieldsOf, listOf, U8, U64, where } from '../../bytes/codecs.js';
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

const TIME_FIELDS = { us: U64, leaps: listOf(fieldsOf<Leap>({ from: U64, to: U64 }), U8) };
const TIME = where(fieldsOf<ReportedTime>(TIME_FIELDS), isInRange, 'a time is out of range');
const CLOCKS = where(fieldsOf<ReportedClocks>({ wallUs: U64, ...TIME_FIELDS }), isInRange, 'a time is out of range');

function isInRange({ us, leaps }: ReportedTime): boolean {
  return us <= COUNTER_MAX && leaps.length <= LEAPS_MAX && leaps.every(({ from, to }) => from <= to && to <= us);
}

export function encodeTime(clock: HybridClock): Buffer {
  return encode(TIME, { us: clock.nowUs(), leaps: clock.leaps });
}

export function encodeClocks(wallMs: number, clock: HybridClock): Buffer {
  const wallUs = Math.min(Math.max(0, Math.floor(wallMs)) * 1000, Number.MAX_SAFE_INTEGER);
  return encode(CLOCKS, { wallUs, us: clock.nowUs(), leaps: clock.leaps });
}

/** Returns undefined if the message is malformed. */
export function decodeTime(bytes: Buffer): ReportedTime | undefined {
  return readFields(bytes, TIME.read);
}

/** Returns undefined if the message is malformed. */
export function decodeClocks(bytes: Buffer): ReportedClocks | undefined {
  return readFields(bytes, CLOCKS.read);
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
