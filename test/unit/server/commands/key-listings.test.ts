/** Tests `KEYS`, `SCAN` and `DBSIZE` in scripts and functions. */
import anyTest, { type ExecutionContext } from 'ava';
import { Redis } from 'ioredis';
import { waitUntil } from '../../../../scripts/harness/processes/wait.js';
import { LiveServer } from './live-server.js';

const test = anyTest.serial;
const DEADLINE_MS = 120_000;
const COUNT = "return #redis.call('KEYS', ARGV[1])";
const DELETE_LISTED = "return redis.call('DEL', unpack(redis.call('KEYS', ARGV[1])))";
const DELETE_SCANNED = `
  local cursor, count = 0, 0
  repeat
    local page = redis.call('SCAN', cursor, 'MATCH', ARGV[1], 'COUNT', 10)
    cursor = tonumber(page[1])
    for _, key in ipairs(page[2]) do count = count + redis.call('DEL', key) end
  until cursor == 0
  return count`;
const DELETE_PAGE = `
  local page = redis.call('SCAN', ARGV[1], 'COUNT', 50)
  if #page[2] > 0 then redis.call('DEL', unpack(page[2])) end
  return page[1]`;
const LIST_ALL = `
  local keys, page = redis.call('KEYS', '*'), redis.call('SCAN', 0, 'TYPE', 'hash')
  table.sort(keys)
  return {keys, page, redis.call('DBSIZE')}`;

async function open(t: ExecutionContext, count: number, options = {}) {
  t.timeout(DEADLINE_MS);
  const cluster = await LiveServer.startCluster(count, { luaTimeLimit: DEADLINE_MS, ...options });
  const clients = cluster.map(({ port }) => new Redis({ port }));
  t.teardown(async () => {
    for (const client of clients) client.disconnect();
    await Promise.all(cluster.map((live) => live.stop()));
  });
  const [client] = clients;
  const fill = async (prefix: string, size: number): Promise<void> => {
    for (let from = 0; from < size; from += 100)
      await client.mset(
        Array.from({ length: Math.min(100, size - from) }, (_, at) => [prefix + (from + at), 1]).flat(),
      );
  };
  return { cluster, clients, client, fill };
}

test('scripts delete thousands of keys by pattern on five nodes', async (t) => {
  const { client, fill } = await open(t, 5);
  await fill('stays:', 200);
  for (const script of [DELETE_LISTED, DELETE_SCANNED]) {
    await fill('cache:', 3_000);
    await client.sadd('cache:large', ...Array.from({ length: 600 }, (_, at) => `member${at}`));
    t.is(await client.eval(script, 0, 'cache:*'), 3_001);
    t.is((await client.keys('*')).length, 200);
  }
  let cursor = '0';
  do cursor = (await client.eval(DELETE_PAGE, 0, cursor)) as string;
  while (cursor !== '0');
  t.deepEqual(await client.keys('*'), []);
});

test('forwarded, read-only, queued and restricted scripts list the whole cluster', async (t) => {
  const { cluster, clients, client, fill } = await open(t, 5);
  await fill('a:', 50);
  const callback = "function() return #redis.call('KEYS', 'a:*') end";
  const library = `#!lua name=lib\nredis.register_function{function_name='count', callback=${callback}, flags={'no-writes'}}`;
  await client.function('LOAD', library);
  await client.acl('SETUSER', 'app', 'on', 'nopass', '~a:1*', '+@all', '-dbsize');
  await waitUntil('all are counted', DEADLINE_MS, async () => (await client.dbsize()) === 50 || 'not yet');
  const sent = (): number => cluster.reduce((sum, { server }) => sum + server.node.counters.transactions_sent, 0);
  await waitUntil('scripts are forwarded', DEADLINE_MS, async () => {
    await Promise.all(clients.map((each) => each.eval('return 1', 1, 'a:1')));
    return sent() > 0 || 'not yet';
  });
  for (const each of clients) {
    t.is(await each.eval(COUNT, 1, 'a:1', 'a:*'), 50);
    t.is(await each.call('EVAL_RO', "return redis.call('DBSIZE')", 1, 'a:1'), 50);
    t.is(await each.call('FCALL_RO', 'count', 1, 'a:1'), 50);
    const queued = await each.multi().set('{a}b', 1).eval(COUNT, 1, '{a}b', '{a}*').del('{a}b').exec();
    t.deepEqual(queued?.[1], [null, 1]);
    await each.call('AUTH', 'app', 'any');
    t.is(await each.eval(COUNT, 1, 'a:1', 'a:*'), 50);
    await t.throwsAsync(each.eval("return redis.call('DBSIZE')", 1, 'a:1'), { message: /ACL failure/ });
    await t.throwsAsync(each.eval(DELETE_LISTED, 0, 'a:*'), { message: /ACL failure/ });
    await each.call('AUTH', 'default', 'any');
  }
});

for (const [count, options] of [
  [1, {}],
  [3, {}],
  [3, { strict: true }],
] as const) {
  test(`a listing shows the script's own writes, and keeps its place in a pipeline: ${count} ${JSON.stringify(options)}`, async (t) => {
    const { client } = await open(t, count, options);
    await client.mset('gone', 1, 'kept', 1);
    await waitUntil('all are counted', DEADLINE_MS, async () => (await client.dbsize()) === 2 || 'not yet');
    const writes = "redis.call('DEL', 'gone') redis.call('INCR', 'runs') redis.call('HSET', 'new', 'f', 1)";
    t.deepEqual(await client.eval(writes + LIST_ALL, 1, 'kept'), [['kept', 'new', 'runs'], ['0', ['new']], 3]);
    t.is(await client.get('runs'), '1');
    const add = (key: string) => client.eval("return redis.call('SET', ARGV[1], 1)", 1, 'kept', key);
    const counted = () => client.eval(COUNT, 1, 'kept', 'p:*');
    const replies = await Promise.all([
      client.set('p:0', 1),
      add('p:1'),
      counted(),
      add('p:2'),
      counted(),
      client.del('p:0'),
    ]);
    t.deepEqual(replies, ['OK', 'OK', 2, 'OK', 3, 1]);
  });
}

test('a script on a worker thread lists keys, and one that never repeats a pattern fails', async (t) => {
  const { client, fill } = await open(t, 1);
  await fill('a:', 5);
  t.is(await client.eval(`redis.call('INCR', 'runs') local _ = string.rep('x', 3e6) ${COUNT}`, 0, 'a:*'), 5);
  t.is(await client.get('runs'), '1');
  await t.throwsAsync(client.eval("return redis.call('KEYS', math.random())", 0), { message: /at most 500/ });
  await t.throwsAsync(client.eval("return redis.call('SCAN', 'x')", 0), { message: /invalid cursor/ });
});
