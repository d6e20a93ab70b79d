import test from 'ava';
import { ADDRESSES_MAX, DELAY_FIRST_MS, FAILURE_DECAY_MS, FAILURES_FREE } from '../../../../server/acl/limits.js';
import { LoginDelay } from '../../../../server/acl/login-delay.js';

const MAX_MS = 2_000;

function delays() {
  const time = { us: 1_000_000 };
  const clock = { nowMs: () => time.us / 1000, monotonicUs: () => time.us };
  return { time, delay: new LoginDelay(clock, () => MAX_MS) };
}

function failTimes(delay: LoginDelay, address: string, times: number): void {
  for (let i = 0; i < times; i++) delay.recordFailure(address);
}

test('the first failed logins cause no delay, then each doubles it up to the maximum', (t) => {
  const { delay } = delays();
  const seen: number[] = [];
  for (let i = 0; i < FAILURES_FREE + 8; i++) {
    seen.push(delay.delayMsOf('a'));
    delay.recordFailure('a');
  }
  t.deepEqual(seen.slice(0, FAILURES_FREE + 3), [...Array<number>(FAILURES_FREE).fill(0), DELAY_FIRST_MS, 100, 200]);
  t.is(seen.at(-1), MAX_MS);
});

test('failed logins do not delay other addresses', (t) => {
  const { delay } = delays();
  failTimes(delay, 'a', 100);
  t.is(delay.delayMsOf('b'), 0);
});

test('failed logins decay one at a time, and completely within a minute', (t) => {
  const { delay, time } = delays();
  failTimes(delay, 'a', FAILURES_FREE + 2);
  t.is(delay.delayMsOf('a'), DELAY_FIRST_MS * 4);
  time.us += FAILURE_DECAY_MS * 1000;
  t.is(delay.delayMsOf('a'), DELAY_FIRST_MS * 2);
  failTimes(delay, 'a', 1_000_000);
  time.us += 60_000_000;
  t.is(delay.delayMsOf('a'), 0);
});

test('at the address limit, the address that failed least recently is evicted', (t) => {
  const { delay } = delays();
  failTimes(delay, 'first', 20);
  failTimes(delay, 'second', 20);
  for (let i = 0; i < ADDRESSES_MAX - 1; i++) delay.recordFailure(`other ${i}`);
  t.is(delay.delayMsOf('first'), 0);
  t.is(delay.delayMsOf('second'), MAX_MS);
});
