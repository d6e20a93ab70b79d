import testOf, { type TestFn } from 'ava';
import { bulk, LiveServer } from '../live-server.js';

const test = testOf as TestFn<LiveServer>;

test.beforeEach(async (t) => {
  t.context = await LiveServer.start({ clusterSecret: 'sixteen letters!' });
});
test.afterEach.always((t) => t.context.stop());

test('COMMAND lists as many commands as COMMAND COUNT reports', async (t) => {
  const client = await t.context.connect();
  const count = Number((await client.ask('COMMAND COUNT')).slice(1));
  t.true((await client.ask('COMMAND')).startsWith(`*${count}\r\n*10\r\n`));
  t.true((await client.ask('COMMAND INFO')).startsWith(`*${count}\r\n*10\r\n`));
  t.true((await client.ask('COMMAND DOCS')).startsWith(`*${count * 2}\r\n`));
  t.true((await client.ask('COMMAND LIST')).includes(bulk('client|setname')));
});

test('COMMAND omits disabled commands, and lists renamed ones by their original name', async (t) => {
  const renamed = await LiveServer.start({ foreign: { 'rename-command': 'keys  config  get fetch' } });
  t.teardown(() => renamed.stop());
  const [client, ordinary] = [await renamed.connect(), await t.context.connect()];
  const count = Number((await ordinary.ask('COMMAND COUNT')).slice(1)) - 2;
  t.is(await client.ask('COMMAND COUNT'), `:${count}\r\n`);
  t.true((await client.ask('COMMAND')).startsWith(`*${count}\r\n`));
  t.true((await client.ask('COMMAND DOCS')).startsWith(`*${count * 2}\r\n`));
  const list = await client.ask('COMMAND LIST');
  const listed = ['keys', 'config', 'config|get', 'get', 'fetch'].filter((name) => list.includes(bulk(name)));
  t.deepEqual(listed, ['get']);
});

test('the descriptions of all commands are built once per RESP version', async (t) => {
  const client = await t.context.connect();
  const { all } = t.context.server.commands;
  const names = all.map(({ fullName }) => fullName).join(' ');
  const first = all[0];
  const row = first.row;
  let reads = 0;
  Object.defineProperty(first, 'row', { get: () => ++reads && row });
  for (const [round, version] of [2, 3, 2, 3].entries()) {
    await client.ask(`HELLO ${version}`);
    for (const line of ['COMMAND INFO', 'COMMAND DOCS']) {
      const expected = await client.ask(`${line} ${names}`);
      reads = 0;
      t.true((await client.ask(line)) === expected, `${line} in RESP${version}`);
      t.is(reads > 0, round < 2);
    }
  }
});

test('COMMAND DOCS documents arguments and subcommands', async (t) => {
  const client = await t.context.connect();
  await client.ask('HELLO 3');
  t.is(
    await client.ask('COMMAND DOCS echo'),
    `%1\r\n${bulk('echo')}%5\r\n${bulk('summary')}${bulk('Returns the message')}${bulk('since')}${bulk('1.0.0')}` +
      `${bulk('group')}${bulk('connection')}${bulk('complexity')}${bulk('O(1)')}${bulk('arguments')}*1\r\n%3\r\n` +
      `${bulk('name')}${bulk('message')}${bulk('type')}${bulk('string')}${bulk('display_text')}${bulk('message')}`,
  );
  const config = await client.ask('COMMAND DOCS config');
  t.true(config.includes(`${bulk('subcommands')}%5\r\n${bulk('config|get')}%5\r\n`));
  t.true((await client.ask('COMMAND DOCS get')).includes(`${bulk('key_spec_index')}:0\r\n`));
});

test('CONFIG GET never shows a secret', async (t) => {
  const client = await t.context.connect();
  const all = await client.ask('CONFIG GET *');
  t.true(all.includes(bulk('cluster-secret') + bulk('********')));
  t.false(all.includes('sixteen letters!'));
});

test('CONFIG SET takes effect immediately', async (t) => {
  const client = await t.context.connect();
  await client.ask('CONFIG SET maxclients 1');
  const refused = await t.context.connect();
  t.is(await refused.ended(), '-ERR max number of clients reached\r\n');
});

test('INFO returns the requested or default sections in a fixed order', async (t) => {
  const client = await t.context.connect();
  const titles = async (line: string) => (await client.ask(line)).match(/^# \w+/gm)?.map((title) => title.slice(2));
  const defaults = ['Server', 'Clients', 'Memory', 'Persistence', 'Stats', 'Replication', 'CPU', 'Modules'];
  t.deepEqual(await titles('INFO'), [
    ...defaults,
    'Errorstats',
    'Cluster',
    'Dynamo',
    'Healing',
    'Membership',
    'Peers',
    'TLS',
    'Keyspace',
  ]);
  t.deepEqual(await titles('INFO default'), await titles('INFO'));
  t.deepEqual(await titles('INFO keyspace SERVER nosuch server'), ['Server', 'Keyspace']);
  const everything = [
    ...defaults,
    'Commandstats',
    'Errorstats',
    'Latencystats',
    'Latency',
    'Cluster',
    'Dynamo',
    'Healing',
    'Membership',
    'Members',
    'Quorum',
    'Health',
    'Peers',
    'TLS',
    'Keyspace',
  ];
  t.deepEqual(await titles('INFO everything'), everything);
  t.deepEqual(await titles('INFO all'), everything);
  await client.ask('HELLO 3');
  t.regex(await client.ask('INFO cluster'), /^=34\r\ntxt:# Cluster\r\ncluster_enabled:1\r\n\r\n$/);
});

test('INFO has the fields that clients and tools rely on', async (t) => {
  const client = await t.context.connect();
  const info = await client.ask('INFO');
  for (const line of [
    'redis_version:8.8.0',
    'redis_mode:standalone',
    'loading:0',
    'maxmemory_policy:noeviction',
    'role:master',
    'cluster_enabled:1',
    'connected_clients:1',
    'maxclients:10000',
  ]) {
    t.true(info.includes(`\r\n${line}\r\n`), line);
  }
  t.regex(info, /\r\nrun_id:[\da-f]{40}\r\n/);
  t.regex(info, /\r\nlistener0:name=tcp,bind=127\.0\.0\.1,port=\d+\r\n/);
});

test('INFO reports the configured maxmemory and the effective cache limit', async (t) => {
  const client = await t.context.connect();
  const unset = await client.ask('INFO memory dynamo');
  t.true(unset.includes('\r\nmaxmemory:0\r\nmaxmemory_human:0B\r\n'));
  t.regex(unset, /\r\ncached_bytes_max:\d{9,}\r\n/);
  await client.ask('CONFIG SET maxmemory 1mb');
  t.true((await client.ask('INFO memory')).includes('\r\nmaxmemory:1048576\r\nmaxmemory_human:1.00M\r\n'));
});

test('INFO reports loading:1 while the node cannot serve any key', async (t) => {
  const { validator } = t.context.server.node;
  Object.defineProperty(validator, 'isNothingServed', { get: () => true });
  const client = await t.context.connect();
  t.true((await client.ask('INFO persistence')).includes('\r\nloading:1\r\n'));
});

test('INFO dynamo reports quorum settings and coordinator counters', async (t) => {
  const client = await t.context.connect();
  await client.ask('SET a 1');
  await client.ask('GET a');
  await client.ask('GET b');
  const info = await client.ask('INFO dynamo');
  for (const line of [
    'nodes:1',
    'nodes_reachable:1',
    'partitions:256',
    'keyspace_default:n=3,r=2,w=2,sloppy=yes,reconcile=newest,durability=log',
    'reads_one_version:1',
    'reads_no_version:1',
    'coordinated_gets:2',
    'coordinated_puts:1',
    'clock_truncations:0',
  ]) {
    t.true(info.includes(`\r\n${line}\r\n`), `${line} in ${info}`);
  }
});

test('INFO healing reports pending repairs and the share of background work', async (t) => {
  const client = await t.context.connect();
  const info = await client.ask('INFO healing');
  for (const field of [
    'tombstones_pending:0',
    'hints_pending:0',
    'hints_pending_bytes:0',
    'hints_kept:0',
    'read_repairs:0',
  ]) {
    t.true(info.includes(`\r\n${field}\r\n`), `${field} in ${info}`);
  }
  t.regex(info, /\r\nbackground_share:[\d.]+\r\n/);
  t.false((await client.ask('INFO dynamo')).includes('hints_'), 'each field appears in only one section');
});

test('INFO latency reports lifetime and last-minute statistics', async (t) => {
  const client = await t.context.connect();
  await client.ask('SET a 1');
  const info = await client.ask('INFO latency');
  const stats = String.raw`:count=1,mean=[\d.]+,p50=[\d.]+,p99=[\d.]+,p99\.9=[\d.]+,max=[\d.]+`;
  for (const name of ['command_set', 'coordinator_put']) {
    t.regex(info, new RegExp(`\r\nlatency_usec_${name}${stats}\r\nlatency_usec_${name}_last_minute${stats}\r\n`));
  }
});

test('keys are counted by database', async (t) => {
  const client = await t.context.connect();
  t.is(await client.ask('DBSIZE'), ':0\r\n');
  await client.ask('MSET a 1 b 2 c 3');
  await client.ask('DEL c');
  await client.ask('EXPIRE a 1000');
  await client.ask('SET e 5 EX 1000');
  await client.ask('SET e 6');
  await client.ask('SELECT 4');
  await client.ask('SET d 4');
  t.is(await client.ask('DBSIZE'), ':1\r\n');
  t.regex(
    await client.ask('INFO keyspace'),
    // avg_ttl is the full TTL if INFO runs in the same millisecond as EXPIRE.
    /\r\n# Keyspace\r\ndb0:keys=3,expires=1,avg_ttl=(?:1000000|9\d{5})\r\ndb4:keys=1,expires=0,avg_ttl=0\r\n/,
  );
});

test('INFO reflects all earlier commands on its connection', async (t) => {
  const client = await t.context.connect();
  t.regex(await client.ask('MSETNX a 1 b 2\r\nCOPY a c\r\nINFO keyspace'), /^:1\r\n:1\r\n[\s\S]*\r\ndb0:keys=3,/);
});

test('overwriting an expired key increments expired_keys', async (t) => {
  const client = await t.context.connect();
  await client.ask('SET a 1 PX 1');
  while ((await client.ask('GET a')) !== '$-1\r\n') await client.ask('PING');
  await client.ask('SET a 2 EX 1000');
  await client.ask('SET a 3');
  t.regex(await client.ask('INFO stats'), /\r\nexpired_keys:1\r\n/);
  await client.ask('CONFIG RESETSTAT');
  t.regex(await client.ask('INFO stats'), /\r\nexpired_keys:0\r\n/);
});

test('TIME is in seconds and microseconds', async (t) => {
  const client = await t.context.connect();
  const [, seconds, microseconds] =
    /^\*2\r\n\$\d+\r\n(\d+)\r\n\$\d+\r\n(\d+)\r\n$/.exec(await client.ask('TIME')) ?? [];
  const now = Number(seconds) * 1000 + Number(microseconds) / 1000;
  t.true(Math.abs(now - Date.now()) < 60_000);
});

test('SHUTDOWN asks the process to stop and answers nothing', async (t) => {
  const client = await t.context.connect();
  t.is(await client.ask('SHUTDOWN NOSAVE NOW\r\nCLIENT REPLY ON'), '+OK\r\n');
  t.is(t.context.shutdownRequests, 1);
});
