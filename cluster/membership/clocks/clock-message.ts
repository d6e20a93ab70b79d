/**
 * The clocks of a node, as it tells them: `QUERY_KIND.clock`. Little-endian.
 *
 * ```
 *   question:  time of counters, µs u64 | leaps
 *   answer:    wall clock, µs u64 | time of counters, µs u64 | leaps
 *   leaps:     count u8 | for each: from u64, to u64
 * ```
 *
 * The greetings of a handshake tell what the question says. So no node writes anything over a link before it knows the time.
 *
 * Readers pass over what follows.
 */

import { type FieldReader, FieldWriter, MalformedFields, readFields } from '../../bytes/byte-fields.js';
import { COUNTER_MAX, type HybridClock, LEAPS_MAX, type Leap } from '../../versioning/hybrid-clock.js';
import type { WireOptions } from '../../wire/wire-options.js';

const TIME_BYTES = 9;
const LEAP_BYTES = 16;

/** The time of a node's counters, and in which steps it has followed that of others. */
export interface ToldTime {
  readonly us: number;
  readonly leaps: readonly Leap[];
}

export interface ToldClocks extends ToldTime {
  readonly wallUs: number;
}

export function encodeTime(clock: HybridClock): Buffer {
  return writeTime(new FieldWriter(), clock).finish();
}

export function encodeClocks(wallMs: number, clock: HybridClock): Buffer {
  const wallUs = Math.min(Math.max(0, Math.floor(wallMs)) * 1000, Number.MAX_SAFE_INTEGER);
  return writeTime(new FieldWriter().u64(wallUs), clock).finish();
}

/** Undefined: the bytes are none. */
export function decodeTime(bytes: Buffer): ToldTime | undefined {
  return readFields(bytes, readTime);
}

/** Undefined: the bytes are none. */
export function decodeClocks(bytes: Buffer): ToldClocks | undefined {
  return readFields(bytes, (reader) => ({ wallUs: reader.u64(), ...readTime(reader) }));
}

/** Tells the time in handshakes, and follows that of others. `met` is called after each, before anything else comes over the link. */
export function tellingTime(clock: HybridClock, met: () => void): NonNullable<WireOptions['news']> {
  return {
    tell: () => encodeTime(clock),
    hear: (bytes) => {
      const told = decodeTime(bytes);
      if (told !== undefined) clock.follow(told.us, told.leaps);
      met();
      return bytes.subarray(told === undefined ? bytes.length : TIME_BYTES + told.leaps.length * LEAP_BYTES);
    },
  };
}

function writeTime(writer: FieldWriter, clock: HybridClock): FieldWriter {
  writer.u64(clock.nowUs()).u8(clock.leaps.length);
  for (const { from, to } of clock.leaps) writer.u64(from).u64(to);
  return writer;
}

function readTime(reader: FieldReader): ToldTime {
  const us = reader.u64();
  const count = reader.u8();
  if (us > COUNTER_MAX || count > LEAPS_MAX) throw new MalformedFields('the time is impossible');
  const leaps = Array.from({ length: count }, () => ({ from: reader.u64(), to: reader.u64() }));
  if (leaps.some(({ from, to }) => from > to || to > us)) throw new MalformedFields('a leap is impossible');
  return { us, leaps };
}
