import test from 'ava';
import { LinkLag } from '../../../../cluster/wire/link-lag.js';

const LENGTH_US = 40_000;

function lagAfterPing(queuedUs: number): LinkLag {
  const lag = new LinkLag();
  lag.bound(LENGTH_US);
  lag.pingSentUs = -LENGTH_US - queuedUs;
  lag.recordPong(0);
  return lag;
}

test('a short lag needs no PING for a quarter of a second, also on a long link', (t) => {
  t.true(lagAfterPing(10_000).isCurrent(200_000, LENGTH_US));
  t.false(lagAfterPing(10_000).isCurrent(300_000, LENGTH_US));
});

test('a lag is measured at each sample if it is long or unknown, or if a reply has been slow', (t) => {
  t.false(lagAfterPing(30_000).isCurrent(1, LENGTH_US));
  t.false(new LinkLag().isCurrent(1, 0));
  t.false(lagAfterPing(0).isCurrent(1, LENGTH_US + 30_000));
});
