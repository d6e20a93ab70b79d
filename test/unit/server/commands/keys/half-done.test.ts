import test from 'ava';
import { waitUntil } from '../../../../../scripts/harness/processes/wait.js';
import { LiveServer } from '../live-server.js';

const READY_MS = 60_000;
const KEYS = Array.from({ length: 20 }, (_, index) => `k${index}`);

test('a command that has written some of its keys does not say that it has written none', async (t) => {
  const alone = { n: 1, r: 1, w: 1, sloppy: false };
  const [live, other] = await LiveServer.startCluster(2, alone);
  if (live === undefined || other === undefined) throw new Error('there are two');
  t.teardown(() => live.stop());
  const [self] = live.server.node.membership.nodes().filter(({ port }) => port === live.port);
  await other.stop();
  const { node } = live.server;
  await waitUntil(
    'the loss is noticed',
    READY_MS,
    () => node.membership.nodes().every(({ id }) => id === self?.id || !node.isReachable(id)) || 'not yet',
  );
  const client = await live.connect();
  const away: string[] = [];
  const here: string[] = [];
  for (const key of KEYS) ((await client.ask(`SET ${key} v`)) === '+OK\r\n' ? here : away).push(key);
  t.true(here.length > 0 && away.length > 1);
  const [kept, lost, lostToo] = [here[0], ...away];
  for (const command of [`MSET ${kept} v ${lost} v`, `MSET ${lost} v ${kept} v`, `DEL ${kept} ${lost}`]) {
    t.regex(await client.ask(command), /^-INDOUBT .* may still persist\r\n$/, command);
  }
  await client.ask(`SET ${kept} v`);
  for (const command of [`MSET ${lost} v ${lostToo} v`, `DEL ${lost} ${lostToo}`, `RENAME ${kept} ${lost}`]) {
    t.regex(await client.ask(command), /^-NOREPLICAS .* nothing was written\r\n$/, command);
  }
  t.is(await client.ask(`GET ${kept}`), '$1\r\nv\r\n');
  t.regex(await client.ask(`MGET ${kept} ${lost}`), /^-CLUSTERDOWN /);
});

test('a key that can not take all values of another one takes none', async (t) => {
  const live = await LiveServer.start({ keyspace: 'cart: reconcile=siblings' });
  t.teardown(() => live.stop());
  const client = await live.connect();
  await client.ask(Array.from({ length: 999 }, (_, index) => `SET cart:full ${index}`).join('\r\n'));
  await client.ask('SET cart:1 milk\r\nSET cart:1 bread');
  const before = await client.ask('GET cart:full');
  t.regex(await client.ask('RENAME cart:1 cart:full'), /^-ERR .* nothing was written\r\n$/);
  t.is(await client.ask('GET cart:full'), before);
});
