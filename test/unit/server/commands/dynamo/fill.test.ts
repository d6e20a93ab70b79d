import test from 'ava';
import { NodeClient, type NodeReply } from '../../../../../server/client/node-client.js';
import { LiveServer } from '../live-server.js';

const KEYS = Array.from({ length: 40 }, (_, index) => `k${index}`);
const FAR_MS = '4102444800000';

function clientOf({ port }: LiveServer): Promise<NodeClient> {
  return NodeClient.open({ host: '127.0.0.1', port, credentials: undefined, tls: undefined });
}

const textsOf = (reply: NodeReply): string[] => (reply as readonly NodeReply[]).map(String);

test('an import fills in missing keys and preserves client writes made since it began', async (t) => {
  // With four nodes and N = 3, the coordinator is not a replica of every key.
  const servers = await LiveServer.startCluster(4);
  t.teardown(() => Promise.all(servers.map((server) => server.stop())));
  const [ours, theirs] = await Promise.all(servers.slice(0, 2).map(clientOf));
  t.teardown(() => [ours, theirs].map((client) => client.close()));
  const token = String(await ours.call('DYNAMO', 'EMPTY'));
  const newer = KEYS.filter((_key, index) => index % 3 === 0);
  await Promise.all(newer.map((key) => theirs.call('SET', key, 'newer')));
  const kept = await ours.call('DYNAMO', 'FILL', token, ...KEYS.flatMap((key) => [key, 'old', FAR_MS]));
  t.is(kept, newer.length);
  const expected = KEYS.map((_key, index) => (index % 3 === 0 ? 'newer' : 'old'));
  for (const client of [ours, theirs]) t.deepEqual(textsOf(await client.call('MGET', ...KEYS)), expected);
  t.is(String(await theirs.call('PEXPIRETIME', 'k1')), FAR_MS);
  // While clients are active, the import is throttled as background work.
  t.regex(String(await ours.call('INFO', 'healing')), /^background_keys_copies:[1-9]/m);
  t.is(await ours.call('DYNAMO', 'EMPTY'), null);
  t.is(await theirs.call('SET', 'k1', 'newest').then(String), 'OK');
  t.is(String(await ours.call('GET', 'k1')), 'newest');
});

test('FILL rejects a token issued before a flush', async (t) => {
  const servers = await LiveServer.startCluster(3);
  t.teardown(() => Promise.all(servers.map((server) => server.stop())));
  const [client, other] = await Promise.all(servers.slice(0, 2).map(clientOf));
  t.teardown(() => [client, other].map((each) => each.close()));
  const token = String(await client.call('DYNAMO', 'EMPTY'));
  t.is(await other.call('FLUSHALL').then(String), 'OK');
  t.regex(String(await client.call('DYNAMO', 'FILL', token, 'k', 'v', '0')), /ERR the database was flushed since/);
  const next = String(await client.call('DYNAMO', 'EMPTY'));
  t.is(await client.call('DYNAMO', 'FILL', next, 'k', 'v', '0'), 0);
  t.is(String(await other.call('GET', 'k')), 'v');
});

test('FILL writes nothing if its token or arguments are invalid', async (t) => {
  const server = await LiveServer.start();
  t.teardown(() => server.stop());
  const client = await clientOf(server);
  t.teardown(() => client.close());
  const token = String(await client.call('DYNAMO', 'EMPTY'));
  const later = `${Number(token) + 1e9}`;
  t.regex(String(await client.call('DYNAMO', 'FILL', later, 'k', 'v', '0')), /not issued by this node/);
  t.regex(String(await client.call('DYNAMO', 'FILL', 'x', 'k', 'v', '0')), /not issued by this node/);
  t.regex(String(await client.call('DYNAMO', 'FILL', token, 'k', 'v')), /wrong number of arguments/);
  for (const expiry of ['-1', 'x', `${2 ** 60}`]) {
    t.regex(String(await client.call('DYNAMO', 'FILL', token, 'k', 'v', expiry)), /not an integer/);
  }
  t.is(await client.call('DBSIZE'), 0);
});
