import test from 'ava';
import * as fc from 'fast-check';
import { decodeLoad, encodeLoad, IDLE_LOAD, worstLoad } from '../../../../cluster/background/node-load.js';

const loads = fc.record({
  isBusy: fc.boolean(),
  pressure: fc.integer({ min: 0, max: 2 ** 32 - 1 }).map((thousandths) => thousandths / 1000),
  isMinuteOnTarget: fc.boolean(),
});

test('a load report round-trips through its encoding', async (t) => {
  await fc.assert(fc.property(loads, (load) => t.deepEqual(decodeLoad(encodeLoad(load)), load)));
  t.is(decodeLoad(encodeLoad({ ...IDLE_LOAD, pressure: Number.POSITIVE_INFINITY }))?.pressure, (2 ** 32 - 1) / 1000);
});

test('a truncated load report is rejected, and trailing bytes are ignored', (t) => {
  const bytes = encodeLoad(IDLE_LOAD);
  for (let length = 0; length < bytes.length; length++) t.is(decodeLoad(bytes.subarray(0, length)), undefined);
  t.deepEqual(decodeLoad(Buffer.concat([bytes, Buffer.of(7)])), IDLE_LOAD);
});

test('the worst load is at least as high as each input', async (t) => {
  t.deepEqual(worstLoad([]), IDLE_LOAD);
  await fc.assert(
    fc.property(fc.array(loads), (all) => {
      const { isBusy, pressure, isMinuteOnTarget } = worstLoad(all);
      for (const each of all) {
        t.true(pressure >= each.pressure);
        t.true(isBusy || !each.isBusy);
        t.true(!isMinuteOnTarget || each.isMinuteOnTarget);
      }
    }),
  );
});
