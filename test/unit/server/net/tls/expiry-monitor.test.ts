import test from 'ava';
import { daysLeft, ExpiryMonitor } from '../../../../../server/net/tls/expiry-monitor.js';

const DAY_MS = 86_400_000;
const HOUR_MS = 3_600_000;

function watched() {
  const lines: string[] = [];
  let nowMs = 0;
  const log = {
    debug: () => undefined,
    info: () => undefined,
    warn: (fields: object) => lines.push(`warn ${Reflect.get(fields, 'daysLeft')}`),
    error: (fields: object) => lines.push(`error ${Reflect.get(fields, 'daysLeft')}`),
  };
  const watch = new ExpiryMonitor({ nowMs: () => nowMs, monotonicUs: () => nowMs * 1000 }, log);
  const certificate = { subject: 'CN=node', fingerprint: 'AB:CD', notAfterMs: 40 * DAY_MS };
  const checkAt = (ms: number) => {
    nowMs = ms;
    watch.check([certificate, certificate]);
    return lines.splice(0);
  };
  return { checkAt };
}

test('certificate expiry is logged daily for the last 30 days, and hourly once expired', (t) => {
  const { checkAt } = watched();
  t.deepEqual(checkAt(0), []);
  t.deepEqual(checkAt(10 * DAY_MS), []);
  t.deepEqual(checkAt(10 * DAY_MS + 1), ['warn 29']);
  t.deepEqual(checkAt(10 * DAY_MS + HOUR_MS), []);
  t.deepEqual(checkAt(11 * DAY_MS + 1), ['warn 28']);
  t.deepEqual(checkAt(40 * DAY_MS - 1), ['warn 0']);
  t.deepEqual(checkAt(40 * DAY_MS + HOUR_MS), ['error -1']);
  t.deepEqual(checkAt(40 * DAY_MS + HOUR_MS + 1), []);
  t.deepEqual(checkAt(40 * DAY_MS + 2 * HOUR_MS), ['error -1']);
});

test('daysLeft rounds down', (t) => {
  const certificate = { subject: '', fingerprint: '', notAfterMs: 2 * DAY_MS };
  t.is(daysLeft(certificate, 0), 2);
  t.is(daysLeft(certificate, 1), 1);
  t.is(daysLeft(certificate, 2 * DAY_MS + 1), -1);
});
