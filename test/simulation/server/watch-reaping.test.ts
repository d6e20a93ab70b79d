/** Tests that `WATCH` notices changes that leave nothing behind. */
import test from 'ava';
import { SEED } from '../../run-mode.js';
import type { Machine } from '../world/machine.js';
import { onHealthyCluster } from './healthy-cluster.js';
import type { Stage } from './stage.js';

const REAPED_WITHIN_US = 20_000_000;

const SETTINGS: Record<string, (stage: Stage, machine: Machine) => Promise<unknown>> = {
  'an eviction policy': (stage, machine) =>
    stage.callAt(machine, ['CONFIG', 'SET', 'maxmemory', '1gb', 'maxmemory-policy', 'allkeys-lru']),
  'a short grace period': async (stage, machine) => {
    await stage.cluster.stop(machine);
    machine.options = { ...machine.options, tombstoneGraceMs: 2_000, clockDriftMaxMs: 100 };
    machine.start();
    await stage.until(() => stage.cluster.isHealthy);
  },
};

function isReaped({ cluster }: Stage, key: string): boolean {
  return cluster.small.machines.every(
    ({ node }) => !node?.replica.peek(node.routes.partitioner.addressOf(0, Buffer.from(key))),
  );
}

for (const [name, configure] of Object.entries(SETTINGS)) {
  test.serial(`with ${name}, EXEC aborts only if a missing key was created and deleted`, async (t) => {
    await onHealthyCluster(4, SEED, async (stage) => {
      const { machines } = stage.cluster.small;
      for (const machine of machines) await configure(stage, machine);
      const writer = await stage.connect();
      const touch = (key: string) =>
        writer.pipeline([
          ['SET', key, 'v'],
          ['DEL', key],
        ]);
      const watch = async (machine: Machine, key: string) => {
        const client = await stage.connect([machine]);
        await client.call('WATCH', key);
        return client;
      };
      for (const machine of machines) {
        await touch('old');
        const [changed, unchanged, old] = await Promise.all(
          ['k', 'untouched', 'old'].map((key) => watch(machine, key)),
        );
        const [closing, unwatching] = await Promise.all([watch(machine, 'k'), watch(machine, 'k')]);
        await Promise.all([touch('k'), touch('unrelated')]);
        await stage.sleep(REAPED_WITHIN_US);
        t.true(isReaped(stage, 'unrelated'));
        t.is((await changed.multi([['PING']])).value, null);
        for (const client of [unchanged, old]) t.deepEqual((await client.multi([['PING']])).value, ['PONG']);
        closing.close();
        await unwatching.call('UNWATCH');
        await stage.until(() => isReaped(stage, 'k'), REAPED_WITHIN_US);
        t.true(isReaped(stage, 'k'));
      }
    });
  });
}

test.serial('EXEC aborts if elements were added to a large collection and removed again', async (t) => {
  await onHealthyCluster(3, SEED, async (stage) => {
    const [watcher, writer] = await stage.connectUsers(2);
    const numbers = (length: number, from = 0): number[] => Array.from({ length }, (_, at) => from + at);
    for (const count of [1, 5_000]) {
      const added = numbers(count, 1_000);
      for (const [add, remove] of [
        ['LPUSH', ['LPOP', 'LPUSH', count]],
        ['SADD', ['SREM', 'SADD', ...added]],
      ] as const) {
        await writer.pipeline([
          ['DEL', add],
          [add, add, ...numbers(600)],
        ]);
        await watcher.call('WATCH', add);
        await writer.multi([[add, add, ...added], remove]);
        t.is((await watcher.multi([['PING']])).value, null, `${add} of ${count}`);
      }
    }
  });
});
