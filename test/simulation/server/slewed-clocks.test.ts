import test from 'ava';
import { SEED } from '../../run-mode.js';
import { onHealthyCluster } from './healthy-cluster.js';

const SLEW = 0.083;
const WRITES = 150;
const PAUSE_US = 100_000;

test('forwarded writes succeed while clocks are slewed in opposite directions', async (t) => {
  await onHealthyCluster(3, SEED, async (stage) => {
    const [slow, ...fast] = stage.origins;
    stage.cluster.serverOn(slow)?.process.setClockRate(1 - SLEW);
    for (const machine of fast) stage.cluster.serverOn(machine)?.process.setClockRate(1 + SLEW);
    const client = await stage.connect([slow]);
    const replies = new Set<unknown>();
    for (let at = 0; at < WRITES; at++) {
      const { error, value } = await client.call('INCR', `key${at}`);
      replies.add(error ?? value);
      await stage.sleep(PAUSE_US);
    }
    client.close();
    t.deepEqual([...replies], [1]);
  });
});
