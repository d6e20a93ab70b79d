/**
 * The manual's example users can do what their pages say, and no more. Each user is created on one node and used on
 * another. The tests of backup, verify and Prometheus run those programs with the same rules.
 */
import { readdirSync, readFileSync } from 'node:fs';
import test from 'ava';
import { Cluster, Redis } from 'ioredis';
import { TestCluster } from './processes.js';

const HOST = '127.0.0.1';
const PASSWORD = 'secret';
const manual = readdirSync('server/docs')
  .filter((name) => name.endsWith('.md'))
  .map((name) => readFileSync(`server/docs/${name}`, 'utf8'))
  .join('\n');
const users = new Map(
  [...manual.matchAll(/^(?:user|redis-cli .*ACL SETUSER) (\w+) on \S+ (.*)$/gm)].map(([, name = '', rules = '']) => [
    name,
    rules.replaceAll("'", ''),
  ]),
).set('verify', /~\* \+@read \+info[^`\n]*/.exec(manual)?.[0] ?? '');

const cluster = await TestCluster.start();
const [firstPort = 0, secondPort = 0] = cluster.ports;
const admin = new Redis(firstPort, HOST);
for (const [name, rules] of users) await admin.call('ACL', 'SETUSER', name, 'on', `>${PASSWORD}`, ...rules.split(' '));
await admin.mset('cart:1', 'milk', 'private', 'hidden');
test.after.always(async () => {
  admin.disconnect();
  await cluster.close();
});

function send(client: Redis, line: string): Promise<unknown> {
  const [name = '', ...args] = line.split(' ');
  return client.call(name, ...args);
}

/** The commands of an ACL category that a user may run when all their keys and channels are named `1`. */
async function permitted(user: string, category: string): Promise<string[]> {
  const names: string[] = [];
  for (const name of (await admin.call('ACL', 'CAT', category)) as string[]) {
    const [info] = (await admin.call('COMMAND', 'INFO', name)) as ([string, number] | null)[];
    if (!info) continue;
    const words = name === 'xreadgroup' ? [name, 'GROUP', 'g', 'c', 'STREAMS'] : name.split('|');
    while (words.length < Math.abs(info[1])) words.push('1');
    if ((await admin.call('ACL', 'DRYRUN', user, ...words)) === 'OK') names.push(name);
  }
  return names.sort();
}

const RESTRICTED = {
  shop: {
    allowed: ['GET cart:1', 'SCAN 0', 'CLUSTER SHARDS', 'WATCH cart:2', 'MULTI', 'HSET cart:2 milk 1', 'EXEC'],
    denied: ['GET private', 'COPY private cart:3', 'PFMERGE private', 'FUNCTION FLUSH', 'EVAL return 0'],
    dangerous: ['info'],
  },
  backup: {
    allowed: ['SELECT 0', 'DBSIZE', 'SCAN 0', 'DUMP private', 'FUNCTION DUMP', 'DYNAMO DATABASES'],
    denied: ['DEL private', 'ACL LIST'],
    dangerous: ['dynamo|backup', 'info'],
  },
  viewer: {
    allowed: [
      ...['SELECT 0', 'SCAN 0', 'GET private', 'DYNAMO VERSIONS private'],
      ...['STATUS', 'HISTORY', 'SLOWLOG', 'HOTKEYS', 'BIGKEYS', 'QUEUES'].map((report) => `DYNAMO ${report}`),
    ],
    denied: ['SET private changed', 'ACL LIST'],
    dangerous: ['dynamo|history', 'dynamo|slowlog', 'dynamo|status', 'keys', 'sort_ro'],
  },
  editor: {
    allowed: ['SCAN 0', 'TYPE app:1', 'WATCH app:1', 'MULTI', 'HSET app:1 f v', 'EXEC', 'RENAMENX app:1 app:2'],
    denied: ['GET private', 'DEL private', 'SELECT 1', 'FLUSHDB', 'FUNCTION FLUSH'],
    dangerous: [],
  },
  prometheus: {
    allowed: ['INFO', 'CLUSTER INFO', 'LATENCY HISTOGRAM', 'LATENCY LATEST', 'SLOWLOG LEN', 'SLOWLOG GET'],
    denied: ['GET private', 'SCAN 0', 'SLOWLOG RESET'],
    dangerous: ['info', 'latency|histogram', 'latency|latest', 'slowlog|get', 'slowlog|len'],
  },
  hook: {
    // `DYNAMO LEAVE` would change the cluster, so only the list of dangerous commands checks its permissions.
    allowed: [],
    denied: ['GET private', 'INFO', 'ACL LIST'],
    dangerous: ['dynamo|canstop', 'dynamo|leave'],
  },
  verify: {
    allowed: ['INFO', 'SCAN 0', 'DUMP private', 'FUNCTION LIST', 'CLUSTER NODES'],
    denied: ['DEL private', 'ACL LIST'],
    dangerous: ['info', 'keys', 'sort_ro'],
  },
};

test('every example user in the manual is tested', (t) => {
  t.deepEqual([...users.keys()].sort(), [...Object.keys(RESTRICTED), 'ops'].sort());
});

for (const [username, { allowed, denied, dangerous }] of Object.entries(RESTRICTED)) {
  test(`the example user ${username} has the documented permissions and no others`, async (t) => {
    const client = new Redis(secondPort, HOST, { username, password: PASSWORD, enableReadyCheck: false });
    t.teardown(() => client.disconnect());
    for (const line of allowed) await t.notThrowsAsync(send(client, line), line);
    for (const line of denied) await t.throwsAsync(send(client, line), { message: /^NOPERM/ }, line);
    t.deepEqual(await permitted(username, 'write'), []);
    t.deepEqual(await permitted(username, 'pubsub'), []);
    t.deepEqual(await permitted(username, 'dangerous'), dangerous);
  });
}

test('the example user ops may do everything', async (t) => {
  for (const category of ['read', 'write', 'pubsub', 'dangerous']) {
    const all = await permitted('default', category);
    t.not(all.length, 0);
    t.deepEqual(await permitted('ops', category), all);
  }
});

test('the example user shop can use a cluster client', async (t) => {
  const redisOptions = { username: 'shop', password: PASSWORD };
  const client = new Cluster([{ host: HOST, port: secondPort }], { redisOptions });
  t.teardown(() => client.disconnect());
  t.is(await client.get('cart:1'), 'milk');
});
