import test from 'ava';
import { sendCommand } from '../../../../scripts/harness/processes/send-command.js';
import { LiveServer } from '../commands/live-server.js';

test('with N=1, a script on remote keys commits its write to an undeclared local key', async (t) => {
  const cluster = await LiveServer.startCluster(2, { n: 1, r: 1, w: 1 });
  t.teardown(async () => {
    await Promise.all(cluster.map((node) => node.stop()));
  });
  const [{ port }] = cluster;
  // Keyspace events keep the script on the client's node.
  await sendCommand(port, 'CONFIG', 'SET', 'notify-keyspace-events', 'KA');
  // Enough pairs of keys to have each key on either node.
  const keys = Array.from({ length: 64 }, (_, at) => `other:${at * 7919}`);
  for (const [at, key] of keys.entries())
    await sendCommand(port, 'EVAL', "redis.call('MSET', KEYS[1], 1, ARGV[1], 1)", '1', `declared:${at}`, key);
  t.is(Number(await sendCommand(port, 'EXISTS', ...keys)), keys.length);
});
