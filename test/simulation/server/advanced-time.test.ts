/** Tests the jobs that an advance of time overlaps. It can pass a deadline by much more than a job can last. */
import test from 'ava';
import { SEED } from '../../run-mode.js';
import { advanceTime } from './advances.js';
import type { Command } from './client.js';
import { onHealthyCluster } from './healthy-cluster.js';
import { holdJob } from './held-job.js';
import { listenToExpiries } from './listen-to-expiries.js';

const SECOND_US = 1_000_000;
const DAY_MS = 86_400_000;

const STRING: Command[] = [['SET', 'k', 'v', 'EX', 60]];
const hashOf = (others: number): Command[] => [
  ['HSET', 'k', 'f', 'v', ...Array.from({ length: 2 * others }, (_, at) => at)],
  ['HEXPIRE', 'k', 60, 'FIELDS', 1, 'f'],
];
const HEXPIRE = ['hexpire', 'k', '90', 'FIELDS', '1', 'f'];

for (const [name, setUp, renewal, read] of [
  ['key', STRING, ['persist', 'k'], ['GET', 'k']],
  ['field', hashOf(1), ['hpersist', 'k', 'FIELDS', '1', 'f'], ['HGET', 'k', 'f']],
] as const) {
  test.serial(`no read misses a ${name} that a job from before an advance renews`, async (t) => {
    await onHealthyCluster(4, SEED, async (stage) => {
      const client = await stage.connect();
      for (const machine of stage.origins) {
        await client.pipeline([['DEL', 'k'], ...setUp]);
        const finish = await holdJob(machine, 'k');
        const advanced = advanceTime(stage, DAY_MS);
        await stage.sleep(SECOND_US / 10);
        const reads = Promise.all(stage.origins.map((origin) => stage.callAt(origin, read)));
        await stage.sleep(SECOND_US / 10);
        await Promise.all([finish(renewal), advanced]);
        for (const { value } of await reads) t.is(value, 'v');
      }
    });
  });
}

test.serial('a node that restarts after an advance does not miss a key that an earlier job renews', async (t) => {
  await onHealthyCluster(3, SEED, async (stage) => {
    const leader = stage.leaderOf('k');
    const [restarted] = stage.origins.filter((machine) => machine !== leader);
    await stage.callAt(leader, STRING[0]);
    const finish = await holdJob(leader, 'k');
    await advanceTime(stage, DAY_MS);
    await stage.cluster.stop(restarted);
    restarted.start();
    await stage.until(() => stage.cluster.isHealthy);
    const read = stage.callAt(restarted, ['GET', 'k']);
    await stage.sleep(SECOND_US / 10);
    t.deepEqual(await finish(['persist', 'k']), [':1']);
    t.is((await read).value, 'v');
  });
});

for (const [name, setUp, write, event] of [
  ['key', STRING, ['SETNX', 'k', 'w'], 'expired'],
  ['field', hashOf(1), ['HSETNX', 'k', 'f', 'w'], 'hexpired'],
] as const) {
  test.serial(`a ${name} that is overwritten before the sweep of an advance has one event`, async (t) => {
    await onHealthyCluster(3, SEED, async (stage) => {
      const events = await listenToExpiries(stage);
      for (const machine of stage.origins) {
        const client = await stage.connect([machine]);
        await client.pipeline([['DEL', 'k'], ...setUp]);
        const advanced = advanceTime(stage, DAY_MS);
        for (let isSet = false; !isSet;) isSet = (await client.call(...write)).value === 1;
        await advanced;
        await stage.sleep(SECOND_US);
        t.deepEqual(events.splice(0), [event], machine.host);
      }
    });
  });
}

for (const [name, setUp, write, event] of [
  ['new key', [], ['setex', 'k', '60', 'v'], 'expired'],
  ['renewed key', STRING, ['expire', 'k', '90'], 'expired'],
  ['renewed field', hashOf(1), HEXPIRE, 'hexpired'],
  ['renewed field of a large hash', hashOf(600), HEXPIRE, 'hexpired'],
] as const) {
  test.serial(`a ${name} that an advance expires before it is stored has one event`, async (t) => {
    await onHealthyCluster(3, SEED, async (stage) => {
      const events = await listenToExpiries(stage);
      const client = await stage.connect();
      for (const machine of stage.origins) {
        await client.pipeline([['DEL', 'k'], ...setUp]);
        const finish = await holdJob(machine, 'k');
        const advanced = advanceTime(stage, DAY_MS);
        await stage.sleep(SECOND_US / 10);
        await Promise.all([finish(write), advanced]);
        await stage.sleep(3 * SECOND_US);
        t.deepEqual(events.splice(0), [event], machine.host);
      }
    });
  });
}
