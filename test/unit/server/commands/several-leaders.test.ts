/** Tests jobs on five nodes whose keys have several leaders, and the placement patterns that avoid them. */

import test, { type ExecutionContext } from 'ava';
import { Redis } from 'ioredis';
import { decode } from '../../../../cluster/bytes/codecs.js';
import { toRead } from '../../../../cluster/executor/locked-key.js';
import { StaticMembership } from '../../../../cluster/membership/static-membership.js';
import { rowsQuery } from '../../../../cluster/remote-locks/rows-message.js';
import { QUERY_KIND, Queries } from '../../../../cluster/wire/queries.js';
import { freePorts } from '../../../../scripts/harness/processes/ports.js';
import { waitUntil } from '../../../../scripts/harness/processes/wait.js';
import { stubMethod } from '../../../simulation/fixtures/stub-method.js';
import { LiveServer } from './live-server.js';

const DEADLINE_MS = 120_000;
const SMALL_ELEMENTS_MAX = 8;
const SIZE = 400;

function leaderOf({ server }: LiveServer, ...keys: string[]) {
  const session = server.node.openSession();
  return session.soleLeader(keys.map((key) => toRead(session.addressOf(0, Buffer.from(key)))));
}

/** `apart` has one key for each leader. */
async function open(t: ExecutionContext) {
  t.timeout(DEADLINE_MS);
  const cluster = await LiveServer.startCluster(5, {}, { smallElementsMax: SMALL_ELEMENTS_MAX });
  const clients = cluster.map(({ port }) => new Redis({ port }));
  t.teardown(async () => {
    for (const client of clients) client.disconnect();
    await Promise.all(cluster.map((server) => server.stop()));
  });
  const keys = Array.from({ length: 100 }, (_, at) => `key${at}`);
  const isReady = (node: LiveServer): boolean => {
    const session = node.server.node.openSession();
    const leaders = new Set(keys.flatMap((key) => leaderOf(node, key)?.id ?? []));
    return leaders.size === 5 && session.hasAllPrimaries(session.addressOf(0, Buffer.from('k')));
  };
  await waitUntil('all nodes lead', DEADLINE_MS, () => cluster.every(isReady) || 'some do not');
  const apart = [...new Map(keys.map((key) => [leaderOf(cluster[0], key)?.id, key])).values()];
  return { cluster, clients, apart };
}

/** Collects the kinds of the requests for a leader's element rows. */
function watchFetches(t: ExecutionContext, { server }: LiveServer): string[] {
  const fetches: string[] = [];
  const [{ dispatch }, codec] = [Queries.prototype, rowsQuery(server.node.routes.partitionCount)];
  stubMethod(t, Queries.prototype, 'dispatch', function (this: Queries, ...args: Parameters<Queries['dispatch']>) {
    if (args[1][0] === QUERY_KIND.rows) fetches.push(decode(codec, args[1].subarray(1)).kind);
    dispatch.apply(this, args);
  });
  return fetches;
}

async function repliesOf(commands: ReturnType<Redis['multi']>): Promise<unknown[]> {
  return ((await commands.exec()) ?? []).map(([error, reply]) => error ?? reply);
}

test.serial('a rank in a large sorted set is found where the set is, whichever node gets the job', async (t) => {
  const { cluster, clients, apart } = await open(t);
  const [board, weekly, counter] = apart;
  const members = Array.from({ length: SIZE }, (_, at) => [at, `p${at}`]).flat();
  for (const key of [board, weekly]) await clients[0].zadd(key, ...members);
  const fetches = watchFetches(t, cluster[0]);
  const script = "return {redis.call('incr', KEYS[1]), redis.call('zrevrank', KEYS[2], ARGV[1])}";
  for (const [at, client] of [...clients, ...clients].entries()) {
    const raise = client.multi().incr(counter).zincrby(board, SIZE, `p${at}`).zrevrank(board, `p${at}`);
    t.deepEqual(await repliesOf(raise), [2 * at + 1, `${SIZE + at}`, 0]);
    t.deepEqual(await client.eval(script, 2, counter, board, 'p0'), [2 * at + 2, at]);
  }
  for (const client of clients)
    t.deepEqual(await repliesOf(client.multi().zrevrank(board, 'p0').zrank(weekly, 'p7')), [9, 7]);
  t.false(fetches.includes('range'));
});

test.serial('a job pushes to and pops from a large list at another leader without fetching rows', async (t) => {
  const { cluster, clients, apart } = await open(t);
  const [list, counter] = apart;
  const expected = Array.from({ length: SIZE }, (_, at) => `e${at}`);
  await clients[0].rpush(list, ...expected);
  const fetches = watchFetches(t, cluster[0]);
  for (const [at, client] of [...clients, ...clients].entries()) {
    const replies = await repliesOf(client.multi().incr(counter).lpush(list, `new${at}`).rpop(list));
    t.deepEqual(replies, [at + 1, expected.unshift(`new${at}`), expected.pop()]);
  }
  t.deepEqual(fetches, []);
  t.deepEqual(await clients[1].lrange(list, 0, -1), expected);
});

test.serial("a queue's keys share a leader, keep their Redis slots, and are found by scans", async (t) => {
  const { cluster, clients } = await open(t);
  const keys = Array.from({ length: 40 }, (_, at) => `bull:mail:${at}`).sort();
  await Promise.all(keys.map((key) => clients[0].set(key, 1)));
  t.not(leaderOf(cluster[0], ...keys), undefined);
  t.is(await clients[0].cluster('KEYSLOT', 'bull:mail:7'), await clients[0].cluster('KEYSLOT', '{bull:mail:7}'));
  t.regex(await clients[0].info('dynamo'), /placement_patterns:bq:\*: bull:\*:\r/);
  const scanned = await Promise.all(clients.map((client) => client.cluster('SLOTS').then(() => client.keys('*'))));
  t.deepEqual(scanned.flat().sort(), keys);
  const slot = await clients[0].cluster('KEYSLOT', 'bull:mail:');
  const leader = clients[cluster.findIndex((node) => leaderOf(node, keys[0])?.peer === undefined)];
  t.deepEqual(await leader.cluster('GETKEYSINSLOT', slot, 100), keys);
  const [, inSlot] = (await clients[1].call('CLUSTERSCAN', 0, 'SLOT', slot)) as string[][];
  t.deepEqual(inSlot.sort(), keys);
});

test.serial('a founder that has met no other node refuses the keys that its patterns match', async (t) => {
  const [self, absent] = [await freePorts(2), await freePorts(2)].map(([port, peerPort]) => ({
    host: '127.0.0.1',
    port,
    peerPort,
  }));
  const given = { port: self.port, peerPort: self.peerPort, partitions: 16, r: 1, w: 1 };
  const node = await LiveServer.start(given, new StaticMembership(self, [self, absent], 16));
  t.teardown(() => node.stop());
  const client = await node.connect();
  t.regex(await client.ask('SET bull:mail:id 1'), /^-CLUSTERDOWN this node cannot place the key/);
  t.regex(await client.ask(`EVAL 'return redis.call("get", "bull:mail:id")' 0`), /cannot place the key/);
  t.is(await client.ask('SET bull:{mail}:id 1'), '+OK\r\n');
  t.true(node.server.node.patterns.mayAdopt([]));
});
