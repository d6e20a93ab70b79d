/** Tests scripts, transactions and commands that are sent to a node that is not the leader of their keys. */

import test, { type ExecutionContext } from 'ava';
import { toRead } from '../../../../cluster/executor/locked-key.js';
import { Session } from '../../../../cluster/routing/session.js';
import { waitUntil } from '../../../../scripts/harness/processes/wait.js';
import { encodeCommand } from '../../../../server/protocol/resp/encode-command.js';
import { stubMethod } from '../../../simulation/fixtures/stub-method.js';
import { bulk, LiveServer } from './live-server.js';

const DEADLINE_MS = 120_000;
const INCR = 'redis.call("incr", KEYS[1])';
const COUNT = `EVAL 'return ${INCR}' 1 k`;

function leaderOf({ server }: LiveServer, key: string) {
  const session = server.node.openSession();
  return session.soleLeader([toRead(session.addressOf(0, Buffer.from(key)))]);
}

function untilHealthy(nodes: readonly LiveServer[]): Promise<unknown> {
  const isHealthy = ({ server }: LiveServer): boolean => {
    const session = server.node.openSession();
    return session.hasAllPrimaries(session.addressOf(0, Buffer.from('k')));
  };
  return waitUntil('the nodes catch up', DEADLINE_MS, () => nodes.every(isHealthy) || 'they have not');
}

/** Starts a cluster in which `leader` is the leader of key `k`, and `origin` is the leader of key `other`. */
async function open(t: ExecutionContext) {
  t.timeout(DEADLINE_MS);
  const cluster = await LiveServer.startCluster(3, { luaTimeLimit: DEADLINE_MS });
  t.teardown(() => Promise.all(cluster.map((server) => server.stop())));
  const keys = Array.from({ length: 50 }, (_, at) => `key${at}`);
  const seesAll = (node: LiveServer) => new Set(keys.flatMap((key) => leaderOf(node, key)?.id ?? [])).size === 3;
  await waitUntil('every node is the leader of some key', DEADLINE_MS, () => cluster.every(seesAll) || 'some are not');
  const at = cluster.findIndex((node) => leaderOf(node, 'k')?.peer === undefined);
  const [leader, origin] = [cluster[at], cluster[(at + 1) % 3]];
  const other = keys.find((key) => leaderOf(origin, key)?.peer === undefined);
  const sent = (): number => origin.server.node.counters.transactions_sent;
  const client = await origin.connect();
  // Warm up the interpreter, or its startup time would make the first script count as long-running.
  await client.ask(`EVAL 'return redis.call("ping")' 0`);
  await client.ask('DEL k\r\nINCR {k}ready');
  return { leader, origin, other, sent, client };
}

test.serial(
  "a forwarded script keeps its client's command order, database and protocol, and returns its errors",
  async (t) => {
    const { client, leader, sent } = await open(t);
    await client.ask('HELLO 3\r\nSELECT 2');
    t.is(await client.ask(`SET k 5\r\n${COUNT}\r\n${COUNT}\r\nGET k`), `+OK\r\n:6\r\n:7\r\n${bulk('7')}`);
    t.is(await client.ask(`EVAL 'return {map={a=ARGV[1]}}' 1 k b`), `%1\r\n${bulk('a')}${bulk('b')}`);
    t.regex(await client.ask(`EVAL_RO 'return ${INCR}' 1 k`), /^-ERR Write commands are not allowed/);
    t.regex(await client.ask(`EVAL '${INCR} redis.call("lpop", KEYS[1])' 1 k`), /^-WRONGTYPE /);
    t.regex(await client.ask(`EVALSHA ${'0'.repeat(40)} 1 k`), /^-NOSCRIPT /);
    t.regex(await client.ask(`EVAL 'return (' 1 k`), /^-ERR Error compiling/);
    t.is(sent(), 6);
    t.is(await (await leader.connect()).ask('GET k\r\nSELECT 2\r\nGET k'), `$-1\r\n+OK\r\n${bulk('8')}`);
    t.regex(await client.ask('INFO commandstats'), /cmdstat_lpop:calls=1,.*failed_calls=1/);
    t.is(leader.server.commands.findFull('lpop')?.calls, 0);
  },
);

test.serial('a forwarded function publishes once, before what its client publishes next', async (t) => {
  const { client, origin, sent } = await open(t);
  const listener = await origin.connect();
  await listener.ask('HELLO 3\r\nSUBSCRIBE news');
  const body = "return redis.call('publish', 'news', 'first')";
  await client.ask(`FUNCTION LOAD "#!lua name=lib\\nredis.register_function('Tell', function() ${body} end)"`);
  t.is(await client.ask('FCALL tell 1 k\r\nPUBLISH news second'), ':1\r\n:1\r\n');
  t.deepEqual((await listener.ask('PING')).match(/first|second/g), ['first', 'second']);
  t.is(sent(), 1);
});

test.serial("a declined script and its client's later ones run once at the origin, in order", async (t) => {
  const { client, other, sent } = await open(t);
  const longReply = `EVAL 'return {${INCR}, string.rep("x", 70000)}' 1 k`;
  const otherLeader = `EVAL 'redis.call("incr", ARGV[1]) return ${INCR}' 1 k ${other}`;
  // The three scripts travel together only if all of them, or none, may use undeclared keys.
  const countAnyKey = `EVAL 'return redis.call("incr", ARGV[1])' 1 k k`;
  for (const [count, unsuited] of [
    [COUNT, longReply],
    [countAnyKey, otherLeader],
  ]) {
    await client.ask('DEL k');
    const before = sent();
    const replies = await client.ask([count, unsuited, count].join('\r\n'));
    t.deepEqual(replies.match(/:\d+/g), [':1', ':2', ':3']);
    t.true(sent() - before <= 1);
  }
  t.is(await client.ask(`GET ${other}`), bulk('1'));
});

test.serial('after the leader has lost a script, the origin backs off and then sends the text again', async (t) => {
  const { client, leader, sent } = await open(t);
  const text = `return ${INCR}`;
  const sha = (await client.ask(`SCRIPT LOAD '${text}'`)).split('\r\n')[1];
  const count = `EVALSHA ${sha} 1 k`;
  await client.ask(count);
  const { scripts } = leader.server.node;
  const { add, get } = scripts;
  let isLost = true;
  scripts.get = (name) => (isLost ? undefined : get.call(scripts, name));
  scripts.add = (...args) => {
    isLost = false;
    return add.apply(scripts, args);
  };
  for (let value = 2; value <= 18; value++) t.is(await client.ask(count), `:${value}\r\n`);
  t.is(sent(), 1);
  t.is(await client.ask(count), ':19\r\n');
  t.is(sent(), 2);
});

test.serial('a long-running script moves back to its origin node, where it can be killed', async (t) => {
  const { client, origin, sent } = await open(t);
  const reply = client.ask(`EVAL '${INCR} while true do end' 1 k`);
  const killer = await origin.connect();
  await waitUntil('it is killed', DEADLINE_MS, async () => (await killer.ask('SCRIPT KILL')) === '+OK\r\n' || 'idle');
  t.regex(await reply, /Script killed by user/);
  t.is(sent(), 0);
  t.is(await client.ask(COUNT), ':1\r\n');
});

test.serial("a leader enforces the user's permissions, and the origin logs a denial", async (t) => {
  const { client, origin, sent } = await open(t);
  await client.ask('ACL SETUSER u on >p ~k ~{k}* +@all -decr');
  const user = await origin.connect();
  await user.ask('AUTH u p');
  t.is(await user.ask(`${COUNT}\r\nMULTI\r\nINCR k\r\nEXEC`), ':1\r\n+OK\r\n+QUEUED\r\n*1\r\n:2\r\n');
  t.is(sent(), 2);
  t.regex(await user.ask(`EVAL '${INCR} redis.call("decr", KEYS[1])' 1 k`), /no permissions to run the 'decr' command/);
  t.is(await user.ask('GET k'), bulk('3'));
  t.regex(await client.ask('ACL LOG'), /^\*1\r\n.*count\r\n:1\r\n.*decr/s);
});

test.serial('a job runs at its origin while the leader has other permissions for the user', async (t) => {
  const { client, leader, origin, sent } = await open(t);
  await client.ask('ACL SETUSER u on >p ~k +@all -incr');
  const lagging = leader.server.access.users.find('u');
  lagging?.copyFrom(leader.server.access.users.unrestricted());
  t.regex(await (await origin.connect()).ask(`AUTH u p\r\n${COUNT}`), /no permissions to run the 'incr' command/);
  t.is(sent(), 0);
});

test.serial('a forwarded transaction checks its watches at the leader', async (t) => {
  const { client, leader, sent } = await open(t);
  const other = await leader.connect();
  await client.ask(`SADD {k}set ${Array.from({ length: 600 }, (_, at) => at).join(' ')}`);
  const attempt = async (change: string): Promise<string> => {
    await client.ask('WATCH k {k}set');
    await other.ask(change);
    return (await client.ask('MULTI\r\nINCR k\r\nLPOP k\r\nEXEC')).split('+QUEUED\r\n')[2];
  };
  t.regex(await attempt('PING'), /^\*2\r\n:1\r\n-WRONGTYPE /);
  for (const change of ['INCR k', 'SREM {k}set 7']) t.is(await attempt(change), '*-1\r\n');
  t.is(sent(), 3);
  t.regex(await client.ask('INFO commandstats'), /cmdstat_lpop:calls=1,.*failed_calls=1/);
});

test.serial('forwarded jobs publish their keyspace events once and in order, and are shown to monitors', async (t) => {
  const { client, origin, sent } = await open(t);
  const [listener, monitor] = [await origin.connect(), await origin.connect()];
  await client.ask('CONFIG SET notify-keyspace-events EA');
  await listener.ask('HELLO 3\r\nPSUBSCRIBE __keyevent@0__:*');
  await waitUntil('the leader emits events', DEADLINE_MS, async () => {
    const before = sent();
    await client.ask(`EVAL 'return ${Math.random()}' 1 k`);
    return sent() > before || 'it does not';
  });
  await monitor.ask('MONITOR');
  const before = sent();
  await client.ask(`MULTI\r\nSET k 1\r\n${COUNT}\r\nEXEC\r\nRENAME k {k}new\r\nDEL {k}new`);
  t.is(sent() - before, 2);
  const events = [...(await listener.ask('PING')).matchAll(/__keyevent@0__:(\w+)/g)].map(([, name]) => name);
  t.deepEqual(events, ['set', 'incrby', 'rename_from', 'rename_to', 'del']);
  const shown = [...(await monitor.ask('PING')).matchAll(/(lua)?\] "(\w+)"/g)].map(([, lua, name]) => lua ?? name);
  t.deepEqual(
    shown.filter((name) => !/ECHO|PING/.test(name)),
    ['MULTI', 'SET', 'EVAL', 'lua', 'EXEC', 'RENAME', 'DEL'],
  );
});

test.serial('a tracking client gets invalidations for the keys that its forwarded job has read', async (t) => {
  const { client, origin, sent } = await open(t);
  const reader = await origin.connect();
  await reader.ask('HELLO 3\r\nCLIENT TRACKING on');
  await reader.ask(`MULTI\r\nGET k\r\nEXEC\r\nEVAL 'return redis.call("get", "{k}hidden")' 1 {k}ready`);
  t.is(sent(), 1);
  for (const key of ['k', '{k}hidden']) {
    await client.ask(`INCR ${key}`);
    await waitUntil('the invalidation', DEADLINE_MS, async () => (await reader.ask('PING')).includes(key) || 'none');
  }
});

test.serial('different commands on one key run as one job, with the replies of single commands', async (t) => {
  const { client, leader, origin, sent } = await open(t);
  await untilHealthy([leader, origin]);
  const commands = [
    ['HSET', 'k', 'f', '1'],
    ['EXPIRE', 'k', '900'],
    ['INCR', 'k'],
    ['HGETALL', 'k'],
    ['EVAL', 'return redis.call("del", KEYS[1])', '1', 'k'],
    ['EXISTS', 'k'],
  ];
  const expected = /^:1\r\n:1\r\n-WRONGTYPE [^\r]*\r\n\*2\r\n\$1\r\nf\r\n\$1\r\n1\r\n:1\r\n:0\r\n$/;
  await client.ask(`SCRIPT LOAD '${commands[4][1]}'`);
  const atLeader = await leader.connect();
  await atLeader.ask(`SCRIPT LOAD '${commands[4][1]}'`);
  const pipeline = Buffer.concat(commands.map(encodeCommand)).toString('latin1');
  for (const each of [client, atLeader]) t.regex(await each.ask(pipeline), expected);
  t.deepEqual([sent(), leader.server.node.paths['commands on one key run as one job']], [1, 1]);
  t.regex(await client.ask('INFO commandstats'), /cmdstat_incr:calls=2,.*failed_calls=1/);
  t.regex(await atLeader.ask('INFO commandstats'), /cmdstat_incr:calls=1,.*failed_calls=1/);
  const moving = ['SET k 1', 'MOVE k 1', 'SELECT 1', 'GET k'].map((line) => encodeCommand(line.split(' ')));
  t.is(await client.ask(Buffer.concat(moving).toString('latin1')), `+OK\r\n:1\r\n+OK\r\n${bulk('1')}`);
});

test.serial('a pipeline that reads all of a large collection runs command by command, and in order', async (t) => {
  const { client, leader, origin, sent } = await open(t);
  await client.ask(`SADD k ${Array.from({ length: 600 }, (_, at) => at).join(' ')}`);
  await untilHealthy([leader, origin]);
  // As on a node that is not a replica, the origin does not know that the collection is large.
  stubMethod(t, Session.prototype, 'isOpen', () => false);
  const lines = ['SADD k new', 'SMEMBERS k', 'EXPIRE k 900', 'SCARD other', 'DEL k'];
  const pipeline = Buffer.concat(lines.map((line) => encodeCommand(line.split(' ')))).toString('latin1');
  t.regex(await client.ask(pipeline), /^:1\r\n\*601\r\n.*\r\n:1\r\n:0\r\n:1\r\n$/s);
  const { paths } = origin.server.node;
  t.deepEqual([sent(), paths['job returned to its origin'], paths['record, remote locks']], [0, 1, 0]);
});

test.serial('later commands keep waiting for a script whose undeclared keys are locked at once', async (t) => {
  const { client, leader } = await open(t);
  const script = `EVAL 'return redis.call("incr", "{k}hidden")' 1 k\r\n`;
  for (const each of [client, await leader.connect()]) {
    await each.ask('SET {k}hidden 0');
    await each.ask(script.repeat(300));
    t.is(await each.ask(`${script}GET {k}hidden`), `:301\r\n${bulk('301')}`);
  }
});

test.serial('a forwarded script uses the database that was selected when it arrived', async (t) => {
  const { client } = await open(t);
  await client.ask(`${COUNT}\r\n`.repeat(200));
  t.is(await client.ask(`${COUNT}\r\nSELECT 1\r\n${COUNT}`), ':201\r\n+OK\r\n:1\r\n');
});
