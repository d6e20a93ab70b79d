import test from 'ava';
import { waitUntil } from '../../../../../scripts/harness/processes/wait.js';
import { LiveServer } from '../../commands/live-server.js';

const DEADLINE_MS = 120_000;

test('a node whose handler fails is silent, and is not mistaken for an older release', async (t) => {
  const lives = await LiveServer.startCluster(3, {});
  t.teardown(async () => {
    for (const live of lives) await live.stop();
  });
  const [asking, failing, older] = lives.map(({ server }) => server);
  let hasFailed = false;
  let outcome: unknown;
  asking.allNodes.handle('test', () => 'result');
  failing.allNodes.handle('test', () => {
    hasFailed = true;
    throw new Error('no report');
  });
  await waitUntil('both peers respond', DEADLINE_MS, async () => {
    const { responses, unsupported } = await asking.allNodes.query('test');
    outcome = [[...responses.values()], unsupported.length];
    return (hasFailed && unsupported.includes(older.node.membership.self.id)) || 'a peer is late';
  });
  t.deepEqual(outcome, [['result'], 1]);
});
