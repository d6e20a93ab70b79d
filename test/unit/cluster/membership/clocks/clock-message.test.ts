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

test('clocks are read as they were told, and what follows is passed over', (t) => {
  const clock = new HybridClock(MACHINE, { floor: 0 });
  clock.observe(clock.next() + 5_000_000);
  const time = { us: clock.nowUs(), leaps: clock.leaps };
  t.is(time.leaps.length, 1);
  t.deepEqual(decodeTime(encodeTime(clock)), time);
  t.deepEqual(decodeClocks(Buffer.concat([encodeClocks(7, clock), Buffer.of(1, 2)])), { wallUs: 7_000, ...time });
});

test('a clock before 1970 or after all time is told as the nearest one that can be', (t) => {
  const clock = new HybridClock(MACHINE, { floor: 0 });
  t.is(decodeClocks(encodeClocks(-5, clock))?.wallUs, 0);
  t.is(decodeClocks(encodeClocks(Number.MAX_SAFE_INTEGER, clock))?.wallUs, Number.MAX_SAFE_INTEGER);
});

test('nothing, a part, and impossible times are no clocks', (t) => {
  const whole = encodeTime(new HybridClock(MACHINE, { floor: 0 }));
  t.is(decodeTime(Buffer.alloc(0)), undefined);
  t.is(decodeTime(whole.subarray(0, -1)), undefined);
  const impossible = Buffer.from(whole);
  writeU64(impossible, 0, COUNTER_MAX + 1);
  t.is(decodeTime(impossible), undefined);
  const leap = Buffer.alloc(16);
  writeU64(leap, 0, 9);
  writeU64(leap, 8, 5);
  const backwards = Buffer.concat([whole, leap]);
  backwards[8] = 1;
  t.is(decodeTime(backwards), undefined);
});
