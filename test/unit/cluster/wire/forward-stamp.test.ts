import test from 'ava';
import * as fc from 'fast-check';
import type { NodeId } from '../../../../cluster/ring/ring.js';
import { DeadlineTracker, decodeStamp, encodeStamp, STAMP_BYTES } from '../../../../cluster/wire/forward-stamp.js';

const A = 'a' as NodeId;
const B = 'b' as NodeId;
const WITHIN_MS = 500;

/** A receiving node with a manual clock. `arrives` returns whether the request is late. */
class Receiver {
  nowUs = 0;
  /** The sender's clock when it responds to a measurement, if it does. */
  senderUs: number | undefined;
  readonly lateness = new DeadlineTracker({ monotonicUs: () => this.nowUs, nowMs: () => 0 }, async () =>
    this.senderUs === undefined ? undefined : { process: 1, sentUs: this.senderUs, withinMs: WITHIN_MS },
  );

  arrives(from: NodeId, sentUs: number, nowUs: number, process = 1): boolean {
    this.nowUs = nowUs;
    return this.lateness.isLate(from, { process, sentUs, withinMs: WITHIN_MS });
  }
}

test('while a clock is slewed, prompt requests stay on time and delayed ones late', async (t) => {
  for (const rate of [0.84, 0.96, 1.16]) {
    const receiver = new Receiver();
    for (let nowUs = 0; nowUs < 60_000_000; nowUs += 100_000) {
      const sentUs = nowUs * rate;
      receiver.senderUs = sentUs + 2_000;
      t.false(receiver.arrives(A, sentUs, nowUs + 1_000));
      await new Promise(setImmediate);
      if (nowUs > 0) t.true(receiver.arrives(A, sentUs - (WITHIN_MS + 10) * 1_000, nowUs + 1_000));
      await new Promise(setImmediate);
    }
  }
});

test('a stamp round-trips, and a truncated one is rejected', async (t) => {
  await fc.assert(
    fc.property(fc.nat(0xffffffff), fc.maxSafeNat(), fc.nat(1e6), (process, sentUs, withinMs) => {
      const bytes = encodeStamp({ process, sentUs, withinMs });
      t.deepEqual(decodeStamp(bytes), { process, sentUs, withinMs });
      for (let length = 0; length < STAMP_BYTES; length++) t.is(decodeStamp(bytes.subarray(0, length)), undefined);
    }),
  );
});

test('a request is late if its delay exceeds the minimum by more than its deadline, regardless of clock skew', (t) => {
  for (const skewUs of [-7e9, 0, 3e12]) {
    const receiver = new Receiver();
    t.false(receiver.arrives(A, 0, skewUs + 1_000));
    t.false(receiver.arrives(A, 10_000, skewUs + 500_000));
    t.true(receiver.arrives(A, 20_000, skewUs + 530_000));
    t.false(receiver.arrives(A, 600_000, skewUs + 600_500));
  }
});

test('the first delayed request after a long silence is late, even if clock drift could explain the delay', (t) => {
  const receiver = new Receiver();
  t.false(receiver.arrives(A, 0, 1_000));
  const sentUs = 120e6;
  receiver.nowUs = sentUs + 1_000 + 90_000;
  t.true(receiver.lateness.remainingUs(A, { process: 1, sentUs, withinMs: 20 }) < 0);
  t.is(
    receiver.lateness.remainingUs(A, { process: 1, sentUs, withinMs: 20 }),
    20_000,
    'the delay is now attributed to clock drift',
  );
});

test('the minimum delay is tracked per node and process', (t) => {
  const receiver = new Receiver();
  t.false(receiver.arrives(A, 0, 1_000));
  t.false(receiver.arrives(B, 0, 9e9));
  t.false(receiver.arrives(A, 0, 9e9, 2), 'a restarted process has a new clock');
  t.true(receiver.arrives(A, 0, 18e9, 2));
});

test('clock drift below 0.1 % never makes a request late', (t) => {
  const receiver = new Receiver();
  for (let seconds = 0; seconds < 100_000; seconds += 100) {
    t.false(receiver.arrives(A, seconds * 1e6, seconds * 1e6 * 1.0005 + 300));
  }
});
