import test from 'ava';
import { sendCommand } from '../../../../scripts/harness/processes/send-command.js';
import { runProgram } from '../../../integration/processes.js';
import { LiveServer } from './live-server.js';

const KEYS = Array.from({ length: 300 }, (_, k) => `key:${k}`).sort();

test.serial('redis-cli --cluster info and call count each key once, without an option', async (t) => {
  const cluster = await LiveServer.startCluster(3);
  t.teardown(() => Promise.all(cluster.map((server) => server.stop())));
  const ports = cluster.map(({ port }) => port);
  for (const key of KEYS) await sendCommand(ports[0], 'SET', key, '1');
  const cli = async (words: string, ...more: string[]) => {
    const { output } = await runProgram('redis-cli', ['--cluster', words, `127.0.0.1:${ports[0]}`, ...more]);
    return output;
  };
  t.regex(await cli('info'), new RegExp(`OK\\] ${KEYS.length} keys in 3 masters`));
  t.deepEqual((await cli('call', 'keys', '*')).match(/key:\d+/g)?.sort(), KEYS);
  const counts = [...(await cli('call', 'dbsize')).matchAll(/^127\S+: (\d+)/gm)].map(([, count]) => Number(count));
  t.is(counts.length, 3);
  t.is(
    counts.reduce((sum, count) => sum + count, 0),
    KEYS.length,
  );
  t.is(
    await sendCommand(ports[1] ?? 0, 'DBSIZE'),
    KEYS.length,
    'a client that has not queried the topology sees all keys',
  );
});
