import test from 'ava';
import { writeU64 } from '../../../../../cluster/bytes/words.js';
import { decodeWatermark, encodeWatermark, startAfter } from '../../../../../cluster/storage/disk/counter-watermark.js';
import { HybridClock } from '../../../../../cluster/versioning/hybrid-clock.js';

const NOW_MS = 1_700_000_000_000;
const HOUR_MS = 3_600_000;

test('a counter watermark round-trips', (t) => {
  const watermark = { counter: 12, wallMs: 34, leaps: [{ from: 1, to: 9 }] };
  t.deepEqual(decodeWatermark(encodeWatermark(watermark)), watermark);
  t.deepEqual(decodeWatermark(undefined), { counter: 0, wallMs: undefined, leaps: [] });
});

test('the legacy counter-only watermark is compatible in both directions', (t) => {
  const legacy = Buffer.alloc(8);
  writeU64(legacy, 0, 56);
  t.deepEqual(decodeWatermark(legacy), { counter: 56, wallMs: undefined, leaps: [] });
  t.deepEqual(encodeWatermark({ counter: 56, wallMs: 1, leaps: [] }).subarray(0, 8), legacy);
});

test('after a restart, counters resume at the watermark plus the elapsed wall time', (t) => {
  const counter = (NOW_MS + 1_000 * HOUR_MS) * 1000;
  const clockAt = (nowMs: number): HybridClock => {
    const start = startAfter({ counter, wallMs: NOW_MS, leaps: [] }, nowMs);
    return new HybridClock({ nowMs: () => nowMs, monotonicUs: () => 0 }, start);
  };
  t.is(clockAt(NOW_MS + HOUR_MS).next(), counter + HOUR_MS * 1000);
  t.is(clockAt(NOW_MS - HOUR_MS).next(), counter + 2, 'a wall clock that went backwards is ignored');
});
