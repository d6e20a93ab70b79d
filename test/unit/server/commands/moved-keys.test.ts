import test from 'ava';
import { LiveServer } from './live-server.js';

const ROUNDS = 40;

test('only one concurrent LMOVE or RENAME succeeds, even if the keys have different replicas', async (t) => {
  const cluster = await LiveServer.startCluster(5);
  t.teardown(() => Promise.all(cluster.map((live) => live.stop())));
  const clients = await Promise.all(cluster.map((live) => live.connect()));
  const [first] = clients;
  const sendToAll = (line: (at: number) => string): Promise<string[]> =>
    Promise.all(clients.map((client, at) => client.ask(line(at))));
  for (let round = 0; round < ROUNDS; round++) {
    await first?.ask(`RPUSH jobs:${round} job`);
    const moved = await sendToAll((at) => `LMOVE jobs:${round} taken:${round}:${at} LEFT RIGHT`);
    t.is(moved.filter((reply) => reply !== '$-1\r\n').length, 1);
    await first?.ask(`SET name:${round} v`);
    const renamed = await sendToAll((at) => `RENAME name:${round} other:${round}:${at}`);
    t.is(renamed.filter((reply) => reply === '+OK\r\n').length, 1);
  }
});
