/** Tests scripts that access a large collection from a node that is not one of its replicas. */
import test, { type ExecutionContext } from 'ava';
import { bulk, LiveServer } from './live-server.js';

const KEYS = '2 k {k}long';
const COUNT = `EVAL 'return redis.call("incr", KEYS[1])' ${KEYS}`;

const ELEMENTS = 1_100;

/**
 * Starts three nodes with N = 1, so that only `leader` stores `k` and a large list, and runs two warm-up scripts on
 * each node. `client` is connected to another node, `own`.
 */
async function open(t: ExecutionContext) {
  const cluster = await LiveServer.startCluster(3, { luaTimeLimit: 60_000, n: 1, r: 1, w: 1 });
  t.teardown(() => Promise.all(cluster.map((server) => server.stop())));
  const clients = await Promise.all(cluster.map((server) => server.connect()));
  await clients[0].ask(`RPUSH {k}long ${'x '.repeat(ELEMENTS)}`);
  for (const client of [...clients, ...clients]) {
    t.is(await client.ask(`EVAL 'return redis.call("llen", KEYS[2])' ${KEYS}`), `:${ELEMENTS}\r\n`);
  }
  const leaderAt = cluster.findIndex(({ server }) => server.node.replica.elements.owners().length > 0);
  const at = (leaderAt + 1) % cluster.length;
  return {
    cluster,
    clients,
    leader: cluster[leaderAt],
    atLeader: clients[leaderAt],
    own: cluster[at],
    client: clients[at],
  };
}

test('scripts from different nodes on the same keys are serialised', async (t) => {
  const { clients } = await open(t);
  const replies = await Promise.all(clients.map((client) => client.ask(`${COUNT}\r\n`.repeat(20))));
  const seen = replies.flatMap((reply) => reply.match(/\d+/g) ?? []).map(Number);
  t.deepEqual(
    seen.sort((a, b) => a - b),
    Array.from({ length: 60 }, (_, at) => at + 1),
  );
});

test("a script on remote keys keeps its client's database, protocol and order, and returns its errors", async (t) => {
  const { client, atLeader } = await open(t);
  await client.ask('HELLO 3');
  await client.ask(`SELECT 2\r\nRPUSH {k}long ${'x '.repeat(1_100)}\r\nEVAL 'return 1' ${KEYS}`);
  t.is(await client.ask(`SET k 5\r\n${COUNT}\r\n${COUNT}\r\nGET k`), `+OK\r\n:6\r\n:7\r\n${bulk('7')}`);
  t.is(await client.ask(`EVAL 'return {map={a=1}}' ${KEYS}`), `%1\r\n${bulk('a')}:1\r\n`);
  t.regex(
    await client.ask(`EVAL_RO 'return redis.call("del", KEYS[1])' ${KEYS}`),
    /^-ERR Write commands are not allowed/,
  );
  t.regex(await client.ask(`EVAL 'return redis.call("lpop", KEYS[1])' ${KEYS}`), /^-WRONGTYPE /);
  t.is(await atLeader.ask('GET k\r\nSELECT 2\r\nGET k'), `$-1\r\n+OK\r\n${bulk('7')}`);
});

test("a script's message is published once, before its client's next message", async (t) => {
  const { client, own: origin } = await open(t);
  const listener = await origin.connect();
  await listener.ask('HELLO 3\r\nSUBSCRIBE news');
  await client.ask(`EVAL 'redis.call("publish", "news", "first")' ${KEYS}\r\nPUBLISH news second`);
  t.deepEqual((await listener.ask('PING')).match(/first|second/g), ['first', 'second']);
});

test('a script runs while the leader of its keys pauses its clients', async (t) => {
  const { leader, client } = await open(t);
  leader.server.pause.begin(600_000, false);
  t.is(await client.ask(COUNT), ':1\r\n');
  leader.server.pause.end();
});

test('a script is rerun at most once for all its undeclared remote keys', async (t) => {
  const { client, cluster } = await open(t);
  const keys = Array.from({ length: 30 }, (_, at) => `part:${at}`);
  await client.ask(`MSET ${keys.map((key) => `${key} 1`).join(' ')}`);
  const sum = 'local sum = 0 for at = 0, 29 do sum = sum + (redis.call("get", "part:" .. at) or 0) end return sum';
  const runs = (): number => cluster.reduce((all, { server }) => all + server.node.counters.transactions_run_again, 0);
  const before = runs();
  t.is(await client.ask(`EVAL '${sum}' 1 k`), ':30\r\n');
  // There may be no rerun: on a busy machine, the node may hold all the keys as a fallback.
  t.true(runs() - before <= 1, `${runs() - before} times`);
});
