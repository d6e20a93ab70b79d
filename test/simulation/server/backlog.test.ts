/** Compares blocked workers with workers that never block, in simulated time. */
import test from 'ava';
import type { LeaderSelection } from '../../../cluster/quorum/eligibility/leader-selection.js';
import { byMode } from '../../run-mode.js';
import { leadersAt } from '../checkers/leaks.js';
import type { Command } from './client.js';
import { onHealthyCluster } from './healthy-cluster.js';
import type { Stage } from './stage.js';
import { REGISTERED_US } from './workloads/blocked-clients.js';

const WORKERS = 50;
const ROUNDS = 20;

/** Returns the time from the push until each worker has popped `ROUNDS` jobs. */
async function drainUs(stage: Stage, pop: Command, areIdle: boolean): Promise<number> {
  const [producer, ...workers] = await stage.connectUsers(1 + WORKERS);
  const work = () =>
    workers.map(async (worker) => {
      for (let left = ROUNDS; left > 0; left--) await worker.call(...pop);
    });
  const working = areIdle ? work() : undefined;
  await stage.sleep(REGISTERED_US);
  await producer.call('LPUSH', 'jobs', ...Array(WORKERS * ROUNDS).keys());
  const startUs = stage.nowUs;
  await Promise.all(working ?? work());
  return stage.nowUs - startUs;
}

for (const nodes of byMode([5], [3, 5])) {
  test.serial(`idle workers on ${nodes} nodes drain a backlog with few more round trips than RPOP`, async (t) => {
    await onHealthyCluster(nodes, 1, async (stage) => {
      const plainUs = await drainUs(stage, ['RPOP', 'jobs'], false);
      for (const keys of [['jobs'], ['jobs', 'low'], ['high', 'jobs']]) {
        const ratio = (await drainUs(stage, ['BRPOP', ...keys, 0], true)) / plainUs;
        t.log(`BRPOP ${keys.join(' ')}: ${ratio.toFixed(2)} times as long`);
        t.true(ratio < 2 * (1 + keys.indexOf('jobs')));
      }
    });
  });
}

test.serial('workers keep their speed when leaders change during a drain', async (t) => {
  await onHealthyCluster(5, 1, async (stage) => {
    const plainUs = await drainUs(stage, ['RPOP', 'jobs'], false);
    const changed = stage.sleep(REGISTERED_US + plainUs / 2).then(() => {
      for (const machine of stage.cluster.small.machines) (leadersAt(machine) as LeaderSelection).membersChanged();
    });
    const ratio = (await drainUs(stage, ['BRPOP', 'jobs', 0], true)) / plainUs;
    await changed;
    t.log(`${ratio.toFixed(2)} times as long`);
    t.true(ratio < 3);
  });
});
