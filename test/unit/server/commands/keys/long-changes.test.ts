import test from 'ava';
import { byMode } from '../../../../run-mode.js';
import { bulks, LiveServer } from '../live-server.js';

const ADDED_AT_ONCE = 1_000;

test('while a command changes many elements, others of that key wait, and those of other keys do not', async (t) => {
  const cluster = await LiveServer.startCluster(3);
  t.teardown(() => Promise.all(cluster.map((server) => server.stop())));
  const clients = await Promise.all([...cluster, ...cluster].map((server) => server.connect()));
  const removers = clients.slice(0, 3);
  const [first, second, third] = clients.slice(3);
  const count = byMode(20_000, 60_000);
  for (let from = 0; from < count; from += ADDED_AT_ONCE) {
    const members = Array.from({ length: ADDED_AT_ONCE }, (_, at) => [`${from + at}`, `m${from + at}`]);
    t.is(await first?.ask(bulks('ZADD', 'many', ...members.flat())), `:${ADDED_AT_ONCE}\r\n`);
  }
  const removed = removers.map((client) => client.ask(`ZREMRANGEBYRANK many 0 ${count / 4 - 1}`));
  let isOver = false;
  const all = Promise.all(removed).finally(() => {
    isOver = true;
  });
  const added = second?.ask('ZADD many 1000000 last');
  let answers = 0;
  for (; !isOver; answers++) t.is(await third?.ask('SET other 1'), '+OK\r\n');
  t.deepEqual(await all, new Array(3).fill(`:${count / 4}\r\n`));
  t.is(await added, ':1\r\n');
  t.true(answers > 1);
  t.is(await first?.ask('ZCARD many'), `:${count / 4 + 1}\r\n`);
});
