import test from 'ava';
import { Usage } from '../../../../../cluster/storage/cache/usage.js';

const US_PER_SECOND = 1_000_000;

test('under LRU an unused key stays idler than a used one, even after days', (t) => {
  const usage = new Usage();
  usage.nowUs = 0;
  let old = usage.initial;
  for (let hour = 1; hour <= 72; hour++) {
    usage.nowUs = hour * 3_600 * US_PER_SECOND;
    old = usage.aged(old);
    const young = usage.used(old);
    t.true(usage.idleness(old) >= 3_600 && usage.idleness(young) === 0, `after ${hour} hours`);
  }
});

test('under LFU the counter grows with use and decays with each idle minute', (t) => {
  const usage = new Usage();
  usage.isLfu = true;
  usage.nowUs = 0;
  let often = usage.initial;
  for (let i = 0; i < 10_000; i++) often = usage.used(often);
  const once = usage.used(usage.initial);
  t.true(usage.idleness(often) < usage.idleness(once));
  const before = usage.idleness(often);
  usage.nowUs = 10 * 60 * US_PER_SECOND;
  t.is(usage.idleness(often), before + 10);
  for (let minute = 10; minute < 2_000; minute++) {
    usage.nowUs = minute * 60 * US_PER_SECOND;
    often = usage.aged(often);
  }
  t.is(usage.idleness(often), 255);
});
