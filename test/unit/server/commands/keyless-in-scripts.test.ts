/** Tests the commands that scripts can call although they are not on locked keys, such as `INFO` and `FLUSHDB`. */
import anyTest, { type ExecutionContext } from 'ava';
import { Redis } from 'ioredis';
import { REDIS_NAMES, redisCommand } from '../../../../server/protocol/catalog/redis-commands.js';
import { LiveServer } from './live-server.js';

const test = anyTest.serial;
const DEADLINE_MS = 120_000;
/** Keys with different leaders, so that some scripts are forwarded. */
const KEYS = ['a', 'b', 'c', 'd', 'e', 'f'];
/** The undeclared key forces a rerun. */
const CALL = `
  redis.call('INCR', KEYS[1])
  local reply = redis.pcall(unpack(ARGV))
  redis.call('GET', 'other:' .. KEYS[1])
  return reply`;
const ARGUMENTS: Readonly<Record<string, string>> = {
  wait: '2 0',
  waitaof: '0 0 0',
  swapdb: '5 6',
  scan: '0',
  keys: 'none',
  lolwut: 'VERSION 99',
  migrate: '127.0.0.1 1 missing 0 100',
  'cluster|countkeysinslot': '1',
  'cluster|getkeysinslot': '1 1',
  'cluster|slot-stats': 'SLOTSRANGE 1 2',
};

async function open(t: ExecutionContext, count: number) {
  t.timeout(DEADLINE_MS);
  const cluster = await LiveServer.startCluster(count, { luaTimeLimit: DEADLINE_MS });
  const client = new Redis({ port: cluster[0].port });
  t.teardown(async () => {
    client.disconnect();
    await Promise.all(cluster.map((live) => live.stop()));
  });
  return { cluster, client };
}

/** The error text, or the type of the reply. */
function shapeOf(reply: Promise<unknown>): Promise<string> {
  return reply.then(
    (value) => (Array.isArray(value) ? 'array' : value === null ? 'string' : typeof value),
    (error: Error) => error.message.replace(/ script: \w+, on @.*/, ''),
  );
}

async function inTransaction(client: Redis, ...words: [string, ...string[]]): Promise<unknown> {
  const [[error, reply] = []] = (await client.multi([words]).exec()) ?? [];
  if (error) throw error;
  return reply;
}

test('every keyless command that Redis allows in scripts replies there as it does outside', async (t) => {
  const { client, cluster } = await open(t, 4);
  const { commands } = cluster[0].server;
  await client.call('ACL', 'SETUSER', 'limited', 'on', 'nopass', '~*', '+eval', '+incr', '+get', '+auth');
  const limited = new Redis({ port: cluster[0].port, username: 'limited', password: 'x', enableReadyCheck: false });
  t.teardown(() => limited.disconnect());
  await client.function('LOAD', `#!lua name=l\nredis.register_function('f', function(KEYS, ARGV) ${CALL} end)`);
  let count = 0;
  for (const name of REDIS_NAMES) {
    const row = redisCommand(name);
    const isContainer = REDIS_NAMES.some((other) => other.startsWith(`${name}|`));
    const isKeyless = row?.keys === undefined || name === 'migrate';
    if (!row || !isKeyless || isContainer || row.flags.includes('noscript') || !commands.named(name)) continue;
    const [first, ...rest] = [...name.split('|'), ...(ARGUMENTS[name]?.split(' ') ?? [])];
    while (rest.length + 1 < Math.abs(row.arity)) rest.push('0');
    const key = KEYS[count++ % KEYS.length];
    const words = ['1', key, first, ...rest];
    const expected = await shapeOf(client.call(first, ...rest));
    t.is(await shapeOf(client.call('EVAL', CALL, ...words)), expected, name);
    t.is(await shapeOf(client.call('FCALL', 'f', ...words)), expected, `${name} in a function`);
    t.is(await shapeOf(inTransaction(client, 'eval', CALL, ...words)), expected, `${name} in a transaction`);
    t.regex(await shapeOf(limited.call('EVAL', CALL, ...words)), /^ERR ACL failure in script/, name);
  }
  t.true(count > 60);
});

test("a script reports on its client's node and connection, and changes neither", async (t) => {
  const { client } = await open(t, 4);
  const runId = /run_id:(\w+)/.exec(await client.info('server'))?.[1];
  for (const key of KEYS) {
    t.is(await client.eval("return redis.call('INFO', 'server'):match('run_id:(%w+)')", 1, key), runId);
    await client.set(key, 0);
    await client.wait(2, 0);
    t.is(await client.eval(CALL, 1, key, 'WAIT', 5, 0).then((held) => typeof held), 'number');
    t.is(await client.get(key), '1');
  }
  await client.eval(CALL, 1, 'a', 'READONLY');
  t.regex(`${await client.client('INFO')}`, /flags=N/);
});

test('RANDOMKEY in a script follows its writes', async (t) => {
  const { client } = await open(t, 3);
  await client.mset(Array.from({ length: 60 }, (_, at) => [`k${at}`, 1]).flat());
  const drain = `
    local count = 0
    for key in function() return redis.call('RANDOMKEY') or nil end do count = count + redis.call('DEL', key) end
    redis.call('SET', 'new', 1)
    return {count, redis.call('RANDOMKEY')}`;
  t.deepEqual(await client.eval(drain, 0), [60, 'new']);
});

test('a flush or swap in a script takes effect once, between the calls before and after it', async (t) => {
  const { client } = await open(t, 4);
  const script = `
    local kept = redis.call('GET', 'kept')
    redis.call('SET', 'before', 1)
    redis.call('SELECT', 1)
    redis.call('INCR', 'runs')
    redis.call('SWAPDB', 1, 2)
    redis.call('SELECT', 0)
    redis.call('FLUSHDB')
    redis.call('SET', 'kept', kept)
    return redis.call('KEYS', '*')`;
  for (const isQueued of [false, true]) {
    const pipeline = client.pipeline().flushall().set('kept', 'v');
    if (isQueued) pipeline.call('MULTI');
    pipeline.eval("redis.call('SET', 'earlier', 1)", 0).eval(script, 0).eval("redis.call('SET', 'later', 1)", 0);
    if (isQueued) pipeline.call('EXEC');
    const replies = (await pipeline.exec()) ?? [];
    t.deepEqual(isQueued ? replies.at(-1)?.[1] : replies.slice(2).map(([, reply]) => reply), [null, ['kept'], null]);
    t.deepEqual(await client.mget('kept', 'earlier', 'before', 'later'), ['v', null, null, '1']);
    t.is(await client.eval("redis.call('SELECT', 2) return redis.call('GET', 'runs')", 0), '1');
  }
  const random = "redis.call('SET', 'k', math.random(1000000000)) redis.call('FLUSHDB')";
  await t.throwsAsync(client.eval(random, 0), { message: /^INDOUBT .*math.random/ });
  t.is(await client.dbsize(), 0);
  await t.throwsAsync(client.eval_ro("redis.call('FLUSHALL')", 0), { message: /Write commands are not allowed/ });
});

test('a script that is ended after a flush does not claim to have written nothing', async (t) => {
  const { client } = await open(t, 1);
  await client.config('SET', 'lua-time-limit', 200);
  for (const loop of ['while true do end', 'table.sort({1, 2}, function() while true do end end)']) {
    const ended = client.eval(`redis.call('FLUSHDB') ${loop}`, 0);
    await t.throwsAsync(ended, { message: /lua-time-limit. Its writes up to its last FLUSHDB/ });
  }
});

test("a script that swaps in a transaction lists the transaction's earlier writes", async (t) => {
  const { client } = await open(t, 1);
  const script = "local keys = redis.call('KEYS', '*') redis.call('SWAPDB', 0, 1) return keys";
  t.deepEqual((await client.multi().set('k', 1).eval(script, 0).exec())?.[1], [null, ['k']]);
});
