import test from 'ava';
import * as fc from 'fast-check';
import { DELAY_REPORT, NO_DELAYS, outlierOf } from '../../../../cluster/background/slowness/delays.js';
import { SlowState } from '../../../../cluster/background/slowness/slow-state.js';
import { encode } from '../../../../cluster/bytes/codecs.js';

const MARGIN_US = 15_000;

test('a report of delays keeps its bytes', (t) => {
  const bytes = encode(DELAY_REPORT, { isSlow: true, delays: { ...NO_DELAYS, link: 258 } });
  t.is(bytes.toString('hex'), '0100010201000000000000000000');
});

test('at most half of the nodes are outliers, and none if their delays are within a factor of four', async (t) => {
  const countOutliers = (all: number[]) => {
    const delays = all.map((cpu) => ({ ...NO_DELAYS, cpu }));
    return delays.filter((own, at) => outlierOf(own, delays.toSpliced(at, 1), MARGIN_US)).length;
  };
  const isRight = (all: number[]) =>
    2 * countOutliers(all) <= all.length && countOutliers(all.map((us) => 100_000 + us)) === 0;
  await t.notThrowsAsync(fc.assert(fc.property(fc.array(fc.nat(300_000), { maxLength: 5 }), isRight)));
  t.is(countOutliers([1_000, 1_000, 20_000]), 1);
});

test('a disk is not blamed for the lateness of the event loop, nor compared with idle disks', (t) => {
  const own = { ...NO_DELAYS, cpu: 14_000, write: 40_000, sync: 500_000 };
  t.is(outlierOf(own, [{ ...NO_DELAYS, cpu: 0, write: 100 }], MARGIN_US), undefined);
});

test('a node that is slow only while it leads takes its keys back ever more rarely', (t) => {
  const state = new SlowState();
  const recoveredS: number[] = [];
  for (let second = 0; second < 2_000; second++) {
    const hasChanged = state.record(state.cause === undefined ? 'cpu' : undefined, second * 1_000);
    if (hasChanged && state.cause === undefined) recoveredS.push(second);
  }
  t.deepEqual(recoveredS, [13, 37, 81, 165, 329, 653, 1_297, 1_941]);
});

test('outliers in half of the windows do not make a node slow', (t) => {
  const state = new SlowState();
  for (let second = 0; second < 60; second++)
    t.false(state.record(second % 6 < 3 ? 'disk' : undefined, second * 1_000));
});
