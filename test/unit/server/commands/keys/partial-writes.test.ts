import test from 'ava';
import { waitUntil } from '../../../../../scripts/harness/processes/wait.js';
import { LiveServer } from '../live-server.js';

const READY_MS = 60_000;
const KEYS = Array.from({ length: 20 }, (_, index) => `k${index}`);

test('a partially applied multi-key write never reports that nothing was written', async (t) => {
  const singleReplica = { n: 1, r: 1, w: 1, sloppy: false };
  const [live, other] = await LiveServer.startCluster(2, singleReplica);
  if (live === undefined || other === undefined) throw new Error('expected two nodes');
  t.teardown(() => live.stop());
  const [self] = live.server.node.membership.nodes().filter(({ port }) => port === live.port);
  await other.stop();
  const { node } = live.server;
  await waitUntil(
    'the stopped node is detected as down',
    READY_MS,
    () => node.membership.nodes().every(({ id }) => id === self?.id || !node.isReachable(id)) || 'not yet',
  );
  const client = await live.connect();
  const unreachableKeys: string[] = [];
  const localKeys: string[] = [];
  for (const key of KEYS) ((await client.ask(`SET ${key} v`)) === '+OK\r\n' ? localKeys : unreachableKeys).push(key);
  t.true(localKeys.length > 0 && unreachableKeys.length > 1);
  const [kept, lost, lostToo] = [localKeys[0], ...unreachableKeys];
  t.regex(await client.ask(`DEL ${kept} ${lost}`), /^-INDOUBT .* may still persist\r\n$/);
  await client.ask(`SET ${kept} v`);
  for (const command of [
    `MSET ${kept} new ${lost} new`,
    `MSET ${lost} v ${lostToo} v`,
    `DEL ${lost} ${lostToo}`,
    `RENAME ${kept} ${lost}`,
  ]) {
    t.regex(await client.ask(command), /^-NOREPLICAS .* nothing was written\r\n$/, command);
  }
  t.is(await client.ask(`GET ${kept}`), '$1\r\nv\r\n');
  t.regex(await client.ask(`MGET ${kept} ${lost}`), /^-CLUSTERDOWN /);
});

test('RENAME writes nothing if the destination would exceed the sibling limit', async (t) => {
  const live = await LiveServer.start({ keyspace: 'cart: reconcile=siblings' });
  t.teardown(() => live.stop());
  const client = await live.connect();
  await client.ask(Array.from({ length: 999 }, (_, index) => `SET cart:full ${index}`).join('\r\n'));
  await client.ask('SET cart:1 milk\r\nSET cart:1 bread');
  const before = await client.ask('GET cart:full');
  t.regex(await client.ask('RENAME cart:1 cart:full'), /^-ERR .* nothing was written\r\n$/);
  t.is(await client.ask('GET cart:full'), before);
});
