/** After a pause, a node serves clients while its peers still keep it on probation. It must not miss a swap then. */
import test from 'ava';
import { onHealthyCluster } from './healthy-cluster.js';
import type { Stage } from './stage.js';

const PAUSE_US = 3_000_000;
const HANDSHAKE_US = 50_000;

/** Swaps the databases `afterUs` after a node has resumed, and returns a counter as it and another node then see it. */
async function countAfterSwap(stage: Stage, afterUs: number): Promise<unknown[]> {
  const [victim, other] = stage.cluster.small.cluster.primariesOf('k', 2);
  const [resumed, admin] = [await stage.connect([victim]), await stage.connect([other])];
  stage.excuses = () => true;
  await admin.call('SET', 'k', 10);
  victim.freeze(PAUSE_US);
  await stage.sleep(PAUSE_US + afterUs);
  await admin.call('SWAPDB', 0, 1);
  // A node that had no link learns of the swap from its first handshake.
  if (afterUs < 0) await stage.sleep(HANDSHAKE_US - afterUs);
  const written = await resumed.call('INCR', 'k');
  await stage.sleep(PAUSE_US);
  return [written.value, (await admin.call('GET', 'k')).value];
}

test.serial('a write through a node that has just resumed follows an earlier SWAPDB', async (t) => {
  for (const afterUs of [-100_000, 10_000, 500_000])
    for (let seed = 1; seed <= 2; seed++)
      t.deepEqual(
        await onHealthyCluster(5, seed, (stage) => countAfterSwap(stage, afterUs)),
        [1, '1'],
        `${afterUs} µs`,
      );
});
