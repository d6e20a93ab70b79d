/**
 * The node's hybrid clock state from its last run, stored in the meta row `counter`. Little-endian. Older versions read
 * and write only the first field, or all but the last.
 *
 * ```
 *   counter u64 | wall clock at that time, ms u64 | for each leap: from u64, to u64 | system clock, ms u64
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
const TIME_BYTES = 8;

/** How far a node's counters can be beyond the row: the longest period of the heartbeat that saves it, plus a delay. */
const UNSAVED_US_MAX = 15_000_000;

export interface CounterWatermark {
  readonly counter: number;
  readonly wallMs: number | undefined;
  /** Differs from `wallMs` while the node uses its peers' time. */
  readonly systemMs?: number;
  readonly leaps: readonly Leap[];
}

export function encodeWatermark({ counter, wallMs, systemMs, leaps }: CounterWatermark): Buffer {
  const numbers = [counter];
  if (wallMs !== undefined) numbers.push(wallMs, ...leaps.flatMap(({ from, to }) => [from, to]), systemMs ?? wallMs);
  const bytes = Buffer.alloc(numbers.length * 8);
  for (const [i, number] of numbers.entries()) writeU64(bytes, i * 8, Math.max(0, Math.floor(number)));
  return bytes;
}

/** Decodes the row. A missing row yields the initial state of a new data directory. */
export function decodeWatermark(row: Buffer | undefined): CounterWatermark {
  if (row === undefined) return { counter: 0, wallMs: undefined, leaps: [] };
  const counter = readU64(row, 0);
  if (row.length < LEAPS_AT) return { counter, wallMs: undefined, leaps: [] };
  const leaps: Leap[] = [];
  for (let at = LEAPS_AT; at + LEAP_BYTES <= row.length && leaps.length < LEAPS_MAX; at += LEAP_BYTES) {
    leaps.push({ from: readU64(row, at), to: readU64(row, at + 8) });
  }
  const systemAt = row.length % LEAP_BYTES === TIME_BYTES ? row.length - TIME_BYTES : WALL_AT;
  return { counter, wallMs: readU64(row, WALL_AT), systemMs: readU64(row, systemAt), leaps };
}

/** Rejects with `StoreError`. */
export async function loadCounters(store: Store): Promise<CounterWatermark> {
  return decodeWatermark(await readRow(store, COUNTER_KEY));
}

/**
 * Returns where the hybrid clock resumes: the saved counter plus the downtime. A wrong system clock may or may not have
 * been corrected meanwhile, so the downtime counts from the later of the two saved times that has passed. If neither
 * has, the clock was set back, and the counters that may be unsaved are skipped in a leap.
 */
export function startAfter({ counter, wallMs, systemMs, leaps }: CounterWatermark, nowMs: number): ClockStart {
  if (wallMs === undefined) return { floor: counter, atUs: nowMs * COUNTERS_PER_MS, leaps };
  const passed = [wallMs, systemMs ?? wallMs].filter((savedMs) => savedMs <= nowMs);
  if (passed.length === 0) return { floor: counter + UNSAVED_US_MAX, atUs: counter, leaps };
  return { floor: counter, atUs: counter + (nowMs - Math.max(...passed)) * COUNTERS_PER_MS, leaps };
}
