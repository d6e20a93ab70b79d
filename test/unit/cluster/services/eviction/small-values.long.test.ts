import test from 'ava';
import { slotOf } from '../../../../../cluster/ring/slots.js';
import { addressAt } from '../../../address-at.js';
import { partitionOfSlot } from '../../../scripted-node.js';
import { LiveServer } from '../../../server/commands/live-server.js';

const MEMORY_BYTES = 8 * 1024 * 1024;
const KEYS = 50_000;
const BATCH_SIZE = 200;
/** Minimum live keys, as a fraction of the keys that fit. Tombstones of evicted keys use memory for a second or two. */
const LIVE_SHARE_MIN = 0.5;
const WRITTEN = { tombstone: false, expiryMs: 0, value: Buffer.from('v') };

test('a cache of small values stays well filled, although tombstones are as large until they are reaped', async (t) => {
  const live = await LiveServer.start({ maxmemory: MEMORY_BYTES, maxmemoryPolicy: 'allkeys-lru', n: 1, r: 1, w: 1 });
  t.teardown(() => live.stop());
  const { node } = live.server;
  const session = node.openSession();
  const put = (key: string): Promise<void> =>
    new Promise((resolve) => {
      session.put(addressAt(partitionOfSlot(slotOf(Buffer.from(key))), 0, key), undefined, WRITTEN, undefined, () =>
        resolve(),
      );
    });
  let liveMin = Number.POSITIVE_INFINITY;
  for (let from = 0; from < KEYS; from += BATCH_SIZE) {
    await Promise.all(Array.from({ length: BATCH_SIZE }, (_, i) => put(`key:${from + i}`)));
    while (node.writes.isFull || node.replica.space.isAwaited) await new Promise((resolve) => setTimeout(resolve, 1));
    if (node.evictor.evicted > 0) liveMin = Math.min(liveMin, node.replica.counts.live(0, node.routes.own(1)));
  }
  t.true(node.evictor.evicted > 1_000);
  t.true(liveMin > (LIVE_SHARE_MIN * MEMORY_BYTES) / 200, `${liveMin} keys`);
});
