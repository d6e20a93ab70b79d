/** The errors of commands that name a client of another node. `simulation/server/client-ids.test.ts` has the rest. */
import test, { type ExecutionContext } from 'ava';
import { LiveServer } from '../live-server.js';

const NO_TARGET = '-ERR The client ID you want redirect to does not exist\r\n';

async function twoClients(t: ExecutionContext, options = {}) {
  const cluster = await LiveServer.startCluster(2, options);
  t.teardown(() => Promise.all(cluster.map((live) => live.stop())));
  const [here, there] = await Promise.all(cluster.map((live) => live.connect()));
  return { here, there, id: (await there.ask('CLIENT ID')).slice(1, -2) };
}

test('the errors for a client of another node are those of one Redis', async (t) => {
  const { here, there, id } = await twoClients(t);
  const popped = there.ask('BLPOP list 0');
  while ((await here.ask(`CLIENT UNBLOCK ${id} ERROR`)) !== ':1\r\n');
  t.regex(await popped, /^-UNBLOCKED/);
  t.is(await here.ask(`CLIENT TRACKING ON REDIRECT ${id} NONSENSE`), '-ERR syntax error\r\n');
  t.is(await here.ask(`CLIENT TRACKING ON REDIRECT ${Number.MAX_SAFE_INTEGER} NONSENSE`), NO_TARGET);
  await here.ask('ACL SETUSER plain on nopass +@all -@admin');
  await here.ask('AUTH plain any');
  for (const command of ['KILL ID', 'LIST ID', 'UNBLOCK'])
    t.regex(await here.ask(`CLIENT ${command} ${id}`), /^-NOPERM/);
  t.is(await there.ask('PING'), '+PONG\r\n');
});

test('a client of a node that speaks protocol 15 counts as missing', async (t) => {
  const { here, id } = await twoClients(t, { protocolVersionMax: 15 });
  t.is(await here.ask(`CLIENT KILL ID ${id}`), ':0\r\n');
  t.is(await here.ask(`CLIENT TRACKING ON REDIRECT ${id}`), NO_TARGET);
});
