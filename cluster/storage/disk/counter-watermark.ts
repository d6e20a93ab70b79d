/**
 * The node's hybrid clock state from its last run, stored in the meta row `counter`. Little-endian. Older versions read
 * and write only the first field.
 *
 * ```
 *   counter u64 | wall clock at that time, ms u64 | for each leap: from u64, to u64
 * ```
 */

import { readU64, writeU64 } from '../../bytes/words.js';
import type { Store } from '../../ports/store.js';
import { type ClockStart, COUNTERS_PER_MS, LEAPS_MAX, type Leap } from '../../versioning/hybrid-clock.js';
import { STORAGE_KIND, storageKey } from './layout.js';
import { readRow } from './store-calls.js';

export const COUNTER_KEY = storageKey(STORAGE_KIND.meta, 0, 0, 'counter');

const WALL_AT = 8;
const LEAPS_AT = 16;
const LEAP_BYTES = 16;

export interface CounterWatermark {
  readonly counter: number;
  readonly wallMs: number | undefined;
  readonly leaps: readonly Leap[];
}

export function encodeWatermark({ counter, wallMs, leaps }: CounterWatermark): Buffer {
  const numbers = [counter, ...(wallMs === undefined ? [] : [wallMs, ...leaps.flatMap(({ from, to }) => [from, to])])];
  const bytes = Buffer.alloc(numbers.length * 8);
  for (const [i, number] of numbers.entries()) writeU64(bytes, i * 8, Math.max(0, Math.floor(number)));
  return bytes;
}

/** Decodes the row. A missing row yields the initial state of a new data directory. */
export function decodeWatermark(row: Buffer | undefined): CounterWatermark {
  if (row === undefined) return { counter: 0, wallMs: undefined, leaps: [] };
  const leaps: Leap[] = [];
  for (let at = LEAPS_AT; at + LEAP_BYTES <= row.length && leaps.length < LEAPS_MAX; at += LEAP_BYTES) {
    leaps.push({ from: readU64(row, at), to: readU64(row, at + 8) });
  }
  return { counter: readU64(row, 0), wallMs: row.length < LEAPS_AT ? undefined : readU64(row, WALL_AT), leaps };
}

/** Rejects with `StoreError`. */
export async function loadCounters(store: Store): Promise<CounterWatermark> {
  return decodeWatermark(await readRow(store, COUNTER_KEY));
}

/**
 * Returns where the hybrid clock resumes: the saved counter plus the elapsed wall time, or plus zero if the wall clock
 * went backwards. The error of a fast clock counts as elapsed, because too short a downtime brings deleted keys back.
 *
 * A lag behind the wall clock remains: a leap that removed it would hide the downtime of a restored copy.
 */
export function startAfter({ counter, wallMs, leaps }: CounterWatermark, nowMs: number): ClockStart {
  if (wallMs === undefined) return { floor: counter, atUs: nowMs * COUNTERS_PER_MS, leaps };
  return { floor: counter, atUs: counter + Math.max(0, nowMs - wallMs) * COUNTERS_PER_MS, leaps };
}
