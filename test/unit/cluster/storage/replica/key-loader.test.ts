import test from 'ava';
import { addressAt } from '../../../address-at.js';
import { promotedBytes } from '../../../heap-bytes.js';
import { ManualWorld } from '../disk/manual-world.js';
import { OpenedReplica } from './opened-replica.js';

const BATCHES = 1000;
const KEYS = 8;

test('the waiters of finished loads are not promoted to the old generation', async (t) => {
  const before = await OpenedReplica.openWarm(new ManualWorld());
  await before.put('a', 'old');
  const { replica, world } = await OpenedReplica.open(new ManualWorld(), { disk: await before.stop(), starts: false });
  let loads = 0;
  const promoted = await promotedBytes(async () => {
    for (let batch = 0; batch < BATCHES; batch++) {
      const waiter = { rows: new Array(10_000).fill(0), loaded: () => void loads++ };
      for (let key = 0; key < KEYS; key++) replica.load(addressAt(0, 0, `${batch}:${key}`), waiter);
      await world.timers.advance(5);
    }
  });
  t.is(loads, BATCHES * KEYS);
  t.true(promoted < 10_000_000, `${promoted} bytes`);
});
