/** Tests the cluster-wide key and slow log reports on three in-process servers. */
import test, { type ExecutionContext } from 'ava';
import { Redis } from 'ioredis';
import { waitUntil } from '../../../../../scripts/harness/processes/wait.js';
import type {
  BigKeysReport,
  HotKeysReport,
  QueuesReport,
  SlowLogReport,
} from '../../../../../server/monitoring/cluster/report-fields.js';
import { longTest } from '../../../../long-test.js';
import { LiveServer } from '../../commands/live-server.js';

const DEADLINE_MS = 120_000;

async function start(t: ExecutionContext, options = {}) {
  const servers = await LiveServer.startCluster(3, options);
  const clients: Redis[] = [];
  t.teardown(async () => {
    for (const client of clients) client.disconnect();
    for (const live of servers) await live.stop();
  });
  const connect = (index: number, options: { db?: number; username?: string; password?: string } = {}): Redis => {
    const client = new Redis({ host: '127.0.0.1', port: servers[index].port, enableReadyCheck: false, ...options });
    clients.push(client);
    return client;
  };
  return { lives: servers, connect };
}

async function report<Report>(client: Redis, ...words: (string | number)[]): Promise<Report> {
  return JSON.parse(String(await client.call('DYNAMO', ...words)));
}

/** Waits until a complete report has these rows. */
function waitForRows(client: Redis, words: string, rows: readonly string[]): Promise<void> {
  return waitUntil(`${words} shows ${rows}`, DEADLINE_MS, async () => {
    const result = await report<BigKeysReport | QueuesReport>(client, ...words.split(' '));
    const shown =
      'keys' in result
        ? result.keys.map(({ db, key, type, elements }) => `${db} ${key} ${type} ${elements}`)
        : result.queues.map(({ key, type, length, waiting }) => `${key} ${type} ${length} ${waiting}`);
    return (result.complete && shown.join() === rows.join()) || JSON.stringify(result);
  });
}

const numbers = (count: number): string[] => Array.from({ length: count }, (_, at) => String(at));

longTest('BIGKEYS reports the top keys by size and element count, and tracks changes', async (t) => {
  // Only one replica reports each key. W = 3 ensures that it has every acknowledged write.
  const { connect } = await start(t, { w: 3 });
  const client = connect(0);
  for (const part of numbers(35)) await client.mset(numbers(100).flatMap((key) => [`${part} ${key}`, 'x']));
  await client.set(Buffer.from('big\xff', 'latin1'), 'x'.repeat(900_000));
  await connect(1, { db: 3 }).set('other', 'x'.repeat(800_000));
  await client.sadd('set', numbers(3100));
  await client.rpush('list', ...numbers(3000));
  await client.hset('hash', 'a', 1, 'b', 2);
  await waitForRows(client, 'BIGKEYS 2', [
    '0 big\xff string null',
    '3 other string null',
    '0 set set 3100',
    '0 list list 3000',
  ]);
  const [big] = (await report<BigKeysReport>(connect(2), 'BIGKEYS', 1)).keys;
  t.true(big.bytes > 900_000 && big.bytes < 900_200);

  await client.del(Buffer.from('big\xff', 'latin1'), 'set');
  await client.swapdb(3, 4);
  await waitForRows(client, 'BIGKEYS 2', ['4 other string null', '0 list list 3000', '0 hash hash 2']);
  await client.set('new', 'x'.repeat(1_000_000));
  await client.ltrim('list', 0, 999);
  const [first] = (await report<BigKeysReport>(client, 'BIGKEYS')).keys;
  t.is(first.key, 'new', 'a newly written key appears without a scan');
  await waitForRows(client, 'BIGKEYS 1', ['0 new string null', '0 list list 1000']);
  await client.pexpire('new', 1);
  await waitForRows(client, 'BIGKEYS 1', ['4 other string null', '0 list list 1000']);
  await client.flushall();
  t.deepEqual((await report<BigKeysReport>(client, 'BIGKEYS')).keys, []);
  await client.rpush('list', ...numbers(700));
  await waitForRows(client, 'BIGKEYS', ['0 list list 700']);
  await client.del('list');
  await client.call('ARINSERT', 'array', 'a', 'b');
  await waitForRows(client, 'BIGKEYS', ['0 array array 2']);
  await client.set('short', 'x');
  t.is((await report<BigKeysReport>(client, 'BIGKEYS')).keys.at(-1)?.key, 'short');
});

longTest('QUEUES reports queue lengths and blocked clients across all nodes', async (t) => {
  const { connect } = await start(t);
  const client = connect(0);
  await client.rpush('jobs', ...numbers(2000));
  await client.rpush('few', 'a');
  await client.sadd('no queue', numbers(3000));
  await Promise.all(numbers(700).map((n) => client.xadd('long', '*', 'n', n)));
  await Promise.all(numbers(3).map((n) => client.xadd('short', '*', 'n', n)));
  for (const stream of ['long', 'short']) {
    await client.xgroup('CREATE', stream, 'group', '0');
    await client.xreadgroup('GROUP', 'group', 'one', 'STREAMS', stream, '>');
  }
  const workers = numbers(30).map((_, at) => connect(at % 3).blpop('empty', 0));
  const others = [connect(1).bzpopmin('timers', 0), connect(2).xread('BLOCK', 0, 'STREAMS', 'short', '$')];
  const awaited = ['short stream 3 1', 'empty list 0 30', 'timers zset 0 1'];
  await waitForRows(client, 'QUEUES 2', ['jobs list 2000 0', 'long stream 700 0', ...awaited]);

  await client.rpush('empty', ...numbers(30));
  await client.zadd('timers', 1, 'a');
  await client.xadd('short', '*', 'n', 4);
  await client.lpop('jobs', 1500);
  await Promise.all([...workers, ...others]);
  await waitForRows(connect(1), 'QUEUES', ['long stream 700 0', 'jobs list 500 0', 'short stream 4 0', 'few list 1 0']);
  t.pass();
});

test.serial("DYNAMO HOTKEYS aggregates all nodes and coexists with Redis's HOTKEYS", async (t) => {
  const { lives: servers, connect } = await start(t);
  const clients = [connect(0), connect(1), connect(2)];
  t.false(servers.some(({ server }) => server.insight.hotKeys.sampler.isOn));
  await clients[0].call('HOTKEYS', 'START', 'METRICS', 1, 'NET');
  t.deepEqual(await report(clients[0], 'HOTKEYS'), { seconds: 0, keys: [], silent: [] });
  const other = connect(1, { db: 2 });
  await waitUntil('the hot keys are reported', DEADLINE_MS, async () => {
    // `warm` is the hotter key on node 1, but `hot` is hotter across the cluster.
    await Promise.all(clients.flatMap((client) => [client.get('hot'), client.incr('hot')]));
    await Promise.all(numbers(3).map(() => other.get('warm')));
    const { keys } = await report<HotKeysReport>(clients[2], 'HOTKEYS', 2);
    const shown = keys.map(({ db, key, perSecond, writesPerSecond }) => [
      db,
      key,
      (writesPerSecond / perSecond).toFixed(1),
    ]);
    return shown.join() === '0,hot,0.5,2,warm,0.0' || JSON.stringify(keys);
  });
  t.true(JSON.stringify(await clients[0].call('HOTKEYS', 'GET')).includes('"hot"'));
});

test.serial('a user sees only the keys that it may read, and no slow log', async (t) => {
  const { connect } = await start(t);
  const admin = connect(0);
  await admin.acl('SETUSER', 'shop', 'on', '>word', '~shop:*', '%W~drop:*', '+@read', '(~* +ping)');
  const shop = connect(0, { username: 'shop', password: 'word' });
  await report(shop, 'HOTKEYS');
  await admin.rpush('secret', ...numbers(50));
  await admin.rpush('drop:box', ...numbers(40));
  await admin.rpush('shop:jobs', 'a');
  const waits = connect(1).blpop('secret line', 0);
  await waitForRows(admin, 'QUEUES 1', ['secret list 50 0', 'secret line list 0 1']);
  await waitForRows(shop, 'QUEUES 1', ['shop:jobs list 1 0']);
  await waitForRows(shop, 'BIGKEYS 1', ['0 shop:jobs list 1']);
  await Promise.all([admin.llen('secret'), admin.llen('shop:jobs')]);
  const { keys } = await report<HotKeysReport>(shop, 'HOTKEYS');
  t.deepEqual(
    keys.map(({ key }) => key),
    ['shop:jobs'],
  );
  await t.throwsAsync(report(shop, 'SLOWLOG'), { message: /^NOPERM/ });
  await t.throwsAsync(report(shop, 'HISTORY'), { message: /^NOPERM/ });
  await admin.rpush('secret line', 'a');
  await waits;
});

test.serial('SLOWLOG has the requests of all nodes, the newest first', async (t) => {
  const { lives: servers, connect } = await start(t);
  for (const index of [1, 2]) {
    const client = connect(index);
    await client.client('SETNAME', `app${index}`);
    await client.config('SET', 'slowlog-log-slower-than', '0');
    await client.get(Buffer.from([0xf0 + index]));
  }
  const { entries, silent } = await report<SlowLogReport>(connect(0), 'SLOWLOG');
  t.deepEqual(silent, []);
  t.true(entries.every(({ atMs }, at) => at === 0 || atMs <= entries[at - 1].atMs));
  const gets = entries
    .filter(({ args }) => args[0] === 'get')
    .map(({ node, args, client }) => [args[1], node, client.split(' ')[1]]);
  const idOf = (index: number) => servers[index].server.node.membership.self.id;
  t.deepEqual(gets.sort(), [
    ['\xf1', idOf(1), 'app1'],
    ['\xf2', idOf(2), 'app2'],
  ]);
  t.is((await report<SlowLogReport>(connect(0), 'SLOWLOG', 1)).entries.length, 1);
});

test.serial('the monitoring commands reject invalid arguments', async (t) => {
  const live = await LiveServer.start();
  t.teardown(() => live.stop());
  const client = await live.connect();
  for (const name of ['HOTKEYS', 'BIGKEYS', 'QUEUES', 'SLOWLOG']) {
    for (const count of ['0', '201', '-1', 'x']) {
      t.is(await client.ask(`DYNAMO ${name} ${count}`), '-ERR count must be a number from 1 to 200\r\n');
    }
    t.is(await client.ask(`DYNAMO ${name} 1 2`), '-ERR syntax error\r\n');
  }
  t.is(await client.ask('DYNAMO HISTORY SINCE'), '-ERR syntax error\r\n');
  t.is(await client.ask('DYNAMO HISTORY UNTIL 1'), '-ERR syntax error\r\n');
  t.regex(await client.ask('DYNAMO HISTORY SINCE x'), /^-ERR value is not an integer/);
  t.regex(await client.ask('DYNAMO HISTORY COMMAND nosuch'), /^-ERR no such command/);
  t.regex(await client.ask('DYNAMO HISTORY NODE nosuch'), /^-ERR no such node/);
  t.regex(await client.ask('DYNAMO HISTORY SINCE 9223372036854775807 COMMAND CONFIG|SET'), /"timesMs":\[\]/);
});
