import test from 'ava';
import { byMode } from '../../../../run-mode.js';
import { bulks, LiveServer } from '../live-server.js';

const BATCH_SIZE = 1_000;

test('a command that changes many elements delays only commands on the same key', async (t) => {
  const cluster = await LiveServer.startCluster(3);
  t.teardown(() => Promise.all(cluster.map((server) => server.stop())));
  const clients = await Promise.all([...cluster, ...cluster].map((server) => server.connect()));
  const removers = clients.slice(0, 3);
  const [first, second, third] = clients.slice(3);
  const count = byMode(20_000, 60_000);
  for (let from = 0; from < count; from += BATCH_SIZE) {
    const members = Array.from({ length: BATCH_SIZE }, (_, at) => [`${from + at}`, `m${from + at}`]);
    t.is(await first?.ask(bulks('ZADD', 'many', ...members.flat())), `:${BATCH_SIZE}\r\n`);
  }
  const removed = removers.map((client) => client.ask(`ZREMRANGEBYRANK many 0 ${count / 4 - 1}`));
  let isDone = false;
  const all = Promise.all(removed).finally(() => {
    isDone = true;
  });
  const added = second?.ask('ZADD many 1000000 last');
  let replies = 0;
  for (; !isDone; replies++) t.is(await third?.ask('SET other 1'), '+OK\r\n');
  t.deepEqual(await all, new Array(3).fill(`:${count / 4}\r\n`));
  t.is(await added, ':1\r\n');
  t.true(replies > 1);
  t.is(await first?.ask('ZCARD many'), `:${count / 4 + 1}\r\n`);
});
