import test from 'ava';
import { writeU64 } from '../../../../../cluster/bytes/words.js';
import {
  decodeClocks,
  decodeTime,
  encodeClocks,
  encodeTime,
} from '../../../../../cluster/membership/clocks/clock-message.js';
import { COUNTER_MAX, HybridClock } from '../../../../../cluster/versioning/hybrid-clock.js';

const MACHINE = { nowMs: () => 1_700_000_000_000, monotonicUs: () => 0 };

test('clock messages round-trip, and trailing bytes are ignored', (t) => {
  const clock = new HybridClock(MACHINE, { floor: 0 });
  clock.observe(clock.next() + 5_000_000);
  const time = { us: clock.nowUs(), leaps: clock.leaps };
  t.is(time.leaps.length, 1);
  t.deepEqual(decodeTime(encodeTime(clock)), time);
  t.deepEqual(decodeClocks(Buffer.concat([encodeClocks(7, clock), Buffer.of(1, 2)])), { wallUs: 7_000, ...time });
});

test('an out-of-range wall clock is clamped when encoded', (t) => {
  const clock = new HybridClock(MACHINE, { floor: 0 });
  t.is(decodeClocks(encodeClocks(-5, clock))?.wallUs, 0);
  t.is(decodeClocks(encodeClocks(Number.MAX_SAFE_INTEGER, clock))?.wallUs, Number.MAX_SAFE_INTEGER);
});

test('empty, truncated and impossible clock messages are rejected', (t) => {
  const encoded = encodeTime(new HybridClock(MACHINE, { floor: 0 }));
  t.is(decodeTime(Buffer.alloc(0)), undefined);
  t.is(decodeTime(encoded.subarray(0, -1)), undefined);
  const impossible = Buffer.from(encoded);
  writeU64(impossible, 0, COUNTER_MAX + 1);
  t.is(decodeTime(impossible), undefined);
  const leap = Buffer.alloc(16);
  writeU64(leap, 0, 9);
  writeU64(leap, 8, 5);
  const backwards = Buffer.concat([encoded, leap]);
  backwards[8] = 1;
  t.is(decodeTime(backwards), undefined);
});
