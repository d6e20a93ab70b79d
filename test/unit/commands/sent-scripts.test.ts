/** Scripts that run at a node which holds their long collection, and not at the node of their client. */
import test, { type ExecutionContext } from 'ava';
import { bulk, LiveServer } from './live-server.js';

const KEYS = '2 k {k}long';
const COUNT = `EVAL 'return redis.call("incr", KEYS[1])' ${KEYS}`;

/** Three nodes, of which one holds `k` and a list of so many elements. Each has run two scripts on them. */
async function clusterWith(t: ExecutionContext, elements: number) {
  const cluster = await LiveServer.startCluster(3, { luaTimeLimit: 60_000, n: 1, r: 1, w: 1 });
  t.teardown(() => Promise.all(cluster.map((server) => server.stop())));
  const clients = await Promise.all(cluster.map((server) => server.connect()));
  await clients[0].ask(`RPUSH {k}long ${'x '.repeat(elements)}`);
  for (const client of [...clients, ...clients]) {
    t.is(await client.ask(`EVAL 'return redis.call("llen", KEYS[2])' ${KEYS}`), `:${elements}\r\n`);
  }
  const counts = (name: 'transactions_sent' | 'transactions_run_again') =>
    cluster.map(({ server }) => server.node.counters[name]);
  return { cluster, clients, counts };
}

/** Finds the node that holds the keys, and a client at another one. */
async function apartFromLead(t: ExecutionContext) {
  const { cluster, clients, counts } = await clusterWith(t, 1_100);
  const [leadAt, at] = [counts('transactions_sent').indexOf(0), counts('transactions_sent').indexOf(1)];
  const sent = (): number => counts('transactions_sent')[at];
  return { lead: cluster[leadAt], atLead: clients[leadAt], client: clients[at], own: cluster[at], sent, counts };
}

test('a node runs one script on a long collection of others, and sends the next ones to where it is', async (t) => {
  const { clients, counts } = await clusterWith(t, 1_100);
  const replies = await Promise.all(clients.map((client) => client.ask(`${COUNT}\r\n`.repeat(20))));
  const seen = replies.flatMap((reply) => reply.match(/\d+/g) ?? []).map(Number);
  t.deepEqual(
    seen.sort((a, b) => a - b),
    Array.from({ length: 60 }, (_, at) => at + 1),
  );
  t.deepEqual(counts('transactions_sent').sort(), [0, 21, 21]);
});

test('scripts on short collections stay at their node', async (t) => {
  const { counts } = await clusterWith(t, 1_000);
  t.deepEqual(counts('transactions_sent'), [0, 0, 0]);
});

test("a script at another node has its client's database, protocol and order, and its errors", async (t) => {
  const { client, atLead, sent } = await apartFromLead(t);
  await client.ask('HELLO 3');
  await client.ask(`SELECT 2\r\nRPUSH {k}long ${'x '.repeat(1_100)}\r\nEVAL 'return 1' ${KEYS}`);
  t.is(await client.ask(`SET k 5\r\n${COUNT}\r\n${COUNT}\r\nGET k`), `+OK\r\n:6\r\n:7\r\n${bulk('7')}`);
  t.is(await client.ask(`EVAL 'return {map={a=1}}' ${KEYS}`), `%1\r\n${bulk('a')}:1\r\n`);
  t.regex(
    await client.ask(`EVAL_RO 'return redis.call("del", KEYS[1])' ${KEYS}`),
    /^-ERR Write commands are not allowed/,
  );
  t.regex(await client.ask(`EVAL 'return redis.call("lpop", KEYS[1])' ${KEYS}`), /^-WRONGTYPE /);
  t.is(sent(), 6);
  t.is(await atLead.ask('GET k\r\nSELECT 2\r\nGET k'), `$-1\r\n+OK\r\n${bulk('7')}`);
});

test('what a script publishes at another node comes once, before what its client publishes next', async (t) => {
  const { client, own, sent } = await apartFromLead(t);
  const listener = await own.connect();
  await listener.ask('HELLO 3\r\nSUBSCRIBE news');
  await client.ask(`EVAL 'redis.call("publish", "news", "first")' ${KEYS}\r\nPUBLISH news second`);
  t.deepEqual((await listener.ask('PING')).match(/first|second/g), ['first', 'second']);
  t.is(sent(), 2);
});

test('a reply that is longer than a frame comes back whole', async (t) => {
  const { client, sent } = await apartFromLead(t);
  const reply = await client.ask(`EVAL 'return string.rep(string.rep("x", 1024), 20 * 1024)' ${KEYS}`);
  t.true(reply === bulk('x'.repeat(20 * 2 ** 20)), reply.slice(0, 100));
  t.is(sent(), 2);
});

test('a script runs at its own node if the lead pauses its clients or stops, or if its user has limits', async (t) => {
  for (const hinder of ['pause', 'stop', 'user'] as const) {
    const { lead, client, sent } = await apartFromLead(t);
    if (hinder === 'pause') lead.server.pause.begin(600_000, false);
    else if (hinder === 'stop') await lead.server.node.guests.close();
    else await client.ask('ACL SETUSER u on >p ~k ~{k}* +@all\r\nAUTH u p');
    t.is(await client.ask(`${COUNT}`), ':1\r\n', hinder);
    t.is(sent(), 1, hinder);
    lead.server.pause.end();
  }
});

test('a script begins anew at most once for all keys that it does not name and its node does not hold', async (t) => {
  const { client, counts } = await apartFromLead(t);
  const keys = Array.from({ length: 30 }, (_, at) => `part:${at}`);
  await client.ask(`MSET ${keys.map((key) => `${key} 1`).join(' ')}`);
  const sum = 'local sum = 0 for at = 0, 29 do sum = sum + (redis.call("get", "part:" .. at) or 0) end return sum';
  const runs = (): number => counts('transactions_run_again').reduce((all, count) => all + count);
  const before = runs();
  t.is(await client.ask(`EVAL '${sum}' 1 k`), ':30\r\n');
  // On a busy machine its node may have stood in for the others, and hold them all.
  t.true(runs() - before <= 1, `${runs() - before} times`);
});
