/** Reads that run at the key's leader need only a read quorum. */
import test from 'ava';
import { SEED } from '../../run-mode.js';
import { ROW } from '../fixtures/small-cluster.js';
import type { Machine } from '../world/machine.js';
import type { Command } from './client.js';
import { onHealthyCluster } from './healthy-cluster.js';
import type { Stage } from './stage.js';

const ALL_REPLICAS = { ...ROW, w: 3, sloppy: false };
const DETECTED_US = 10_000_000;
const CUT_OFF_US = 600_000_000;
const PROMPT_US = 50_000;
const READS_PER_NODE = 20;
const STREAM = '{t}stream';
const READS: readonly Command[] = [
  ['XINFO', 'STREAM', STREAM],
  ['XREAD', 'BLOCK', 100, 'STREAMS', STREAM, '$'],
  ['SUNION', '{t}a', '{t}b'],
];

/** Cuts off the replica at this position of the preference list, and returns the others. */
async function loseReplica(stage: Stage, position: number): Promise<Machine[]> {
  const { cluster, machines } = stage.cluster.small;
  const lost = cluster.primariesOf(STREAM, 3)[position];
  const others = machines.filter((machine) => machine !== lost);
  await stage.callAt(lost, ['XADD', STREAM, '*', 'f', 'v']);
  stage.checksErrors = false;
  for (const { host } of others) {
    cluster.network.drop(host, lost.host, CUT_OFF_US);
    cluster.network.drop(lost.host, host, CUT_OFF_US);
  }
  await stage.sleep(DETECTED_US);
  return others;
}

test.serial('a lost leader is replaced although no write quorum remains', async (t) => {
  const play = async (stage: Stage): Promise<void> => {
    for (const origin of await loseReplica(stage, 0))
      for (const read of READS) t.is((await stage.callAt(origin, read)).error, undefined, read.join(' '));
  };
  await onHealthyCluster(3, SEED, play, ALL_REPLICAS);
});

test.serial('a read is not delayed by the refused writes of its key', async (t) => {
  const play = async (stage: Stage): Promise<void> => {
    const origins = await loseReplica(stage, 2);
    let isWriting = true;
    const writers = origins.map(async (origin) => {
      const client = await stage.connect([origin]);
      while (isWriting) t.regex(`${(await client.call('XADD', STREAM, '*', 'f', 'v')).error}`, /^NOREPLICAS/);
    });
    for (const origin of origins)
      for (let count = 0; count < READS_PER_NODE; count++) {
        const { error, sentUs, endedUs } = await stage.callAt(origin, READS[0]);
        t.is(error, undefined);
        t.true(endedUs - sentUs < PROMPT_US, `${endedUs - sentUs} µs`);
      }
    isWriting = false;
    await Promise.all(writers);
  };
  await onHealthyCluster(3, SEED, play, ALL_REPLICAS);
});

test.serial('a side that can only read revokes no leader of a side that can write', async (t) => {
  const play = async (stage: Stage): Promise<void> => {
    const { cluster, machines } = stage.cluster.small;
    const writers = cluster.primariesOf(STREAM, 3);
    const epochs = () => writers.map(({ node }) => node?.leaders.epoch);
    const before = epochs();
    for (const { host } of machines.filter((machine) => !writers.includes(machine)))
      for (const writer of writers) {
        cluster.network.drop(host, writer.host, DETECTED_US);
        cluster.network.drop(writer.host, host, DETECTED_US);
      }
    await stage.sleep(2 * DETECTED_US);
    t.true(stage.cluster.isHealthy);
    t.deepEqual(epochs(), before);
  };
  await onHealthyCluster(5, SEED, play, { ...ROW, w: 3 });
});
