/** Scripts that run at the lead of their first key, and not at the node of their client. */
import test, { type ExecutionContext } from 'ava';
import { bulk, LiveServer, type RawClient } from './live-server.js';

/** With one replica, two of three nodes send what has the same first key. */
const ONE_REPLICA = { n: 1, r: 1, w: 1 };
const COUNT = `EVAL 'return redis.call("incr", KEYS[1])' 1`;

async function clusterOf(t: ExecutionContext, given: Readonly<Record<string, unknown>> = {}) {
  const cluster = await LiveServer.startCluster(3, { luaTimeLimit: 60_000, ...given });
  t.teardown(() => Promise.all(cluster.map((server) => server.stop())));
  const clients = await Promise.all(cluster.map((server) => server.connect()));
  const counts = (name: 'transactions_sent' | 'transactions_run_again') =>
    cluster.map(({ server }) => server.node.counters[name]);
  return { cluster, clients, counts };
}

/** Finds the lead of `k`, and a client at another node. */
async function apartFromLead(t: ExecutionContext) {
  const { cluster, clients, counts } = await clusterOf(t, ONE_REPLICA);
  for (const client of clients) await client.ask(`EVAL 'return 1' 1 k`);
  const [leadAt, at] = [counts('transactions_sent').indexOf(0), counts('transactions_sent').indexOf(1)];
  const sent = (): number => counts('transactions_sent')[at];
  return { lead: cluster[leadAt], atLead: clients[leadAt], client: clients[at], own: cluster[at], sent, counts };
}

test('scripts that want one key through all nodes come together at one, and each counts once', async (t) => {
  const { clients, counts } = await clusterOf(t);
  const seen: number[] = [];
  const work = async (client: RawClient): Promise<void> => {
    while (counts('transactions_sent').filter((count) => count > 20).length < 2) {
      seen.push(Number((await client.ask(`EVAL 'return redis.call("incr", KEYS[1])' 3 k a b`)).slice(1)));
    }
  };
  await Promise.all(clients.map(work));
  t.deepEqual(
    seen.sort((a, b) => a - b),
    seen.map((_, at) => at + 1),
  );
  t.is(Math.min(...counts('transactions_sent')), 0);
});

test('a script that nobody competes with stays at a node that is a replica of its key', async (t) => {
  const { clients, counts } = await clusterOf(t);
  for (const [at, client] of clients.entries()) t.is(await client.ask(`${COUNT} k`), `:${at + 1}\r\n`);
  t.deepEqual(counts('transactions_sent'), [0, 0, 0]);
});

test('scripts stay at their node where only plain commands of others want their keys', async (t) => {
  const { clients, counts } = await clusterOf(t);
  const [scripting, ...others] = clients;
  const repeat = async (client: RawClient, request: string): Promise<void> => {
    for (let round = 0; round < 100; round++) await client.ask(request);
  };
  await Promise.all([
    repeat(scripting, `EVAL 'for _, key in ipairs(KEYS) do redis.call("append", key, "x") end' 4 a b c d`),
    ...others.map((client) => repeat(client, 'APPEND a x\r\nAPPEND b x\r\nAPPEND c x\r\nAPPEND d x')),
  ]);
  t.is(await scripting.ask('STRLEN c'), ':300\r\n');
  t.deepEqual(counts('transactions_sent'), [0, 0, 0]);
});

test("a script at another node has its client's database, protocol and order, and its errors", async (t) => {
  const { client, atLead, sent } = await apartFromLead(t);
  await client.ask('HELLO 3');
  await client.ask('SELECT 2');
  t.is(await client.ask(`SET k 5\r\n${COUNT} k\r\n${COUNT} k\r\nGET k`), `+OK\r\n:6\r\n:7\r\n${bulk('7')}`);
  t.is(await client.ask(`EVAL 'return {map={a=1}}' 1 k`), `%1\r\n${bulk('a')}:1\r\n`);
  t.regex(await client.ask(`EVAL_RO 'return redis.call("del", KEYS[1])' 1 k`), /^-ERR Write commands are not allowed/);
  t.regex(await client.ask(`EVAL 'return redis.call("lpop", KEYS[1])' 1 k`), /^-WRONGTYPE /);
  t.is(sent(), 6);
  t.is(await atLead.ask('GET k\r\nSELECT 2\r\nGET k'), `$-1\r\n+OK\r\n${bulk('7')}`);
});

test('what a script publishes at another node comes once, before what its client publishes next', async (t) => {
  const { client, own, sent } = await apartFromLead(t);
  const listener = await own.connect();
  await listener.ask('HELLO 3\r\nSUBSCRIBE news');
  await client.ask(`EVAL 'redis.call("publish", "news", "first")' 1 k\r\nPUBLISH news second`);
  t.deepEqual((await listener.ask('PING')).match(/first|second/g), ['first', 'second']);
  t.is(sent(), 2);
});

test('a reply that is longer than a frame comes back whole', async (t) => {
  const { client, sent } = await apartFromLead(t);
  const reply = await client.ask(`EVAL 'return string.rep(string.rep("x", 1024), 20 * 1024)' 1 k`);
  t.true(reply === bulk('x'.repeat(20 * 2 ** 20)), reply.slice(0, 100));
  t.is(sent(), 2);
});

test('a script runs at its own node if the lead pauses its clients or stops, or if its user has limits', async (t) => {
  for (const hinder of ['pause', 'stop', 'user'] as const) {
    const { lead, client, sent } = await apartFromLead(t);
    if (hinder === 'pause') lead.server.pause.begin(600_000, false);
    else if (hinder === 'stop') await lead.server.node.guests.close();
    else await client.ask('ACL SETUSER u on >p ~k +@all\r\nAUTH u p');
    t.is(await client.ask(`${COUNT} k`), ':1\r\n', hinder);
    t.is(sent(), 1, hinder);
    lead.server.pause.end();
  }
});

test('a script begins anew once for all keys that it does not name and its node does not hold', async (t) => {
  const { client, counts } = await apartFromLead(t);
  const keys = Array.from({ length: 30 }, (_, at) => `part:${at}`);
  await client.ask(`MSET ${keys.map((key) => `${key} 1`).join(' ')}`);
  const sum = 'local sum = 0 for at = 0, 29 do sum = sum + (redis.call("get", "part:" .. at) or 0) end return sum';
  t.is(await client.ask(`EVAL '${sum}' 1 k`), ':30\r\n');
  t.deepEqual(counts('transactions_run_again').sort(), [0, 0, 1]);
});
