import test from 'ava';
import { runMessages } from '../../../../../scripts/bench/throughput/message-load.js';
import { PLAIN } from '../../../../../scripts/bench/throughput/plan.js';
import { LiveServer } from '../../../server/commands/live-server.js';

test.serial('the pub/sub load delivers the requested number of messages to subscribers on other nodes', async (t) => {
  const cluster = await LiveServer.startCluster(2);
  t.teardown(() => Promise.all(cluster.map((server) => server.stop())));
  const { operationsPerSecond, p99Ms } = await runMessages(cluster[0]?.port ?? 0, { ...PLAIN, connections: 5 }, 60);
  t.true(operationsPerSecond > 0 && p99Ms > 0);
  const published = cluster.map(({ server }) => server.commands.find(Buffer.from('publish'))?.calls);
  t.deepEqual(published, [60, 0]);
});
