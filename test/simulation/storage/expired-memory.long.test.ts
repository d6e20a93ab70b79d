/** Scripted scenario: a client writes keys with a one-second TTL to a single node. */
import test from 'ava';
import { ROW, SmallCluster } from '../fixtures/small-cluster.js';
import { TEST_TIMEOUT_MS } from '../fixtures/test-timeout.js';
import { Prng } from '../world/prng.js';
import { DB } from '../world/row-name.js';

const KEYS_PER_SECOND = 20;
const SECONDS = 600;
/** Long enough for a key to leave the journal and be found idle. */
const RESIDENT_SECONDS_MAX = 200;
const SECOND_US = 1_000_000;

test.serial('memory does not grow with keys that have expired', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const small = new SmallCluster({ nodes: 1, random: new Prng(1), keyspaces: [{ ...ROW, n: 1, r: 1, w: 1 }] });
  await small.open();
  const { scheduler } = small;
  const node = small.machines[0]?.node;
  const session = node?.openSession();
  for (let second = 0; second < SECONDS; second++) {
    for (let n = 0; n < KEYS_PER_SECOND; n++) {
      const address = session?.addressOf(DB, Buffer.from(`key:${second}:${n}`));
      const expiryMs = (node?.clock.nowMs() ?? 0) + 1_000;
      const written = { tombstone: false, expiryMs, value: Buffer.from('x') };
      if (address !== undefined) session?.put(address, undefined, written, undefined, () => undefined);
    }
    await scheduler.run(scheduler.nowUs + SECOND_US);
  }
  const entries = node?.replica.stats().entries ?? 0;
  t.true(entries > 0 && entries < KEYS_PER_SECOND * RESIDENT_SECONDS_MAX, `${entries}`);
  await scheduler.run(scheduler.nowUs + RESIDENT_SECONDS_MAX * SECOND_US);
  t.is(node?.replica.stats().entries, 0);
  t.is(node?.reaper.stats().tombstonesPending, KEYS_PER_SECOND * SECONDS, 'the tombstones remain in the store');
});
