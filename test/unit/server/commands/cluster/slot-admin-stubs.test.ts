/**
 * Tests Redis Cluster's slot administration commands. Most are stubs, because Cartwheel assigns slots automatically.
 */
import testOf, { type TestFn } from 'ava';
import { slotOf } from '../../../../../cluster/ring/slots.js';
import { bulk, LiveServer } from '../live-server.js';

const test = testOf as TestFn<LiveServer>;

test.beforeEach(async (t) => {
  t.context = await LiveServer.start();
});
test.afterEach.always((t) => t.context.stop());

const stats = (slot: number, count: number) => `*2\r\n:${slot}\r\n*2\r\n${bulk('key-count')}:${count}\r\n`;

test('CLUSTER SLOT-STATS reports keys per slot in the requested order', async (t) => {
  const client = await t.context.connect();
  const [few, many] = [slotOf(Buffer.from('{a}')), slotOf(Buffer.from('{b}'))];
  await client.ask('MSET {a}1 v {b}1 v {b}2 v');
  t.is(
    await client.ask(`CLUSTER SLOT-STATS SLOTSRANGE ${few} ${few + 1}`),
    `*2\r\n${stats(few, 1)}${stats(few + 1, 0)}`,
  );
  t.is(await client.ask('CLUSTER SLOT-STATS ORDERBY KEY-COUNT LIMIT 2'), `*2\r\n${stats(many, 2)}${stats(few, 1)}`);
  t.is(await client.ask('CLUSTER SLOT-STATS ORDERBY key-count ASC LIMIT 1'), `*1\r\n${stats(0, 0)}`);
  t.is((await client.ask('CLUSTER SLOT-STATS ORDERBY key-count')).slice(0, 8), '*16384\r\n');
  for (const [request, error] of [
    ['SLOTSRANGE 5 4', 'Start slot number 5 is greater than end slot number 4'],
    ['SLOTSRANGE 5 99999', 'Invalid or out of range slot'],
    ['SLOTSRANGE 4', "unknown subcommand or wrong number of arguments for 'SLOT-STATS'. Try CLUSTER HELP."],
    ['ORDERBY key-count LIMIT 0', 'Limit has to lie in between 1 and 16384 (maximum number of slots).'],
    ['ORDERBY key-count DESC ASC', 'Multiple filters of the same type are disallowed.'],
    ['ORDERBY cpu-usec LIMIT 2', 'Unrecognized sort metric for ORDERBY.'],
  ]) {
    t.is(await client.ask(`CLUSTER SLOT-STATS ${request}`), `-ERR ${error}\r\n`);
  }
});

test('manual cluster administration commands reply as if there were nothing to do', async (t) => {
  const client = await t.context.connect();
  const id = await client.ask('CLUSTER MYID');
  t.is(await client.ask('CLUSTER MYSHARDID'), id);
  const [, own = ''] = id.split('\r\n');
  for (const [request, reply] of [
    [`REPLICAS ${own}`, '*0'],
    [`SLAVES ${own}`, '*0'],
    ['REPLICAS abc', '-ERR Unknown node abc'],
    ['LINKS', '*0'],
    ['ADDSLOTS 5', '-ERR Slot 5 is already busy'],
    ['FAILOVER', '-ERR You should send CLUSTER FAILOVER to a replica'],
    ['MIGRATION STATUS ALL', '*0'],
    ['MIGRATION CANCEL ALL', ':0'],
    [
      'MIGRATION IMPORT 1 2',
      '-ERR The ring assigns the slots. Nodes come and go with CLUSTER MEET and CLUSTER FORGET.',
    ],
    ['GETSLOTMIGRATIONS', '*0'],
    ['SAVECONFIG', '+OK'],
  ]) {
    t.is(await client.ask(`CLUSTER ${request}`), `${reply}\r\n`);
  }
});

test('CLUSTER SLOT-STATS reports CPU time and traffic only while slot stats are enabled', async (t) => {
  const client = await t.context.connect();
  const slot = slotOf(Buffer.from('a'));
  const first = (metric: string) => client.ask(`CLUSTER SLOT-STATS ORDERBY ${metric} LIMIT 1`);
  const statsPattern = (us: string, bytesIn: number, bytesOut: number) =>
    new RegExp(
      `^\\*1\\s+\\*2\\s+:${slot}\\s.*cpu-usec\\s+:${us}\\s.*-in\\s+:${bytesIn}\\s.*-out\\s+:${bytesOut}\\s+$`,
      's',
    );
  t.is(await first('CPU-USEC'), '-ERR Unrecognized sort metric for ORDERBY.\r\n');
  t.is(await client.ask('CONFIG SET cluster-slot-stats-enabled yes'), '+OK\r\n');
  await client.ask('SET a value');
  await client.ask('GET a');
  for (const metric of ['CPU-USEC', 'network-bytes-in', 'network-bytes-out'])
    t.regex(await first(metric), statsPattern('[1-9]\\d*', 51, 16));
  await client.ask('CONFIG RESETSTAT');
  t.regex(await first('key-count'), statsPattern('0', 0, 0));
  await client.ask('CONFIG SET cluster-slot-stats-enabled no');
  t.is(await first('key-count'), `*1\r\n${stats(slot, 1)}`);
});

test('commands that do not apply to Cartwheel return an explanation', async (t) => {
  const client = await t.context.connect();
  for (const [request, reply] of [
    ['TRIMSLOTS RANGES 1 0 5', /^-ERR TRIMSLOTS is not needed/],
    ['CLUSTER SYNCSLOTS ACK', /^-ERR The ring assigns the slots/],
    ['PFDEBUG GETREG key', /^-ERR PFDEBUG is internal to the Redis test suite/],
    ['PFSELFTEST', /^-ERR PFSELFTEST is internal to the Redis test suite/],
    ['BGSAVE CANCEL', /^-ERR Background saving is currently not in progress/],
    ['SHUTDOWN SAFE FAILOVER', /^-ERR SHUTDOWN SAFE is refused by a node that has slots/],
  ] as const) {
    t.regex(await client.ask(request), reply);
  }
});
