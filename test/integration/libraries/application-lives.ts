/**
 * The short form of `npm run bench -- apps`: checks the applications' results on five nodes, and ignores their speed.
 */
import test from 'ava';
import { problemsOf, runApplication } from '../../../scripts/bench/apps/application-run.js';
import type { Application } from '../../../scripts/bench/apps/applications.js';
import { sendCommand } from '../../../scripts/harness/processes/send-command.js';
import { READY_MS, TestCluster, waitUntilCaughtUp } from '../processes.js';

/** A queue shows a wrong priority only if it gets over 200 jobs, because its workers hold up to 50. */
export async function declareApplicationTests(applications: readonly Application[], backlog: number): Promise<void> {
  const cluster = await TestCluster.start({ nodeCount: 5 });
  const { ports } = cluster;
  test.before(() => waitUntilCaughtUp(ports));
  test.after.always(() => cluster.close());
  for (const application of applications) {
    test.serial(`the application '${application.name}' gives the results that it gives on Redis`, async (t) => {
      await sendCommand(ports[0], 'FLUSHALL');
      const outcome = await runApplication(
        application,
        { ports, pids: [] },
        { backlog, idleMs: 200, stallMs: READY_MS },
      );
      t.deepEqual(problemsOf(outcome), []);
      t.true(outcome.phases.some(({ name }) => name === 'clean-up'));
    });
  }
}
